/* Commands of a client that has hung up do not run late, and undo no newer write. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 3, STALL_MS = 1100 /* counts whatever request-timeout is */ };

/* The first node stands still, and a client of the second one writes meanwhile. */
struct site {
    struct cluster *cluster;
    struct node *node;
    int ports[NODES];
    struct client other;
};

static void start(struct site *site) {
    site->cluster = cluster_start_standalone(
        NODES, "standalone-wait 3600\nrequest-timeout 3000\nloglevel verbose\n", site->ports);
    site->node = &site->cluster->nodes[0];
    client_open(&site->other, site->cluster->nodes[1].port); /* it is told of errors */
    expect(&site->other, "+OK", "SELECT 8193");
    expect_soon(&site->other, "+OK", "SET k first");
}

static void open_served(struct raw *raw, int port) {
    raw_open(raw, port);
    raw_command(raw, "ECHO hello");
    raw_expect(raw, "\"hello\"");
}

static void write_and_resume(struct site *site) {
    expect_soon(&site->other, "+OK", "SET k new");
    proc_sleep_ms(STALL_MS);
    node_resume(site->node);
}

static void expect_nothing_late(struct site *site, size_t abandoned) {
    struct client client;
    WAIT_FOR(node_log_lines(site->node, "Discarding the commands of client") >= abandoned);
    client_open(&client, site->ports[0]);
    expect(&client, "+OK", "SET behind 1");
    expect(&client, "\"new\"", "GET k");
    client_close(&client);
    client_close(&site->other);
    cluster_free(&site->cluster);
}

START_TEST(input_that_has_waited_is_discarded) {
    struct site site;
    struct raw accepted;
    struct raw unaccepted;
    struct raw patient;
    start(&site);
    open_served(&accepted, site.ports[0]);
    node_pause(site.node);
    raw_open(&unaccepted, site.ports[0]);
    raw_open(&patient, site.ports[0]);
    raw_command(&accepted, "SET k late");
    raw_command(&unaccepted, "SET k later");
    raw_command(&patient, "INCR n");
    raw_close(&accepted);
    raw_close(&unaccepted);
    write_and_resume(&site);
    raw_expect(&patient, ":1");
    raw_close(&patient);
    expect_nothing_late(&site, 2);
}
END_TEST

/* Sends the command until neither system takes more. Returns how many were sent whole. */
static size_t fill_buffers(struct raw *raw, const char *command) {
    const size_t len = strlen(command);
    const int room = 256 * 1024;
    size_t count = 0;
    ck_assert_int_eq(setsockopt(raw->fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    while (send(raw->fd, command, len, MSG_DONTWAIT) == (ssize_t)len) {
        count++;
    }
    ck_assert_uint_gt(count * len, 128UL * 1024);
    return count;
}

static void make_long_command(char *out, size_t size, const char *head) {
    const int width = (int)(size - strlen(head) - 2);
    (void)snprintf(out, size, "%s%0*d\n", head, width, 0);
}

/* The end of the input is still with the client when the node goes on. */
START_TEST(a_backlog_hides_no_hang_up) {
    struct site site;
    struct raw gone;
    struct raw alive;
    char command[1000];
    start(&site);
    open_served(&gone, site.ports[0]);
    open_served(&alive, site.ports[0]);
    node_pause(site.node);
    make_long_command(command, sizeof command, "SET k ");
    (void)fill_buffers(&gone, command);
    raw_close(&gone);
    make_long_command(command, sizeof command, "SET kept ");
    const size_t count = fill_buffers(&alive, command);
    write_and_resume(&site);
    for (size_t i = 0; i < count; i++) {
        raw_expect(&alive, "+OK");
    }
    raw_close(&alive);
    expect_nothing_late(&site, 1);
}
END_TEST

/* In the sharded database each of these writes waits for the one before it, which waits for the
 * other replicas. So many have been read when the node stands still. */
START_TEST(commands_in_line_wait_for_the_end_of_a_backlog) {
    struct site site;
    struct raw gone;
    char command[1000];
    start(&site);
    expect(&site.other, "+OK", "SELECT 0");
    open_served(&gone, site.node->port);
    node_pause(&site.cluster->nodes[1]);
    node_pause(&site.cluster->nodes[2]);
    const long long before = node_info(site.node, "total_net_input_bytes");
    make_long_command(command, sizeof command, "SET k a");
    for (int i = 0; i < 20; i++) {
        ck_assert(raw_send(&gone, command, strlen(command)));
    }
    WAIT_FOR(node_info(site.node, "total_net_input_bytes") >= before + 15000);
    node_pause(site.node);
    node_resume(&site.cluster->nodes[1]);
    node_resume(&site.cluster->nodes[2]);
    (void)fill_buffers(&gone, command);
    raw_close(&gone);
    write_and_resume(&site);
    WAIT_FOR(node_info(site.node, "connected_clients") == 1);
    expect_soon(&site.other, "*", "DYNQUORUM R 3");
    expect(&site.other, "\"new\"", "GET k");
    client_close(&site.other);
    cluster_free(&site.cluster);
}
END_TEST

/* Opens both connections. Then the write of `writer` has been read, and CLIENT PAUSE holds it. */
static void hold_late_write(struct site *site, struct client *admin, struct raw *writer) {
    client_open(admin, site->node->port);
    open_served(writer, site->ports[0]);
    expect(admin, "+OK", "CLIENT PAUSE 600000 WRITE");
    raw_command(writer, "SET k late");
    WAIT_FOR(node_info(site->node, "blocked_clients") == 1);
}

START_TEST(commands_that_were_read_are_discarded) {
    struct site site;
    struct raw gone;
    struct client admin;
    start(&site);
    hold_late_write(&site, &admin, &gone);
    node_pause(site.node);
    raw_close(&gone);
    write_and_resume(&site);
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    client_close(&admin);
    expect_nothing_late(&site, 1);
}
END_TEST

START_TEST(client_pause_outlasts_a_client) {
    struct site site;
    struct raw gone;
    struct client admin;
    start(&site);
    hold_late_write(&site, &admin, &gone);
    raw_close(&gone);
    expect(&site.other, "+OK", "SET k new");
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    client_close(&admin);
    expect_nothing_late(&site, 0);
}
END_TEST

/* Only a machine that holds the node up for a second would keep it from the first try. */
static bool serves_half_closed(int port) {
    struct raw raw;
    raw_open(&raw, port);
    raw_command(&raw, "SET k new");
    ck_assert_int_eq(shutdown(raw.fd, SHUT_WR), 0);
    const bool is_served = strcmp(raw_reply(&raw), "+OK") == 0;
    raw_close(&raw);
    return is_served;
}

START_TEST(a_client_that_closes_its_sending_half_is_served) {
    struct site site;
    start(&site);
    WAIT_FOR(serves_half_closed(site.ports[0]));
    expect_nothing_late(&site, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hang_ups");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, input_that_has_waited_is_discarded);
    tcase_add_test(group, a_backlog_hides_no_hang_up);
    tcase_add_test(group, commands_in_line_wait_for_the_end_of_a_backlog);
    tcase_add_test(group, commands_that_were_read_are_discarded);
    tcase_add_test(group, client_pause_outlasts_a_client);
    tcase_add_test(group, a_client_that_closes_its_sending_half_is_served);
    return run_tests(suite);
}
