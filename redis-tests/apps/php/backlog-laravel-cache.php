<?php
// Laravel's putMany: one transaction writes all entries.
require __DIR__ . '/scenario.php';
require 'Illuminate/Redis/autoload.php';
require 'Illuminate/Cache/autoload.php';

scenario(function () {
    global $host, $port, $database, $unique;
    $redis = new Illuminate\Redis\RedisManager(new Illuminate\Container\Container(), 'phpredis', [
        'options' => ['prefix' => "$unique:"], 'default' => ['host' => $host, 'port' => $port, 'database' => $database],
    ]);
    $cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis));

    $prices = [];
    for ($i = 0; $i < backlog(); $i++) {
        $prices["price-$i"] = ['euro' => $i];
    }
    $remark = timed('putMany', fn () => same(true, $cache->putMany($prices, 3600)));
    foreach (array_chunk($prices, 1000, true) as $some) {
        same($some, $cache->many(array_keys($some)));
    }
    return $remark;
});
