/* CLIENT PAUSE delays commands, and changes nothing about what they do. */
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define MOST_COMMANDS 4

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(1, "");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* In each, the first command changes the connection, and the others depend on that. */
static const struct exchange pipelines[][MOST_COMMANDS + 1] = {
    {{"SELECT 1", "+OK"}, {"SET a v", "+OK"}, {"SELECT 0", "+OK"}, {"EXISTS a", ":0"}},
    {{"MULTI", "+OK"}, {"SET b v", "+QUEUED"}, {"DISCARD", "+OK"}, {"EXISTS b", ":0"}},
    {{"AUTH reader secret", "+OK"}, {"SET c v", "-NOPERM*"}},
    {{"QUIT", "+OK"}, {"SET d v", "closed"}},
};

/* Sends the commands in one piece with the pause, so the node has read them when this returns. */
static void send_behind_pause(struct raw *raw, const struct exchange *pipeline) {
    struct buf all = {0};
    ck_assert_int_eq(buf_printf(&all, "CLIENT PAUSE 100000\r\n"), RD_OK);
    for (const struct exchange *at = pipeline; at->command != NULL; at++) {
        ck_assert_int_eq(buf_printf(&all, "%s\r\n", at->command), RD_OK);
    }
    raw_open(raw, cluster->nodes[0].port);
    ck_assert(raw_send(raw, buf_data(&all), buf_len(&all)));
    raw_expect(raw, "+OK");
    buf_free(&all);
}

START_TEST(a_paused_command_holds_for_those_behind_it) {
    struct client admin;
    struct raw raw;
    client_open(&admin, cluster->nodes[0].port);
    expect(&admin, "+OK", "ACL SETUSER reader on >secret allkeys +@read");
    send_behind_pause(&raw, pipelines[_i]);
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    for (const struct exchange *at = pipelines[_i]; at->command != NULL; at++) {
        raw_expect(&raw, at->reply);
    }
    expect(&admin, ":0", "EXISTS a b c d");
    raw_close(&raw);
    client_close(&admin);
}
END_TEST

START_TEST(a_connection_ends_while_its_command_is_paused) {
    const struct linger reset = {.l_onoff = 1};
    const struct exchange first[] = {pipelines[_i][0], {0}};
    struct client admin;
    struct raw raw;
    client_open(&admin, cluster->nodes[0].port);
    send_behind_pause(&raw, first);
    ck_assert_int_eq(setsockopt(raw.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    raw_close(&raw);
    expect(&admin, "+OK", "CLIENT PAUSE 100000"); /* a turn, in which the node sees the reset */
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    expect(&admin, "+PONG", "PING");
    WAIT_FOR(client_info(&admin, "connected_clients") == 1);
    client_close(&admin);
}
END_TEST

int main(void) {
    const int count = sizeof pipelines / sizeof *pipelines;
    Suite *suite = suite_create("pause");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_loop_test(tcase, a_paused_command_holds_for_those_behind_it, 0, count);
    tcase_add_loop_test(tcase, a_connection_ends_while_its_command_is_paused, 0, count);
    return run_tests(suite);
}
