<?php
// Predis in its Sentinel mode: kills the node that it was sent to, and goes on at another.
//
// usage: php sentinel.php predis PASSWORD CERTIFICATES TLS-PORT...
// Exits with 77 if Predis is not installed.

if (!@include 'Predis/Autoloader.php') {
    echo "not installed (scripts/deps --apps)\n";
    exit(77);
}
Predis\Autoloader::register();

[, , $password, $folder] = $argv;
$login = ['scheme' => 'tls', 'password' => $password, 'ssl' => [
    'cafile' => "$folder/ca.crt",
    'local_cert' => "$folder/client.crt",
    'local_pk' => "$folder/client.key",
    'verify_peer_name' => false,
]];

// Predis 1 drops the password of a Sentinel unless it is given a connection.
$factory = new Predis\Connection\Factory();
$sentinels = array_map(fn ($port) => $factory->create(['port' => $port] + $login), array_slice($argv, 4));
$client = new Predis\Client($sentinels, [
    'replication' => 'sentinel',
    'service' => 'shop',
    'parameters' => ['database' => 1] + $login,
]);

$client->getConnection()->setRetryWait(100); // ms; the default is 1000
$client->get('count'); // a read looks for replicas first
$client->set('count', 1);
$pid = (int) $client->getClientFor('master')->info('server')['Server']['process_id'];
$began = microtime(true);
posix_kill($pid, 9);
while (!str_contains(file_get_contents("/proc/$pid/stat"), ') Z ')) {
    usleep(1000);
}
if ($client->incr('count') !== 2) {
    exit(1);
}
printf("went on after %.0f ms\n", 1000 * (microtime(true) - $began));
