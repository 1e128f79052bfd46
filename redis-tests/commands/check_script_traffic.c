/* What nodes send each other for scripts and functions, by their counters. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/run.h"

#define NODES 3
#define LIBRARY_BYTES 200000
#define CALLS 100

struct setup {
    struct cluster *cluster;
    int ports[NODES];
    struct client clients[NODES]; /* at standalone-port */
};

static void start(struct setup *setup) {
    setup->cluster = cluster_start_standalone(NODES, "", setup->ports);
    for (size_t i = 0; i < NODES; i++) {
        client_open(&setup->clients[i], setup->ports[i]);
    }
}

static void end(struct setup *setup) {
    for (size_t i = 0; i < NODES; i++) {
        client_close(&setup->clients[i]);
    }
    cluster_free(&setup->cluster);
}

/* ---- libraries ------------------------------------------------------------------------------- */

/* Its function `add` adds `step` to a key, and `show` replies its keys and arguments. */
static void load_large(struct client *client, int step) {
    expect(client, "\"large\"",
           "FUNCTION LOAD REPLACE \"#!lua name=large\\n-- %0*d\\n"
           "redis.register_function('add', function(k) return redis.call('incrby', k[1], %d) end) "
           "redis.register_function{function_name='show', flags={'no-writes'}, "
           "callback=function(k, a) return {k, a} end}\"",
           LIBRARY_BYTES, 0, step);
}

/* Two of the three nodes are not the owner. A change of owners may cost a library, or a few. */
START_TEST(a_call_does_not_send_its_library) {
    struct setup setup;
    start(&setup);
    load_large(&setup.clients[0], 1);
    for (size_t i = 0; i < NODES; i++) {
        struct client *client = &setup.clients[i];
        expect(client, ":*", "FCALL add 1 key");
        const long long before = client_info(client, "peer_bytes_out");
        for (int call = 0; call < CALLS; call++) {
            expect(client, ":*", "FCALL add 1 key");
            expect(client, "[[\"key\"], [\"a\"]]", "FCALL_RO show 1 key a");
            expect(client, "+OK", "MULTI");
            expect(client, "+QUEUED", "FCALL show 0");
            expect(client, "+QUEUED", "FCALL add 1 key");
            expect(client, "[[[], []], :*]", "EXEC");
        }
        ck_assert_int_lt(client_info(client, "peer_bytes_out") - before, 10LL * LIBRARY_BYTES);
    }
    end(&setup);
}
END_TEST

/* The first call has to fetch the library, and the others must not overtake it. */
static void expect_pipeline_in_order(int port, const char *key, int step) {
    struct raw raw;
    char line[64];
    raw_open(&raw, port);
    for (int call = 0; call < CALLS; call++) {
        (void)snprintf(line, sizeof line, call % 2 == 0 ? "FCALL add 1 %s" : "INCR %s", key);
        raw_command(&raw, line);
    }
    for (int call = 0, sum = 0; call < CALLS; call++) {
        sum += call % 2 == 0 ? step : 1;
        (void)snprintf(line, sizeof line, ":%d", sum);
        raw_expect(&raw, line);
    }
    raw_close(&raw);
}

START_TEST(a_replaced_library_runs_at_once_and_in_order) {
    struct setup setup;
    start(&setup);
    for (int i = 0; i < NODES; i++) {
        const char key[] = {(char)('a' + i), '\0'};
        load_large(&setup.clients[(i + 1) % NODES], i + 2);
        expect_pipeline_in_order(setup.ports[i], key, i + 2);
    }
    end(&setup);
}
END_TEST

START_TEST(wrong_calls_get_their_errors_at_each_node) {
    static const struct exchange table[] = {
        {"FCALL add 1 key", ":*"},
        {"FCALL_RO add 1 key", "-ERR Can not execute a script with write flag*"},
        {"MULTI", "+OK"},
        {"FCALL show 2 key", "+QUEUED"},
        {"FCALL show -1", "+QUEUED"},
        {"FCALL show x", "+QUEUED"},
        {"FCALL none 1 key", "+QUEUED"},
        {"EVALSHA #123456789012345678901234567890123456789 1 key \"rshow\\n\"", "+QUEUED"},
        {"FCALL SHOW 1 key", "+QUEUED"},
        {"EXEC", "[-ERR Number of keys can't be greater*, -ERR Number of keys can't be negative, "
                 "-ERR Bad number of keys provided, -ERR Function not found, -NOSCRIPT *, "
                 "[[\"key\"], []]]"},
    };
    struct setup setup;
    start(&setup);
    load_large(&setup.clients[0], 1);
    for (size_t i = 0; i < NODES; i++) {
        PLAY(&setup.clients[i], table);
    }
    end(&setup);
}
END_TEST

/* Each key has its owner, so nodes of both releases compute calls that come from both. */
START_TEST(functions_run_beside_the_last_release) {
    struct cluster *cluster = cluster_start_as(node_last_server(), NODES, "");
    for (int upgraded = 0; upgraded < NODES; upgraded++) {
        node_install(&cluster->nodes[upgraded], NULL);
        cluster_wait(cluster);
        for (int i = 0; i < NODES; i++) {
            struct client loader;
            struct client client;
            char reply[16];
            const int step = (upgraded * NODES) + i + 1;
            (void)snprintf(reply, sizeof reply, ":%d", step);
            client_open(&loader, cluster->nodes[(i + 1) % NODES].port);
            client_open(&client, cluster->nodes[i].port);
            load_large(&loader, step);
            for (int key = 0; key < 20; key++) {
                expect(&client, reply, "FCALL add 1 key:%d:%d", step, key);
            }
            client_close(&loader);
            client_close(&client);
        }
    }
    cluster_free(&cluster);
}
END_TEST

