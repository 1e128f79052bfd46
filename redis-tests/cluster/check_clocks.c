/* Clocks that are set back, that are wrong by years, or that a suspended machine has missed:
 * what has expired stays so, a TTL is as long at every node, and nobody reads what is long
 * replaced. */
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define YEAR_MS INT64_C(31557600000)

enum clock { WALL, MONOTONIC, BOOTTIME };

/* Sets how many ms a clock of a node is ahead of the real one (lib/skew.c). */
static void set_clock(const struct node *node, enum clock clock, int64_t ms) {
    char path[PROC_PATH];
    snprintf(path, sizeof path, "%.400s/clocks", node->dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_ge(fd, 0);
    if (lseek(fd, 0, SEEK_END) == 0) {
        ck_assert_int_eq(ftruncate(fd, 3 * sizeof ms), 0);
    }
    ck_assert_int_eq(pwrite(fd, &ms, sizeof ms, (off_t)(clock * sizeof ms)), sizeof ms);
    close(fd);
}

static void start(struct node *node) {
    char path[PROC_PATH];
    snprintf(path, sizeof path, "%.400s/clocks", node->dir);
    if (access(path, R_OK) != 0) {
        set_clock(node, WALL, 0);
    }
    setenv("SKEW_FILE", path, 1);
    setenv("LD_PRELOAD", proc_built("redis-tests/lib/skew.so"), 1);
    node_launch(node);
    unsetenv("LD_PRELOAD");
    unsetenv("SKEW_FILE");
}

static struct cluster *start_all(size_t count, int64_t first_ahead_ms, const char *directives) {
    struct cluster *c = cluster_make(count, directives);
    set_clock(&c->nodes[0], WALL, first_ahead_ms);
    for (size_t i = 0; i < count; i++) {
        start(&c->nodes[i]);
    }
    cluster_wait(c);
    return c;
}

static void expect_gone(struct client *client) {
    expect(client, "nil", "GET session");
    expect(client, ":-2", "TTL session");
    expect(client, ":0", "EXISTS session");
    expect(client, "[\"*\", []]", "DYNGET session");
}

/* After a long step back the node's time stands still, until all that has expired is a husk. */
static bool does_time_pass(struct client *client) {
    expect(client, "+OK", "SET probe x PX 1");
    proc_sleep_ms(20);
    return strcmp(ask(client, "GET probe"), "nil") == 0;
}

START_TEST(what_has_expired_stays_so) {
    static const int64_t back_ms[] = {2000, 60000, 86400000, 5 * YEAR_MS};
    struct cluster *c = start_all(1, 0, "");
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET session alice PX 300");
    WAIT_FOR(strcmp(ask(&client, "GET session"), "nil") == 0);
    set_clock(node, WALL, -back_ms[_i]);
    for (int i = 0; i < 20; i++) {
        expect_gone(&client);
        proc_sleep_ms(20);
    }
    WAIT_FOR(does_time_pass(&client));
    expect(&client, "+OK",
           "SET session bob NX PX 300"); /* and a new one lives as long as it should */
    WAIT_FOR(strcmp(ask(&client, "GET session"), "nil") == 0);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* The clock is set back while the node is off, which ended in good order or died. */
START_TEST(nor_does_it_return_with_a_restart) {
    static const int64_t back_ms[] = {60000, 5 * YEAR_MS};
    struct cluster *c = start_all(1, 0, "");
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET session alice PX 300");
    WAIT_FOR(strcmp(ask(&client, "GET session"), "nil") == 0);
    client_close(&client);
    (_i % 2 == 0 ? node_stop : node_kill)(node);
    set_clock(node, WALL, -back_ms[_i / 2]);
    start(node);
    cluster_wait(c);
    client_open(&client, node->port);
    expect_gone(&client);
    WAIT_FOR(does_time_pass(&client));
    expect_gone(&client);
    expect(&client, "+OK", "SET session bob NX PX 300");
    WAIT_FOR(strcmp(ask(&client, "GET session"), "nil") == 0);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* One clock of three is set back by 20 s: locks that have expired can be taken, at every node,
 * and they expire again. */
START_TEST(expired_locks_can_be_taken) {
    enum { LOCKS = 30 };
    struct cluster *c = start_all(NODES, 0, "");
    struct client clients[NODES];
    for (int i = 0; i < NODES; i++) {
        client_open(&clients[i], c->nodes[i].port);
    }
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < LOCKS; i++) {
            expect(&clients[(i + round) % NODES], "+OK", "SET lock%d %d NX PX 400", i, round);
        }
        for (int i = 0; i < LOCKS * NODES; i++) {
            WAIT_FOR(strcmp(ask(&clients[i % NODES], "GET lock%d", i / NODES), "nil") == 0);
        }
        set_clock(&c->nodes[0], WALL, -20000);
    }
    for (int i = 0; i < NODES; i++) {
        client_close(&clients[i]);
    }
    cluster_free(&c);
}
END_TEST

/* Does INFO of this node name one wrong clock, the first node's, and is its own as wrong? */
static bool names_the_first(struct client *client, bool first, bool ahead) {
    const char *info = ask(client, "INFO dynamo");
    const char *named = strstr(info, "clock_wrong0:node="), *own = strstr(info, "clock_ahead_ms:");
    if (named == NULL || own == NULL || strstr(info, "clocks_wrong:1") == NULL) {
        return false;
    }
    int64_t named_ms = strtoll(strstr(named, "ahead_ms=") + 9, NULL, 10);
    int64_t own_ms = strtoll(own + 15, NULL, 10);
    int64_t years = ahead ? 5 * YEAR_MS : -5 * YEAR_MS;
    return llabs(named_ms - years) < 60000 && llabs(own_ms - (first ? years : 0)) < 60000;
}

/* A clock that is five years ahead, or behind: who hears of it, and how long a TTL is. */
START_TEST(a_wrong_clock_is_named_and_changes_no_ttl) {
    struct cluster *c = start_all(NODES, _i == 0 ? 5 * YEAR_MS : -5 * YEAR_MS, "");
    struct client clients[NODES];
    for (int i = 0; i < NODES; i++) {
        client_open(&clients[i], c->nodes[i].port);
    }
    for (int i = 0; i < NODES; i++) {
        expect(&clients[i], "+OK", "SET from%d v EX 1000", i);
        expect(&clients[i], "+OK", "SET counted%d 1", i);
        expect(&clients[i], ":1", "EXPIRE counted%d 1000", i);
    }
    for (int i = 0; i < NODES * NODES; i++) {
        long long left = strtoll(ask(&clients[i % NODES], "TTL from%d", i / NODES) + 1, NULL, 10);
        ck_assert_int_gt(left, 900);
        ck_assert_int_le(left, 1001);
        left = strtoll(ask(&clients[i % NODES], "TTL counted%d", i / NODES) + 1, NULL, 10);
        ck_assert_int_gt(left, 900);
        ck_assert_int_le(left, 1001);
    }
    WAIT_FOR(node_log_lines(&c->nodes[0], "The clock of this machine is 5 years") == 1);
    for (int i = 1; i < NODES; i++) {
        WAIT_FOR(node_log_lines(&c->nodes[i], "is 5 years") == 1);
    }
    for (int i = 0; i < NODES; i++) {
        WAIT_FOR(names_the_first(&clients[i], i == 0, _i == 0));
        client_close(&clients[i]);
    }
    cluster_free(&c);
}
END_TEST

/* A machine sleeps while others write: its process stands still, and afterwards its monotonic
 * clock has missed that, or, if a virtual machine was paused, both of them have. At once
 * after it wakes R=1 must not mean what it had before. What others write then does not wait for
 * it in its sockets: they have given up its links. */
START_TEST(who_was_suspended_knows_it) {
    enum { KEYS = 40 };
    struct cluster *c = start_all(NODES, 0, "gossip-interval 200\nfailure-timeout 1000\n");
    struct client sleeper, other;
    int stale = 0, done = 0;
    client_open(&sleeper, c->nodes[0].port);
    client_open(&other, c->nodes[1].port);
    expect(&sleeper, "*", "DYNQUORUM R 1");
    for (int i = 0; i < KEYS; i++) {
        expect(&other, "\"*\"", "DYNSET key%d old W 3", i);
    }
    node_pause(&c->nodes[0]);
    uint64_t from_ms = proc_now_ms() + 1; /* no earlier, or the monotonic clock would go back */
    WAIT_FOR(strstr(ask(&other, "DYNCLUSTER NODES"), "\"down\"") != NULL);
    proc_sleep_ms(1000);
    for (int i = 0; i < KEYS; i++) {
        WAIT_FOR(strcmp(ask(&other, "SET key%d new", i), "+OK") == 0);
    }
    int64_t asleep_ms = (int64_t)(proc_now_ms() - from_ms);
    set_clock(&c->nodes[0], MONOTONIC, -asleep_ms);
    set_clock(&c->nodes[0], BOOTTIME, _i == 0 ? 0 : -asleep_ms);
    for (int i = 0; i < KEYS; i++) {
        ck_assert_int_eq(redisAppendCommand(sleeper.redis, "GET key%d", i), REDIS_OK);
    }
    while (!done) {
        ck_assert_int_eq(redisBufferWrite(sleeper.redis, &done), REDIS_OK);
    }
    node_resume(&c->nodes[0]);
    for (int i = 0; i < KEYS; i++) {
        redisReply *reply = NULL;
        ck_assert_int_eq(redisGetReply(sleeper.redis, (void **)&reply), REDIS_OK);
        stale += reply->type == REDIS_REPLY_STRING && strcmp(reply->str, "old") == 0;
        freeReplyObject(reply);
    }
    ck_assert_int_eq(stale, 0);
    client_close(&sleeper);
    client_close(&other);
    cluster_free(&c);
}
END_TEST

/* The node stores its time a second ahead before the short key expires. If it went on from there,
 * its locks would end early by the difference to the clock. */
START_TEST(a_crash_moves_no_time_ahead) {
    struct cluster *c = start_all(1, 0, "");
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SET lock anna PX 600000");
    expect(&client, "+OK", "SET short 1 PX 100");
    WAIT_FOR(strcmp(ask(&client, "GET short"), "nil") == 0);
    client_close(&client);
    node_kill(&c->nodes[0]);
    node_start(&c->nodes[0]);
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    const long long ends_ms = strtoll(ask(&client, "PEXPIRETIME lock") + 1, NULL, 10);
    const long long left_ms = strtoll(ask(&client, "PTTL lock") + 1, NULL, 10);
    struct timespec now;
    ck_assert_int_eq(clock_gettime(CLOCK_REALTIME, &now), 0);
    ck_assert_int_le(ends_ms - left_ms, now.tv_sec * 1000 + now.tv_nsec / 1000000 + 2);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("clocks");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, what_has_expired_stays_so, 0, 4);
    tcase_add_loop_test(own, nor_does_it_return_with_a_restart, 0, 4);
    tcase_add_test(own, expired_locks_can_be_taken);
    tcase_add_loop_test(own, a_wrong_clock_is_named_and_changes_no_ttl, 0, 2);
    tcase_add_loop_test(own, who_was_suspended_knows_it, 0, 2);
    tcase_add_test(own, a_crash_moves_no_time_ahead);
    return run_tests(suite);
}
