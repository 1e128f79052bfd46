/* What the logs of real nodes say: each line about work or trouble is followed by its end. */
#include <stdio.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { PROGRESS_SECONDS = 10 }; /* a store that takes so long to close reports its progress */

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

START_TEST(a_quick_stop_reports_only_its_end) {
    struct cluster *cluster = cluster_start(1, "");
    struct node *node = &cluster->nodes[0];
    while (node_info(node, "uptime_in_seconds") <= PROGRESS_SECONDS) {
        ck_assert_int_ne(node_info(node, "uptime_in_seconds"), -1);
        sleep(1);
    }
    write_a_key(node);
    const size_t reports = node_log_lines(node, "% done");
    const uint64_t began_ms = proc_now_ms();
    node_stop(node);
    const uint64_t periods = (proc_now_ms() - began_ms) / 1000 / PROGRESS_SECONDS;
    ck_assert_uint_le(node_log_lines(node, "% done"), reports + periods);
    ck_assert_uint_eq(node_log_lines(node, "Redynamo has stopped"), 1);
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_node_that_joins_says_when_it_has_its_data) {
    struct cluster *cluster = cluster_make(2, "");
    struct node *first = &cluster->nodes[0], *late = &cluster->nodes[1];
    node_configure(first, &(struct cluster){0}, "partitions 64\n");
    node_configure(late, cluster, "partitions 64\n");
    node_start(first);
    write_a_key(first);
    node_start(late);
    WAIT_FOR(node_log_lines(late, "No partitions are left to move") > 0);
    ck_assert_int_eq(node_info(late, "partitions_owned"), 64);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("log_lines");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_peer_that_is_back_gets_an_all_clear);
    tcase_add_test(own, a_quick_stop_reports_only_its_end);
    tcase_add_test(own, a_node_that_joins_says_when_it_has_its_data);
    return run_tests(suite);
}
