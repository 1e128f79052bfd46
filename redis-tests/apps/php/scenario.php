<?php
// What every scenario in this folder shares. Run one with: php NAME.php HOST PORT DATABASE
$host = $argv[1] ?? '127.0.0.1';
$port = (int) ($argv[2] ?? 6379);
$database = (int) ($argv[3] ?? 0);
$name = basename($argv[0], '.php');
// The names of all keys begin with it, where the package allows that. It has no hash tag.
$unique = $name . '-' . getmypid() . '-' . time();

error_reporting(E_ALL & ~E_DEPRECATED);
set_error_handler(function ($level, $text, $file, $line) {
    if (error_reporting() & $level) {
        throw new ErrorException($text, 0, $level, $file, $line);
    }
});

/** Runs a scenario, prints "ok NAME" or "FAIL NAME: reason", and ends the process. */
function scenario(callable $body): void
{
    global $name;
    try {
        $remark = $body();
        echo "ok $name", $remark ? ": $remark" : '', "\n";
    } catch (Throwable $error) {
        $places = array_merge([['file' => $error->getFile(), 'line' => $error->getLine()]], $error->getTrace());
        $here = array_filter($places, fn ($place) => basename($place['file'] ?? '') === "$name.php");
        $line = reset($here)['line'] ?? '?';
        echo "FAIL $name: ", substr(preg_replace('/\s+/', ' ', $error->getMessage()), 0, 250), " (line $line)\n";
        exit(1);
    }
}

/** So many jobs or entries have the scenarios named backlog-*. */
function backlog(): int
{
    global $argv;
    return (int) ($argv[4] ?? 100000);
}

/** Runs a step, and says how long it took. */
function timed(string $what, callable $step): string
{
    $began = microtime(true);
    $step();
    return sprintf('%s took %.1f s', $what, microtime(true) - $began);
}

function same($expected, $found): void
{
    if ($expected !== $found) {
        throw new Exception('expected ' . json_encode($expected) . ', found ' . json_encode($found));
    }
}
