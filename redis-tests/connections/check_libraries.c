/* Client programs and libraries as their users call them, against a cluster whose first node is killed and started again meanwhile: redis-cli,
 * redis-py, ioredis, node-redis. The scripts are in redis-tests/clients. A library that is not installed is passed over; scripts/deps installs
 * redis-py, scripts/deps --clients the others. hiredis is what all the other tests here speak. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/run.h"

#define NODES 5
#define SKIPPED 77

static struct cluster *cluster;

/* ---- scripts ---------------------------------------------------------------------------------------- */

/* Kills the first node and starts it again, if the script has asked for it. */
static void serve_restart(const char *folder) {
    char wish[PROC_PATH + 16], done[PROC_PATH + 16];
    snprintf(wish, sizeof(wish), "%s/restart", folder);
    snprintf(done, sizeof(done), "%s/restarted", folder);
    if (unlink(wish) != 0) {
        return;
    }
    node_kill(&cluster->nodes[0]);
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
    proc_write_file(done, "");
}

/* Runs a program with its own arguments, a folder, and the ports of all nodes. */
static void run_script(const char *program, const char *script, const char *library) {
    char folder[PROC_PATH], output[PROC_PATH + 16], path[PROC_PATH], ports[NODES][8];
    char *argv[5 + NODES] = {(char *)program, path};
    size_t argc = 2;
    int status = 0;
    cluster = cluster_start(NODES, "");
    proc_temp_dir(folder);
    snprintf(output, sizeof(output), "%s/output", folder);
    snprintf(path, sizeof(path), "%s", proc_source(script));
    if (library != NULL) {
        argv[argc++] = (char *)library;
    }
    argv[argc++] = folder;
    for (size_t i = 0; i < NODES; i++) {
        snprintf(ports[i], sizeof(ports[i]), "%d", cluster->nodes[i].port);
        argv[argc++] = ports[i];
    }
    pid_t pid = proc_start(argv, NULL, output);
    uint64_t began_ms = proc_now_ms();
    while (waitpid(pid, &status, WNOHANG) == 0) {
        ck_assert_msg(proc_now_ms() - began_ms < 3 * WAIT_SECONDS * 1000, "%s does not end", path);
        serve_restart(folder);
        proc_sleep_ms(10);
    }
    struct buf said = {0};
    proc_read_file(output, &said);
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128;
    if (code == SKIPPED || code == 127) { /* 127: there is no such interpreter */
        printf("skipped: %s: %s\n", library != NULL ? library : script, show_text(&said));
    } else {
        ck_assert_msg(code == 0, "%s: %d: %s", script, code, show_text(&said));
    }
    buf_free(&said);
    cluster_free(&cluster);
}

START_TEST(redis_py) {
    run_script("/usr/bin/python3", "redis-tests/clients/redis_py.py", NULL);
}
END_TEST

/* Debian's redis-py has no cache. REDIS_PY_PYTHON names a Python with a newer one. */
START_TEST(redis_py_caches) {
    run_script(getenv("REDIS_PY_PYTHON"), "redis-tests/clients/redis_py_cache.py", NULL);
}
END_TEST

/* Where scripts/deps --clients puts them, unless NODE_PATH says where else. */
static void find_packages(void) {
    char path[PROC_PATH + 32];
    snprintf(path, sizeof(path), "%s/build/clients/node_modules", proc_source(""));
    setenv("NODE_PATH", path, 0);
}

START_TEST(ioredis) {
    find_packages();
    run_script("node", "redis-tests/clients/node.js", "ioredis");
}
END_TEST

START_TEST(node_redis) {
    find_packages();
    run_script("node", "redis-tests/clients/node.js", "redis");
}
END_TEST

/* ---- redis-cli -------------------------------------------------------------------------------------- */

/* Runs a shell line with the port of a node at its %d; its output must have the pattern. */
static void cli(size_t node, const char *line, const char *pattern) {
    struct buf out = {0};
    char command[1024];
    int length = snprintf(command, sizeof(command), line, cluster->nodes[node].port,
                          cluster->nodes[node].port);
    ck_assert_int_lt(length, (int)sizeof(command));
    int status = proc_run(&out, "%s", command);
    const char *said = show_text(&out);
    ck_assert_msg(status == 0 && show_matches(pattern, said), "%s: %d: %s", command, status, said);
    buf_free(&out);
}

