<?php
// Symfony's cache tags: one script deletes all entries that have a tag.
require __DIR__ . '/scenario.php';
require 'Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

scenario(function () {
    global $host, $port, $database, $unique;
    $redis = RedisTagAwareAdapter::createConnection("redis://$host:$port/$database");
    $cache = new RedisTagAwareAdapter($redis, $unique);

    foreach (array_chunk(range(1, backlog()), 1000) as $numbers) {
        foreach ($cache->getItems(array_map(fn ($number) => "product-$number", $numbers)) as $key => $item) {
            $cache->saveDeferred($item->set("<h1>$key</h1>")->tag('products'));
        }
        same(true, $cache->commit());
    }
    same(true, $cache->save($cache->getItem('imprint')->set('stays')->tag('pages')));
    same(backlog(), count($redis->keys("$unique:product-*")));

    $remark = timed('invalidateTags', fn () => same(true, $cache->invalidateTags(['products'])));
    same(0, count($redis->keys("$unique:product-*")));
    same('stays', $cache->getItem('imprint')->get());
    return $remark;
});
