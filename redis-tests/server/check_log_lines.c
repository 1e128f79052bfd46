/* What the logs of real nodes say: each line about work or trouble is followed by its end. */
#include <stdio.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

static void write_a_key(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    expect_soon(&client, "+OK", "SET key value");
    client_close(&client);
}

START_TEST(a_peer_that_is_back_gets_an_all_clear) {
    struct cluster *cluster = cluster_start(2, "");
    const struct node *observer = &cluster->nodes[0];
    char alarm[64], all_clear[64];
    snprintf(alarm, sizeof alarm, "Cannot reach the peer at 127.0.0.1:%d",
             cluster->nodes[1].bus_port);
    snprintf(all_clear, sizeof all_clear, "The peer at 127.0.0.1:%d answers now",
             cluster->nodes[1].bus_port);
    write_a_key(observer);
    const size_t alarms = node_log_lines(observer, alarm);
    node_kill(&cluster->nodes[1]);
    WAIT_FOR(node_log_lines(observer, alarm) > alarms);
    const size_t all_clears = node_log_lines(observer, all_clear);
    node_start(&cluster->nodes[1]);
    WAIT_FOR(node_log_lines(observer, all_clear) > all_clears);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("log_lines");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_peer_that_is_back_gets_an_all_clear);
    return run_tests(suite);
}