/* ---- leases ---------------------------------------------------------------------------------- */

#define PACED_CALLS 6
#define PAUSE_MS 120 /* longer than a read is trusted by itself */
#define SMALL                                                                                      \
    "FUNCTION LOAD REPLACE \"#!lua name=l\\nredis.register_function('f', function() return %d "    \
    "end)\""
#define FIVE "4ca238f611c9d0ae4e9a75a5dbac22aedc379801" /* return 5 */

/* At the port of the sharded database a script without keys needs no other node. So each frame is
 * a heartbeat, or a read of the mark or of the libraries. */
static bool calls_read_nothing(struct client *client) {
    const long long before = client_info(client, "frames_out");
    for (int i = 0; i < PACED_CALLS; i++) {
        proc_sleep_ms(PAUSE_MS);
        expect(client, ":5", "EVAL 'return 5' 0");
        expect(client, ":5", "EVALSHA " FIVE " 0");
        expect(client, ":*", "FCALL f 0");
    }
    return client_info(client, "frames_out") - before < 2LL * PACED_CALLS;
}

static struct cluster *start_with_leases(size_t count, struct client *clients) {
    struct cluster *cluster = cluster_start(count, "");
    for (size_t i = 0; i < count; i++) {
        client_open(&clients[i], cluster->nodes[i].port);
    }
    expect(&clients[0], "\"l\"", SMALL, 1);
    WAIT_FOR(calls_read_nothing(&clients[count - 1]));
    return cluster;
}

static void end_with_leases(struct cluster *cluster, struct client *clients) {
    for (size_t i = 0; i < cluster->count; i++) {
        client_close(&clients[i]);
    }
    cluster_free(&cluster);
}

START_TEST(rare_scripts_read_nothing_and_see_each_change) {
    struct client clients[NODES];
    struct cluster *cluster = start_with_leases(NODES, clients);
    expect(&clients[0], "+OK", "SCRIPT FLUSH");
    expect(&clients[2], "-NOSCRIPT *", "EVALSHA " FIVE " 0");
    WAIT_FOR(calls_read_nothing(&clients[2]));
    expect(&clients[1], "\"l\"", SMALL, 2);
    expect(&clients[2], ":2", "FCALL f 0");
    end_with_leases(cluster, clients);
}
END_TEST

/* The command is in the socket when the node goes on, beside the news of the change. */
START_TEST(a_paused_node_runs_no_old_function) {
    struct client clients[NODES];
    struct raw raw;
    struct cluster *cluster = start_with_leases(NODES, clients);
    raw_open(&raw, cluster->nodes[2].port);
    raw_command(&raw, "FCALL f 0");
    raw_expect(&raw, ":1");
    node_pause(&cluster->nodes[2]);
    expect_soon(&clients[0], "\"l\"", SMALL, 2);
    raw_command(&raw, "FCALL f 0");
    node_resume(&cluster->nodes[2]);
    raw_expect(&raw, ":2");
    raw_close(&raw);
    end_with_leases(cluster, clients);
}
END_TEST

/* ---- spread prefixes ------------------------------------------------------------------------- */

enum { PREFIXES = 20, PREFIX_BYTES = 100 };

START_TEST(a_script_carries_no_prefixes_of_other_databases) {
    struct setup setup;
    struct client *first = &setup.clients[0];
    char prefixes[PREFIXES * (PREFIX_BYTES + 1) + 1];
    for (int i = 0, at = 0; i < PREFIXES; i++) {
        at += snprintf(prefixes + at, sizeof prefixes - (size_t)at, " %0*d", PREFIX_BYTES, i);
    }
    start(&setup);
    expect(first, "+OK", "SELECT 1");
    expect_soon(first, "+OK", "SET s:key spread");
    expect_soon(first, "+OK", "DYNCLUSTER SPREAD s:%s", prefixes);
    expect(first, "\"spread\"", "GET s:key");
    expect(first, "\"spread\"", "EVAL \"return redis.call('GET', KEYS[1])\" 1 s:key");
    expect(first, "+OK", "SELECT 0");
    for (size_t i = 0; i < NODES; i++) {
        struct client *client = &setup.clients[i];
        expect(client, "\"spread\"",
               "EVAL \"redis.call('SELECT', 1) return redis.call('GET', 's:key')\" 0");
        const long long before = client_info(client, "peer_bytes_out");
        for (int call = 0; call < 10 * CALLS; call++) {
            expect(client, "nil", "EVAL \"return redis.call('GET', 'key')\" %s",
                   call % 2 == 0 ? "0" : "1 key");
        }
        ck_assert_int_lt(client_info(client, "peer_bytes_out") - before,
                         10LL * CALLS * PREFIXES * PREFIX_BYTES / 2);
    }
    end(&setup);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("script_traffic");
    TCase *tcase = tcase_create("traffic");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, a_call_does_not_send_its_library);
    tcase_add_test(tcase, a_replaced_library_runs_at_once_and_in_order);
    tcase_add_test(tcase, wrong_calls_get_their_errors_at_each_node);
    tcase_add_test(tcase, rare_scripts_read_nothing_and_see_each_change);
    tcase_add_test(tcase, a_script_carries_no_prefixes_of_other_databases);
    tcase_add_test(tcase, a_paused_node_runs_no_old_function);
    if (node_last_server() != NULL) {
        tcase_add_test(tcase, functions_run_beside_the_last_release);
    }
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
