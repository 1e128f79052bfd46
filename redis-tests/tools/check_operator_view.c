/* What operators see of databases and keys: INFO databases, the table of `redynamo-tools status`,
 * and each replica's value. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define SMALL "partitions 64\n"
#define UNREPAIRED SMALL "hinted-handoff no\nanti-entropy no\nread-repair no\n"

enum { MOST_NODES = 4, VALUE_BYTES = 1000, KEYS = 300, MB = 1000000 };

struct site {
    struct cluster *cluster;
    int ports[MOST_NODES];
    struct client client; /* at the first node's standalone-port */
    struct buf said;
};

static void start(struct site *site, size_t count, const char *directives) {
    *site = (struct site){0};
    site->cluster = cluster_start_standalone(count, directives, site->ports);
    client_open(&site->client, site->ports[0]);
}

static void finish(struct site *site) {
    client_close(&site->client);
    cluster_free(&site->cluster);
    buf_free(&site->said);
}

static bool says(struct site *site, int port, const char *options, const char *pattern) {
    (void)proc_run(&site->said, "%s status --from 127.0.0.1:%d %s",
                   proc_built("src/redynamo-tools"), port, options);
    return text_glob(pattern, strlen(pattern), (const char *)buf_data(&site->said),
                     buf_len(&site->said), 0);
}

static void fill(struct client *client, int count, int value_bytes) {
    for (int i = 0; i < count; i++) {
        expect_soon(client, "+OK", "SET key%d %0*d", i, value_bytes, i);
    }
}

static long long size_of(struct client *client, const char *database) {
    const char *line = strstr(ask(client, "INFO databases"), database);
    ck_assert_ptr_nonnull(line);
    return strtoll(strstr(line, "bytes=") + strlen("bytes="), NULL, 10);
}

START_TEST(status_lists_databases_also_from_a_node_without_them) {
    struct site site;
    start(&site, MOST_NODES, SMALL);
    fill(&site.client, 7, 1);
    expect_soon(&site.client, "+OK", "DYNCLUSTER STRICT 2");
    for (size_t i = 0; i < MOST_NODES; i++) {
        WAIT_FOR(says(&site, site.cluster->nodes[i].port, "",
                      "DATABASE*\n0 of standalone-port  whole  * 7 * KB  * 127.0.0.1:* 127.0.0.1:* "
                      "127.0.0.1:*\n2  * strict  * 0 *\n\nADDRESS*"));
    }
    WAIT_FOR(says(&site, site.ports[0], "--json",
                  "*{\"name\": \"standalone\", \"kind\": \"whole\", \"keys\": 7, *"
                  "true, \"keys\": 7,*true, \"keys\": 7,*true, \"keys\": 7,*{\"name\": \"2\"*"));
    expect_soon(&site.client, "+OK", "SELECT 2");
    WAIT_FOR(ask(&site.client, "SADD members one")[0] == ':' &&
             says(&site, site.ports[0], "--json", "*\"strict\", \"keys\": 1, *\"leader\": \"*"));
    finish(&site);
}
END_TEST

/* Two nodes are left, which is enough for a sloppy quorum. _i: 1 if the keys are spread. */
START_TEST(a_database_without_a_majority_is_critical) {
    struct site site;
    size_t killed = 0;
    size_t asked = 0;
    bool is_home[MOST_NODES];
    start(&site, MOST_NODES, SMALL);
    fill(&site.client, 1, 1);
    WAIT_FOR(says(&site, site.ports[0], "", "*All is well.\n"));
    for (size_t i = 0; i < MOST_NODES; i++) {
        char address[32];
        (void)snprintf(address, sizeof address, "*:%d\", \"role\", \"home\"*",
                       site.cluster->nodes[i].port);
        const char *list = ask(&site.client, "DYNPREFLIST key0");
        is_home[i] = text_glob(address, strlen(address), list, strlen(list), 0);
    }
    if (_i == 1) {
        expect_soon(&site.client, "+OK", "DYNCLUSTER SPREAD key");
        WAIT_FOR(says(&site, site.ports[0], "", "*All is well.\n"));
    }
    /* With spread keys, the database itself keeps its majority. */
    for (size_t i = 0; i < MOST_NODES; i++) {
        if (is_home[i] ? killed < 2 - (size_t)_i : _i == 1) {
            node_kill(&site.cluster->nodes[i]);
            killed += is_home[i];
        } else {
            asked = i;
        }
    }
    WAIT_FOR(says(&site, site.cluster->nodes[asked].port, "--json",
                  "*{\"code\": \"no_quorum\", \"severity\": \"critical\"*"));
    finish(&site);
}
END_TEST

