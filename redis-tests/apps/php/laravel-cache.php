<?php
// Laravel's cache in Redis: remembered values, counters, several at once, and a lock.
require __DIR__ . '/scenario.php';
require 'Illuminate/Redis/autoload.php';
require 'Illuminate/Cache/autoload.php';

scenario(function () {
    global $host, $port, $database, $unique;
    $redis = new Illuminate\Redis\RedisManager(new Illuminate\Container\Container(), 'phpredis', [
        'options' => ['prefix' => "$unique:"], 'default' => ['host' => $host, 'port' => $port, 'database' => $database],
    ]);
    $cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis));

    $runs = 0;
    $price = function () use (&$runs) {
        return ['euro' => 42, 'run' => ++$runs];
    };
    same(['euro' => 42, 'run' => 1], $cache->remember('price', 60, $price));
    same(['euro' => 42, 'run' => 1], $cache->remember('price', 60, $price));
    same(true, $cache->add('once', 'first', 60));
    same(false, $cache->add('once', 'second', 60));
    same([1, 3], [$cache->increment('hits'), $cache->increment('hits', 2)]);
    $cache->putMany(['a' => 'x', 'b' => 'y'], 60);
    same(['a' => 'x', 'b' => 'y'], $cache->many(['a', 'b']));

    $lock = $cache->lock('report', 10);
    same([true, false], [$lock->get(), $cache->lock('report', 10)->get()]);
    $lock->release();
    same(true, $cache->lock('report', 10)->get());
});
