/* Keys with short TTLs, as in a cache: soon after they have expired they take no more room than deleted ones, and do not count, though a node is away and nothing may be
 * forgotten. Most of the time the test waits: a node counts its tombstones first, five seconds after its start. */
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define KEYS 200
#define VALUE_BYTES 10000

START_TEST(expired_values_give_back_their_room) {
    struct cluster *c = cluster_start(3, "tombstone-grace 1\n");
    struct node *node = &c->nodes[0];
    struct client client;
    node_kill(&c->nodes[2]);
    cluster_wait(c);
    client_open(&client, node->port);
    for (int i = 0; i < KEYS; i++) {
        expect(&client, "+OK", "SET session%d %0*d PX 500", i, VALUE_BYTES, i);
    }
    expect(&client, "+OK", "SET stays v");
    expect(&client, "+OK", "SET stays.for.long v EX 1000");
    for (int i = 0; i < 2; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "tombstones") == KEYS);
    }
    expect(&client, ":2", "DBSIZE");
    expect(&client, "nil", "GET session7");
    expect(&client, ":-2", "PTTL session8");
    expect(&client, "[[\"value\", nil, *]]", "DYNSIBLINGS session7");
    expect(&client, ":3", "APPEND session9 new");
    expect(&client, "\"v\"", "GET stays.for.long");
    ck_assert_int_eq(node_info(node, "tombstones_reaped"), 0);
    client_close(&client);
    node_stop(node); /* all is merged */
    struct buf out = {0};
    int status =
        proc_run(&out, "%s --check-store %s/data", proc_built("src/redynamo-server"), node->dir);
    ck_assert_msg(status == 0, "%s", show_text(&out));
    buf_free(&out);
    node_start(node);
    cluster_wait(c);
    client_open(&client, node->port);
    expect(&client, ":3", "DBSIZE");
    expect(&client, "\"new\"", "GET session9");
    for (int i = 10; i < KEYS; i++) {
        expect(&client, "nil", "GET session%d", i);
    }
    ck_assert_int_gt(node_info(node, "store_cache_bytes"), 0); /* the rows, as they were on disk */
    ck_assert_int_lt(node_info(node, "store_cache_bytes"), KEYS * VALUE_BYTES / 4);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("expiry");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, expired_values_give_back_their_room);
    return run_tests(suite);
}