/* Before and after the rows have left the memtable. */
START_TEST(sizes_follow_the_values_and_not_the_keys) {
    struct site site;
    start(&site, 1, SMALL);
    fill(&site.client, KEYS, VALUE_BYTES);
    expect(&site.client, "+OK", "SELECT 1");
    fill(&site.client, KEYS, 1);
    for (int round = 0; round < 2; round++) {
        ck_assert_int_ge(size_of(&site.client, "dbstat_standalone:"),
                         (long long)KEYS * VALUE_BYTES);
        ck_assert_int_lt(size_of(&site.client, "dbstat_standalone:"), MB);
        ck_assert_int_gt(size_of(&site.client, "dbstat_1:"), KEYS);
        ck_assert_int_lt(size_of(&site.client, "dbstat_1:"), (long long)KEYS * VALUE_BYTES / 2);
        client_close(&site.client);
        cluster_stop(site.cluster);
        node_start(&site.cluster->nodes[0]);
        cluster_wait(site.cluster);
        client_open(&site.client, site.ports[0]);
    }
    finish(&site);
}
END_TEST

/* A deadline that passes before it is written deletes the key, so callers repeat this. */
static bool is_shown_as_expired(struct client *client, const char *write) {
    (void)ask(client, "%s", write);
    (void)ask(client, "PEXPIRE short 100");
    expect_soon(client, ":0", "EXISTS short");
    return strstr(ask(client, "DYNREPLICAS short VALUES"), "\"holds\", \"expired\"") != NULL;
}

START_TEST(each_type_is_shown_as_commands_read_it) {
    static const char *const cases[][3] = {
        {"RPUSH l one two three", "l", "*\"list\"*"},
        {"LPUSH l zero", "l",
         "*\"length\", :4, \"value\", [\"zero\", \"one\", \"two\", \"three\"]*"},
        {"HSET h f v", "h", "*\"hash\"*[\"f\", \"v\"]*"},
        {"SADD s m", "s", "*\"set\"*[\"m\"]*"},
        {"ZADD z 2 a 1 b", "z", "*\"zset\"*[\"b\", \"1\", \"a\", \"2\"]*"},
        {"XADD x 1-1 f v", "x", "*\"stream\"*\"1-1\", [\"f\", \"v\"]*"},
        {"JSON.SET j $ [1,2]", "j", "*\"ReJSON-RL\"*\"value\", \"[1,2]\"*"},
        {"BF.ADD b x", "b", "*\"MBbloom--\"*Capacity*"},
        {"INCRBY n 5", "n", "*\"expires\", nil, \"length\", :1, \"value\", \"5\"*"},
        {"EXPIRE n 1000", "n", "*\"expires\", :*\"value\", \"5\"*"},
        {"DEL l", "l", "*\"holds\", \"deleted\"*\"value\", nil*"},
        {"PING", "never", "*\"holds\", \"nothing\"*"},
        {"EVAL \"for i = 1, 5000 do redis.call('rpush', 'long', i) end\" 1 long", "long",
         "*\"list\"*\"length\", :5000, \"value\", [\"1\", \"2\", *\"100\"]*"},
    };
    struct site site;
    start(&site, 1, SMALL);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_int_ne(ask(&site.client, "%s", cases[i][0])[0], '-');
        expect_soon(&site.client, cases[i][2], "DYNREPLICAS %s VALUES", cases[i][1]);
    }
    WAIT_FOR(is_shown_as_expired(&site.client, "SET short v"));
    WAIT_FOR(is_shown_as_expired(&site.client, "HSET short f v"));
    expect(&site.client, "-ERR syntax error", "DYNREPLICAS l VALUE");
    finish(&site);
}
END_TEST

