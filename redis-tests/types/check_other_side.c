/* Where sets and streams differ from Redis's, because another node may write them at the same time
 * (doc/concepts/types.md). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

/* What doc/concepts/types.md tells readers to do. Two nodes that are up in turn do not hear of each
 * other, as in a partition; the side that adds first is not the reader's. */
START_TEST(a_reader_finds_the_entries_of_the_other_side) {
    struct cluster *cluster = cluster_start(2, "read-quorum 1\nwrite-quorum 1\n");
    struct node *nodes = cluster->nodes;
    struct client c;
    char last[64];
    client_open(&c, nodes[0].port);
    expect(&c, "[*]", "DYNQUORUM W 2");
    expect(&c, "+OK", "XGROUP CREATE s reader $ MKSTREAM");
    const long long began_ms = 1000 * strtoll(ask(&c, "TIME") + 2, NULL, 10);
    client_close(&c);
    for (size_t side = 0; side < 2; side++) {
        node_stop(&nodes[1 - side]);
        if (side == 1) {
            node_start(&nodes[side]);
        }
        cluster_wait(cluster);
        client_open(&c, nodes[side].port);
        snprintf(last, sizeof last, "%s", ask(&c, "XADD s * side side%zu", side));
        if (side == 0) {
            client_close(&c);
        }
    }
    expect(&c, "*side1*", "XREADGROUP GROUP reader me NOACK STREAMS s >");
    node_start(&nodes[0]);
    WAIT_FOR(strcmp(ask(&c, "XLEN s"), ":2") == 0);
    expect(&c, "*nil", "XREAD STREAMS s %s", last); /* the last id alone is not enough */
    expect(&c, "*side0*side1*", "XRANGE s %lld +", began_ms);
    expect(&c, "[[\"s\", [[\"*\", [\"side\", \"side0\"]]]]]",
           "XREADGROUP GROUP reader me NOACK BLOCK 0 STREAMS s >");
    expect(&c, "*nil", "XREADGROUP GROUP reader me NOACK STREAMS s >");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Only where another node might keep its removal is a member written again. */
START_TEST(an_old_member_is_added) {
    struct cluster *cluster = cluster_start(_i == 0 ? 1 : 3, "");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    expect_soon(&c, ":2", "SADD s a b");
    expect(&c, "+OK", "WATCH s");
    expect(&c, ":0", "SADD s a");
    expect(&c, "+OK", "MULTI");
    expect(&c, "+QUEUED", "SCARD s");
    expect(&c, _i == 0 ? "[:2]" : "nil*", "EXEC");
    expect(&c, ":1", "SADD s a c");
    expect(&c, ":3", "SCARD s");
    ck_assert_int_eq(client_info(&c, "sibling_reads"), 0); /* members are no conflict */
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("other_side");
    TCase *tcase = run_group(suite, NULL, NULL);
    tcase_add_test(tcase, a_reader_finds_the_entries_of_the_other_side);
    tcase_add_loop_test(tcase, an_old_member_is_added, 0, 2);
    return run_tests(suite);
}
