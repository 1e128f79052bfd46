<?php
// Laravel's delayed jobs, all due at once: the script of the next pop moves them to the queue.
require __DIR__ . '/scenario.php';
require 'Illuminate/Redis/autoload.php';
require 'Illuminate/Queue/autoload.php';

scenario(function () {
    global $host, $port, $database, $unique;
    $container = new Illuminate\Container\Container();
    $redis = new Illuminate\Redis\RedisManager($container, 'phpredis', ['default' => ['host' => $host, 'port' => $port, 'database' => $database]]);
    $queue = new Illuminate\Queue\RedisQueue($redis, $unique);
    $queue->setContainer($container);
    $queue->setConnectionName('redis');

    $due = new DateTimeImmutable('-1 minute');
    $mail = str_repeat('x', 800); // with it a job has 1 KB, like one with a serialized model
    foreach (array_chunk(range(1, backlog()), 1000) as $numbers) {
        $redis->pipeline(function () use ($queue, $due, $numbers, $mail) {
            foreach ($numbers as $number) {
                $queue->later($due, 'Newsletter', ['number' => $number, 'mail' => $mail]);
            }
        });
    }
    same(backlog(), $redis->zcard("queues:$unique:delayed"));

    $remark = timed('pop', fn () => $queue->pop()->delete());
    same(0, $redis->zcard("queues:$unique:delayed"));
    same(backlog() - 1, $queue->size());
    same(backlog() - 1, $queue->clear($unique));
    return $remark;
});