/* The sharded database needs no leader, which would repair the replica. */
START_TEST(a_stale_replica_shows_its_own_value) {
    struct site site;
    struct client client;
    start(&site, 3, UNREPAIRED);
    client_open(&client, site.cluster->nodes[0].port);
    expect_soon(&client, "[*]", "DYNQUORUM W 3");
    expect_soon(&client, "+OK", "SET k old");
    expect_soon(&client, "+OK", "SET gone old");
    expect(&client, "[*]", "DYNQUORUM W 2");
    node_kill(&site.cluster->nodes[2]);
    expect_soon(&client, "+OK", "SET k new");
    expect_soon(&client, ":*", "DEL gone");
    expect(&client, "*\"holds\", \"unknown\", \"current\", :0*", "DYNREPLICAS k VALUES");
    node_start(&site.cluster->nodes[2]);
    cluster_wait(site.cluster);
    for (int i = 0; i < 2; i++) {
        expect_soon(&client, "*\"value\", \"current\", :0, *\"value\", \"old\"*",
                    "DYNREPLICAS %s VALUES", i == 0 ? "k" : "gone");
    }
    expect_soon(&client, "*\"current\", :1, *\"value\", \"new\"*", "DYNREPLICAS k VALUES");
    expect_soon(&client, "*\"deleted\", \"current\", :1*", "DYNREPLICAS gone VALUES");
    client_close(&client);
    finish(&site);
}
END_TEST

static size_t count_in(const char *text, const char *part) {
    size_t count = 0;
    for (const char *at = strstr(text, part); at != NULL; at = strstr(at + 1, part)) {
        count++;
    }
    return count;
}

/* After the restart the trees are on disk only. */
START_TEST(each_replica_shows_its_own_elements_of_a_large_collection) {
    struct site site;
    struct client client;
    start(&site, 3, UNREPAIRED);
    client_open(&client, site.cluster->nodes[0].port);
    expect_soon(&client, "[*]", "DYNQUORUM W 3");
    expect_soon(&client, ":1", "EVAL \"%s\" 1 z",
                "for i = 1, 3000 do redis.call('zadd', KEYS[1], -i, 'm' .. i) end return 1");
    WAIT_FOR(count_in(ask(&client, "DYNREPLICAS z VALUES"), ":3000, \"value\", [\"m3000\"") == 3);
    expect(&client, "[*]", "DYNQUORUM W 2");
    node_stop(&site.cluster->nodes[2]);
    expect_soon(&client, ":*", "ZADD z -inf first");
    client_close(&client);
    for (size_t i = 0; i < 2; i++) { /* so that no owner catches the third replica up */
        node_stop(&site.cluster->nodes[i]);
    }
    for (size_t i = 0; i < 3; i++) {
        node_start(&site.cluster->nodes[i]);
    }
    cluster_wait(site.cluster);
    for (size_t i = 0; i < 3; i++) {
        client_open(&client, site.cluster->nodes[i].port);
        WAIT_FOR(count_in(ask(&client, "DYNREPLICAS z VALUES"), "\"length\", :") == 3);
        expect(&client, "*\"current\", :0, *:3000, \"value\", [\"m3000\"*", "DYNREPLICAS z VALUES");
        ck_assert_uint_eq(
            count_in(ask(&client, "DYNREPLICAS z VALUES"), ":3001, \"value\", [\"first\""), 2);
        client_close(&client);
    }
    finish(&site);
}
END_TEST

START_TEST(standalone_port_calls_its_strict_database_by_its_own_name) {
    struct site site;
    struct client ordinary;
    start(&site, 1, SMALL "strict-databases 8193 4\n");
    client_open(&ordinary, site.cluster->nodes[0].port);
    expect_soon(&site.client, "+OK", "SET k v");
    expect(&site.client, "*strict_databases:0,4\\r*", "INFO dynamo");
    expect(&site.client, "*\"standalone 4\"]", "CONFIG GET strict-databases");
    expect(&ordinary, "*strict_databases:4,8193\\r*", "INFO dynamo");
    expect(&ordinary, "*\"4 8193\"]", "CONFIG GET strict-databases");
    for (int i = 0; i < 2; i++) {
        ck_assert(says(&site, i == 0 ? site.ports[0] : site.cluster->nodes[0].port, "--json",
                       "*\"strict_databases\": \"standalone,4\"*"));
    }
    client_close(&ordinary);
    finish(&site);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("operator_view");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, status_lists_databases_also_from_a_node_without_them);
    tcase_add_loop_test(own, a_database_without_a_majority_is_critical, 0, 2);
    tcase_add_test(own, sizes_follow_the_values_and_not_the_keys);
    tcase_add_test(own, each_type_is_shown_as_commands_read_it);
    tcase_add_test(own, a_stale_replica_shows_its_own_value);
    tcase_add_test(own, each_replica_shows_its_own_elements_of_a_large_collection);
    tcase_add_test(own, standalone_port_calls_its_strict_database_by_its_own_name);
    return run_tests(suite);
}
