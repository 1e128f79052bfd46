<?php
// Laravel's queue while nodes die, the one it is connected to as well: every job that was accepted is done.
// The fourth argument says for how many seconds jobs are added.
require __DIR__ . '/scenario.php';
require 'Illuminate/Redis/autoload.php';
require 'Illuminate/Queue/autoload.php';

class Tally
{
    public static $done = [];

    public function fire($job, $data)
    {
        self::$done[] = $data['number'];
        $job->delete();
    }
}

/** Calls $step with the queue. False if that failed: the next call connects again, as a restarted worker would. */
function attempt(callable $step): bool
{
    global $host, $port, $database, $unique;
    static $queue = null;
    try {
        if ($queue === null) {
            $container = new Illuminate\Container\Container();
            $server = ['host' => $host, 'port' => $port, 'database' => $database];
            $redis = new Illuminate\Redis\RedisManager($container, 'phpredis', ['default' => $server]);
            $queue = new Illuminate\Queue\RedisQueue($redis, $unique, null, 2); // a reserved job returns after 2 s
            $queue->setContainer($container);
            $queue->setConnectionName('redis');
        }
        $step($queue);
        return true;
    } catch (RedisException | ErrorException $error) {
        $queue = null;
        usleep(200000);
        return false;
    }
}

function work($queue): void
{
    while ($job = $queue->pop()) {
        $job->fire();
    }
}

scenario(function () use ($argv) {
    $accepted = [];
    $refused = 0;
    for ($number = 0, $stop = microtime(true) + ($argv[4] ?? 3); microtime(true) < $stop; $number++, usleep(20000)) {
        if (attempt(fn ($queue) => $queue->push('Tally', ['number' => $number]))) {
            $accepted[] = $number;
        } else {
            $refused++;
        }
        if ($number % 10 === 0) { // so that there are jobs in the queue when a node dies
            attempt('work');
        }
    }
    for ($stop = time() + 20; array_diff($accepted, Tally::$done) && time() < $stop; usleep(100000)) {
        attempt('work');
    }
    same([], array_values(array_diff($accepted, Tally::$done)));
    same(true, count($accepted) > 5 * $refused);
    $twice = count(Tally::$done) - count(array_unique(Tally::$done));
    same(true, count($accepted) > 5 * $twice);
    return count($accepted) . " jobs accepted, none lost, $twice done twice, $refused refused";
});
