<?php
// PHP's own sessions kept in Redis, with locking: a second request sees the first one's, until the session is destroyed.
require __DIR__ . '/scenario.php';

ob_start();
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://$host:$port?database=$database&prefix=$unique:");
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');
ini_set('redis.session.locking_enabled', '1');
ini_set('redis.session.lock_retries', '3');

scenario(function () {
    session_id('visitor1');
    same(true, session_start());
    $_SESSION['cart'] = ['bread', 'milk'];
    same(true, session_write_close());

    $_SESSION = [];
    session_id('visitor1');
    session_start();
    same(['bread', 'milk'], $_SESSION['cart'] ?? null);
    same(true, session_destroy());

    $_SESSION = [];
    session_id('visitor1');
    session_start();
    same([], $_SESSION);
    session_write_close();
});