START_TEST(redis_cli) {
    cluster = cluster_start(NODES, "");
    cli(0, "redis-cli -p %d flushall", "OK\n");
    cli(0,
        "for i in $(seq 2000); do printf 'SET cli:%%d %%d\\r\\n' $i $i; done | "
        "redis-cli -p %d --pipe",
        "*errors: 0, replies: 2000\n");
    cli(1, "redis-cli -p %d --scan | sort -u | wc -l", "2000\n");
    cli(2, "redis-cli -p %d --scan --pattern 'cli:1?' | sort | tr '\\n' ' '",
        "cli:10 cli:11 cli:12 cli:13 cli:14 cli:15 cli:16 cli:17 cli:18 cli:19 ");
    cli(3, "redis-cli -p %d set big \"$(head -c 5000 /dev/zero | tr '\\0' x)\"", "OK\n");
    cli(4, "redis-cli -p %d --bigkeys",
        "*Biggest string found *\"big\"* has 5000 bytes*2001 strings with *");
    cli(4, "redis-cli -c -p %d get cli:77", "77\n");
    cli(4, "redis-cli -3 -p %d dynget cli:77", "context *\nvalues 77\n");
    cli(2, "redis-cli -p %d keys 'cli:199?' | wc -l", "10\n");
    cli(2, "redis-cli -p %d flushall", "OK\n");
    cli(3, "redis-cli -p %d --scan | wc -l", "0\n");
    cluster_free(&cluster);
}
END_TEST

/* Its own tests that need nothing but strings. */
START_TEST(redis_benchmark) {
    cluster = cluster_start(NODES, "");
    cli(1, "redis-benchmark -p %d -n 1000 -P 16 -r 500 -t ping,set,get,mset --csv | grep -c '^\"'",
        "6\n");
    cli(1,
        "redis-benchmark --cluster -p %d -n 1000 -r 500 -t set,get,mset -q 2>&1 | grep -ci -e "
        "error -e warning || "
        "true",
        "0\n");
    cli(1, "redis-cli -p %d flushall", "OK\n");
    cluster_free(&cluster);
}
END_TEST

/* ---- watching by hand, as doc/operate/monitoring.md describes it ---- */

