<?php
// Predis as an application uses it directly: a profile, latest visitors, tags, a leaderboard, a pipeline, a transaction.
require __DIR__ . '/scenario.php';
require stream_resolve_include_path('Predis/autoload.php') ?: 'Nrk/Predis/autoload.php';

scenario(function () {
    global $host, $port, $database, $unique;
    $redis = new Predis\Client(['host' => $host, 'port' => $port, 'database' => $database], ['prefix' => "$unique:"]);

    $redis->setex('page', 60, 'hello');
    same('hello', $redis->get('page'));
    same([1, 2], $redis->pipeline(function ($pipe) {
        $pipe->incr('hits');
        $pipe->incr('hits');
    }));
    $redis->hmset('user:1', ['name' => 'Ann', 'visits' => 1]);
    $redis->hincrby('user:1', 'visits', 4);
    same(['name' => 'Ann', 'visits' => '5'], $redis->hgetall('user:1'));
    foreach (['ann', 'bob', 'eve'] as $visitor) {
        $redis->lpush('latest', [$visitor]);
        $redis->ltrim('latest', 0, 1);
    }
    same(['eve', 'bob'], $redis->lrange('latest', 0, -1));
    $redis->sadd('tags', ['red', 'blue']);
    same(1, $redis->sismember('tags', 'red'));
    $redis->zadd('scores', ['ann' => 10, 'bob' => 30]);
    $redis->zincrby('scores', 25, 'ann');
    same(['ann' => '35', 'bob' => '30'], $redis->zrevrange('scores', 0, 1, ['withscores' => true]));
    same(['OK', 'b'], array_map('strval', $redis->transaction(function ($all) {
        $all->set('a', 'b');
        $all->get('a');
    })));
});
