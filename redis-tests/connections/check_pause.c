/* CLIENT PAUSE delays commands, and changes nothing about what they do. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define MOST_COMMANDS 4
#define SUBCOMMANDS_AT 9 /* in a row of COMMAND */

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(3, "");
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

/* These would end the pause, the node, or its membership. */
static bool is_left_out(const char *name) {
    return strcmp(name, "client|unpause") == 0 || strcmp(name, "shutdown") == 0 ||
           strcmp(name, "dyncluster|leave") == 0;
}

/* Sends the command of a row of COMMAND, with 1 for each argument, and resets the connection. */
static void send_and_reset(const redisReply *row) {
    const struct linger reset = {.l_onoff = 1};
    const char *name = row->element[0]->str;
    char line[128];
    struct raw raw;
    if (is_left_out(name)) {
        return;
    }
    const int arguments = abs((int)row->element[1]->integer) - (strchr(name, '|') != NULL ? 2 : 1);
    snprintf(line, sizeof line, "%s %.*s", name, 2 * arguments, "1 1 1 1 1 1 1 1 1 1");
    line[strcspn(line, "| ")] = ' ';
    send_behind_pause(&raw, (const struct exchange[]){{.command = line}, {0}});
    ck_assert_int_eq(setsockopt(raw.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    raw_close(&raw);
}

START_TEST(any_command_may_begin_after_its_connection_has_ended) {
    struct client admin;
    client_open(&admin, cluster->nodes[0].port);
    redisReply *rows = client_call(&admin, 1, (const char *[]){"COMMAND"}, NULL);
    ck_assert_uint_gt(rows->elements, 200);
    for (size_t i = 0; i < rows->elements; i++) {
        const redisReply *subcommands = rows->element[i]->element[SUBCOMMANDS_AT];
        send_and_reset(rows->element[i]);
        for (size_t k = 0; k < subcommands->elements; k++) {
            send_and_reset(subcommands->element[k]);
        }
    }
    freeReplyObject(rows);
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    expect(&admin, "+PONG", "PING");
    WAIT_FOR(client_info(&admin, "connected_clients") == 1);
    WAIT_FOR(client_info(&admin, "blocked_clients") == 0);
    client_close(&admin);
}
END_TEST

int main(void) {
    const int count = sizeof pipelines / sizeof *pipelines;
    Suite *suite = suite_create("pause");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_loop_test(tcase, a_paused_command_holds_for_those_behind_it, 0, count);
    tcase_add_test(tcase, any_command_may_begin_after_its_connection_has_ended);
    return run_tests(suite);
}
