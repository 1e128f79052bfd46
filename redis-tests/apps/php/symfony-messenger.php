<?php
// Symfony Messenger over a Redis stream: a message handled, one refused, one for later.
require __DIR__ . '/scenario.php';
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\Connection;

scenario(function () {
    global $host, $port, $database, $unique;
    $queue = Connection::fromDsn("redis://$host:$port/$unique/workers/one", ['delete_after_ack' => true, 'dbindex' => $database]);
    $queue->add('{"mail":1}', ['type' => 'mail']);
    $queue->add('{"mail":2}', ['type' => 'mail'], 1000);

    $message = $queue->get();
    same(true, strpos(json_encode($message['data'] ?? null), 'mail') !== false);
    $queue->ack($message['id']);
    same(null, $queue->get());
    usleep(1100000);
    $later = $queue->get();
    same(true, $later !== null);
    $queue->reject($later['id']);
    same(null, $queue->get());
    $queue->cleanup();
});