/* Three nodes with a key of each type. The hash is large. */
static void start_with_all_types(void) {
    cluster = cluster_start(3, "");
    cli(0,
        "{ printf '%%s\\n' 'SET string hello' 'INCR counter' 'PFADD hll a' 'SADD set a b c' "
        "'ZADD zset 1 a 2 b' 'RPUSH list a b c d' 'XADD stream * f v'; "
        "echo HSET hash $(seq 100001 104000); } | redis-cli -p %d | grep -c .",
        "8\n");
    for (size_t i = 0; i < cluster->count; i++) {
        struct client c;
        client_open(&c, cluster->nodes[i].port);
        WAIT_FOR(strstr(ask(&c, "MEMORY STATS"), "\"keys.count\", :8,") != NULL);
        client_close(&c);
    }
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(big_keys_are_found) {
    cli(1,
        "redis-cli -p %d --bigkeys | grep -e ^Biggest -e ^Sampled | tr -d \"'\" | tr -s ' ' | sort",
        "Biggest hash found \"hash\" has 2000 fields\n"
        "Biggest list found \"list\" has 4 items\n"
        "Biggest set found \"set\" has 3 members\n"
        "Biggest stream found \"stream\" has 1 entries\n"
        "Biggest string found \"hll\" has * bytes\n"
        "Biggest zset found \"zset\" has 2 members\n"
        "Sampled 8 keys in the keyspace!\n");
    cli(2, "redis-cli -p %d --memkeys | grep -c '^Biggest .* has [1-9][0-9]* bytes'", "6\n");
}
END_TEST

START_TEST(memory_is_reported) {
    struct client c;
    client_open(&c, cluster->nodes[2].port);
    long long hash_bytes = strtoll(ask(&c, "MEMORY USAGE hash") + 1, NULL, 10);
    ck_assert_int_ge(hash_bytes, 4000 * 6); /* the names and values */
    ck_assert_int_le(hash_bytes, 4000 * 6 * 4);
    /* What the allocator of a sanitizer holds back looks like fragmentation. */
    if (strstr(ask(&c, "INFO memory"), "mem_allocator:jemalloc") != NULL) {
        expect(&c, "\"Nothing is wrong with the memory*", "MEMORY DOCTOR");
    }
    expect(&c, ":12345", "EVAL 'return 12345' 0");
    expect(&c, "*\"lua.caches\", :12,*", "MEMORY STATS");
    client_close(&c);
}
END_TEST

/* --stat runs until it cannot write: head ends after the second line of figures. */
START_TEST(stat_and_latency_show_figures) {
    cli(1, "stdbuf -oL redis-cli -p %d --stat -i 0.02 2>/dev/null | head -n 4 | tail -n 1",
        "8 * (+1) *\n");
    cli(1, "redis-cli -p %d --latency -i 0.05 | grep -cE '^[0-9]+ [0-9]+ [0-9.]+ [1-9][0-9]*$'",
        "1\n");
    cli(0, "redis-cli -p %d latency histogram hset zadd | grep -c -x -e hset -e zadd", "2\n");
}
END_TEST

START_TEST(monitors_and_subscribers_are_listed) {
    struct raw monitor, subscriber;
    raw_open(&monitor, cluster->nodes[1].port);
    raw_open(&subscriber, cluster->nodes[1].port);
    raw_command(&subscriber, "SUBSCRIBE news");
    raw_expect(&subscriber, "[\"subscribe\", *]");
    raw_command(&monitor, "MONITOR");
    raw_expect(&monitor, "+OK");
    cli(0, "redis-cli -p %d scard set", "3\n"); /* not shown: a client of another node */
    cli(1, "redis-cli -p %d llen list", "4\n");
    raw_expect(&monitor, "+* [0 127.0.0.1:*] *llen*list*");
    cli(1, "redis-cli -p %d client list type pubsub | grep -o 'flags=[^ ]*'", "flags=P\n");
    cli(1, "redis-cli -p %d client list type normal | grep -o 'flags=[^ ]*' | sort -u",
        "flags=N\nflags=O\n");
    cli(1,
        "{ redis-cli -p %d client list type master; redis-cli -p %d client list type replica; } "
        "| wc -w",
        "0\n");
    raw_close(&monitor);
    raw_close(&subscriber);
}
END_TEST

/* No sample would meet its three long elements. */
START_TEST(a_list_with_a_few_long_elements_is_found) {
    cluster = cluster_start(3, "");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    expect(&c, ":5000",
           "EVAL \"for i = 1, 5000 do redis.call('RPUSH', KEYS[1], string.rep('x', i %% 1500 == 7 "
           "and i > 7 and 1e6 or 5)) end return 5000\" 1 list");
    for (int samples = 0; samples <= 5; samples += 5) {
        const long long bytes =
            strtoll(ask(&c, "MEMORY USAGE list SAMPLES %d", samples) + 1, NULL, 10);
        ck_assert(bytes > 3000000 && bytes < 3300000);
    }
    expect(&c, ":3",
           "EVAL \"redis.call('RPUSH', KEYS[1], 'x') return redis.call('MEMORY', 'USAGE', KEYS[1]) "
           "/ 1e6\" 1 list");
    cli(1, "redis-cli -p %d --memkeys", "*Biggest *list found *list* has 3* bytes*");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Keys are used through one node, and looked for through another. Each has two home replicas. */
START_TEST(hot_keys_are_found_without_maxmemory) {
    cluster = cluster_start(3, "replication-factor 2\nread-quorum 2\nwrite-quorum 2\n");
    cli(0, "seq 200 | sed 's/.*/SET cold& x/' | redis-cli -p %d | grep -c OK", "200\n");
    cli(0, "redis-cli -p %d set read x", "OK\n");
    for (size_t i = 0; i < cluster->count; i++) {
        cli(i, "redis-cli -p %d config set maxmemory-policy allkeys-lfu", "OK\n");
    }
    cli(0, "redis-cli -p %d -r 300 incr written | tail -n 1", "300\n");
    cli(0, "yes 'GET read' | head -n 3000 | redis-cli -p %d --pipe", "*errors: 0, replies: 3000\n");
    for (size_t i = 0; i < cluster->count; i++) {
        cli(i,
            "redis-cli -p %d --hotkeys | grep '^hot key found' | tr -d '\"' | sed 's/.* //' | sort",
            "read\nwritten\n");
    }
    struct client c;
    client_open(&c, cluster->nodes[1].port);
    ck_assert_int_gt(strtoll(ask(&c, "OBJECT FREQ read") + 1, NULL, 10), 7);
    expect(&c, ":0", "OBJECT FREQ cold7");
    ck_assert_int_eq(client_info(&c, "evicted_keys"), 0);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(what_does_not_work_says_why) {
    static const char *const options[] = {"--rdb dump.rdb", "--functions-rdb dump.rdb",
                                          "--replica"};
    char folder[PROC_PATH], line[PROC_PATH + 128];
    proc_temp_dir(folder);
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        snprintf(line, sizeof line, "cd %s && ! redis-cli -p %%d %s 2>&1 && ! test -e dump.rdb",
                 folder, options[i]);
        cli(0, line, "*ERR unknown command '*`redynamo-tools export`*`redynamo-tools backup`*");
    }
    cli(0, "redis-cli -p %d BgSave", "ERR unknown command 'BgSave', *`redynamo-tools backup`*");
    cli(0, "! redis-cli -p %d --hotkeys 2>&1", "*LFU maxmemory policy is not selected*");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("libraries");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_set_timeout(own, 120);
    tcase_add_test(own, redis_cli);
    tcase_add_test(own, redis_benchmark);
    tcase_add_test(own, a_list_with_a_few_long_elements_is_found);
    tcase_add_test(own, hot_keys_are_found_without_maxmemory);
    tcase_add_test(own, redis_py);
    if (getenv("REDIS_PY_PYTHON") != NULL) {
        tcase_add_test(own, redis_py_caches);
    }
    if (!test_is_slow()) { /* they bring the server nothing that the others have not brought */
        tcase_add_test(own, ioredis);
        tcase_add_test(own, node_redis);
    }
    TCase *watching = run_group(suite, start_with_all_types, stop);
    tcase_add_test(watching, big_keys_are_found);
    tcase_add_test(watching, memory_is_reported);
    tcase_add_test(watching, stat_and_latency_show_figures);
    tcase_add_test(watching, monitors_and_subscribers_are_listed);
    tcase_add_test(watching, what_does_not_work_says_why);
    return run_tests(suite);
}
