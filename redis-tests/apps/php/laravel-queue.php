<?php
// Laravel's queue in Redis: a job done, one given back and tried again, one for later.
require __DIR__ . '/scenario.php';
require 'Illuminate/Redis/autoload.php';
require 'Illuminate/Queue/autoload.php';

class Double
{
    public static $results = [];

    public function fire($job, $data)
    {
        if ($job->attempts() <= $data['fails']) {
            return $job->release();
        }
        self::$results[] = $data['number'] * 2;
        $job->delete();
    }
}

scenario(function () {
    global $host, $port, $database, $unique;
    $container = new Illuminate\Container\Container();
    $redis = new Illuminate\Redis\RedisManager($container, 'phpredis', ['default' => ['host' => $host, 'port' => $port, 'database' => $database]]);
    $queue = new Illuminate\Queue\RedisQueue($redis, $unique);
    $queue->setContainer($container);
    $queue->setConnectionName('redis');

    $queue->push('Double', ['number' => 21, 'fails' => 0]);
    $queue->push('Double', ['number' => 4, 'fails' => 1]);
    $queue->later(1, 'Double', ['number' => 5, 'fails' => 0]);
    same(3, $queue->size());
    for ($stop = microtime(true) + 5; count(Double::$results) < 3 && microtime(true) < $stop; usleep(50000)) {
        $job = $queue->pop();
        $job && $job->fire();
    }
    sort(Double::$results); // due times are whole seconds, so the delayed job may come before the repeated one
    same([8, 10, 42], Double::$results);
    same(0, $queue->size());
});
