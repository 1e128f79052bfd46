/* Commands that wait, as connections of one node see them; the test says when there is something
 * new. Between nodes: replication/requests/common/awaited, redis-tests/types/check_waiting. */
#include "server/commands/keys/blocking.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pause.h"
#include "server/config/config.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

static struct fake *fake;
static int pusher;
static int64_t now_ms = 1800000000000;

/* Replaces the C library's clock, for libevent too. Waiting clients ask again after pauses from 20
 * ms on, so with a real clock a busy machine would change what the tests count. */
int clock_gettime(clockid_t clock_id, struct timespec *tp) {
    (void)clock_id;
    *tp = (struct timespec){.tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000};
    return 0;
}

static void pass_ms(int ms) {
    now_ms += ms;
    fake_settle(fake);
}

static void setup(void) {
    fake = fake_new(1);
    pusher = fake_connect(fake);
}

/* Database 0 is a whole one. */
static void setup_whole(void) {
    setup();
    fake->server.config->partitioner = PARTITIONER_DATABASE;
}

static void teardown(void) {
    wait_lines_check(&fake->server.clients->waits);
    close(pusher);
    fake_free(fake);
}

/* Another connection sends a command, and nothing comes back. */
static int begin(const char *words) {
    int fd = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, fd, words), "");
    return fd;
}

static void expect(int fd, const char *reply) {
    fake_settle(fake);
    ck_assert_str_eq(fake_received(fd, NULL), reply);
}

static void push(const char *words) {
    ck_assert_int_eq(fake_ask(fake, pusher, words)[0], ':');
}

/* The node says that the key has elements; returns how many requests came of it. */
static uint64_t fill(const char *key) {
    uint64_t before = fake->submitted;
    blocking_on_filled(fake->server.clients, (struct resp_slice){(const uint8_t *)key, strlen(key)},
                       FAKE_HOME);
    fake_settle(fake);
    return fake->submitted - before;
}

static void gone(int fd) {
    close(fd);
    fake_settle(fake);
}

START_TEST(each_gets_what_comes) {
    static const struct {
        const char *wait, *push, *key, *reply;
    } rows[] = {
        {"BLPOP a 0", "RPUSH a 1 2", "a", "*2\r\n$1\r\na\r\n$1\r\n1\r\n"},
        {"BRPOP a b 0", "RPUSH b 1 2", "b", "*2\r\n$1\r\nb\r\n$1\r\n2\r\n"},
        {"BLMPOP 0 2 a b RIGHT COUNT 2", "RPUSH b 1 2 3", "b",
         "*2\r\n$1\r\nb\r\n*2\r\n$1\r\n3\r\n$1\r\n2\r\n"},
        {"BLMOVE {a}1 {a}2 RIGHT LEFT 0", "RPUSH {a}1 1 2", "{a}1", "$1\r\n2\r\n"},
        {"BRPOPLPUSH {a}1 {a}1 0", "RPUSH {a}1 1 2", "{a}1", "$1\r\n2\r\n"},
        {"BZPOPMIN a b 0", "ZADD b 1 x 2 y", "b", "*3\r\n$1\r\nb\r\n$1\r\nx\r\n$1\r\n1\r\n"},
        {"BZPOPMAX a 0", "ZADD a 1 x 2 y", "a", "*3\r\n$1\r\na\r\n$1\r\ny\r\n$1\r\n2\r\n"},
        {"BZMPOP 0 1 a MAX", "ZADD a 1 x 2 y", "a",
         "*2\r\n$1\r\na\r\n*1\r\n*2\r\n$1\r\ny\r\n$1\r\n2\r\n"},
    };
    int fd = begin(rows[_i].wait);
    push(rows[_i].push);
    expect(fd, "");
    ck_assert_uint_ge(fill(rows[_i].key), 1);
    expect(fd, rows[_i].reply);
    ck_assert_uint_eq(fake->server.clients->waits.waiter_count, 0);
    gone(fd);
}
END_TEST

/* One message from the home replica serves a reader and, one after the other, both consumers. */
START_TEST(readers_of_a_stream_are_woken) {
    ck_assert_str_eq(fake_ask(fake, pusher, "XGROUP CREATE s g 0 MKSTREAM"), "+OK\r\n");
    int fds[] = {begin("XREADGROUP GROUP g a COUNT 1 BLOCK 0 STREAMS s >"),
                 begin("XREADGROUP GROUP g b COUNT 1 BLOCK 0 STREAMS s >"),
                 begin("XREAD BLOCK 0 STREAMS s $")};
    ck_assert_str_eq(fake_ask(fake, pusher, "XADD s 1 f v"), "$3\r\n1-0\r\n");
    ck_assert_str_eq(fake_ask(fake, pusher, "XADD s 2 f v"), "$3\r\n2-0\r\n");
    fill("s");
    ck_assert_uint_eq(fake->passes, 0); /* the home has told all nodes */
    for (size_t i = 0; i < 3; i++) {
        fake_settle(fake);
        ck_assert_ptr_nonnull(strstr(fake_received(fds[i], NULL), "-0\r\n*2\r\n$1\r\nf"));
        gone(fds[i]);
    }
    ck_assert_uint_eq(fake->server.clients->readers.waiter_count, 0);
}
END_TEST

START_TEST(a_reader_outwaits_another_type) {
    const int fd = begin("XREAD BLOCK 0 STREAMS s $");
    ck_assert_str_eq(fake_ask(fake, pusher, "SET s x"), "+OK\r\n");
    fill("s");
    expect(fd, "");
    ck_assert_str_eq(fake_ask(fake, pusher, "DEL s"), ":1\r\n");
    ck_assert_str_eq(fake_ask(fake, pusher, "XADD s 1 f v"), "$3\r\n1-0\r\n");
    fill("s");
    fake_settle(fake);
    ck_assert_ptr_nonnull(strstr(fake_received(fd, NULL), "1-0"));
    gone(fd);
}
END_TEST

/* Sends `head`, and each of the two words 6,000 times. */
static const char *ask_repeating(const char *head, const char *first, const char *second) {
    struct buf words = {0};
    enum rd_err err = buf_printf(&words, "%s", head);
    for (int i = 0; i < 12000 && err == RD_OK; i++) {
        err = buf_printf(&words, " %s", i < 6000 ? first : second);
    }
    ck_assert(err == RD_OK && buf_append(&words, "", 1) == RD_OK);
    const char *reply = fake_ask(fake, pusher, (const char *)buf_data(&words));
    buf_free(&words);
    return reply;
}

/* The whole reply of the XREAD would have 3 GB. */
START_TEST(repeated_names_take_bounded_memory) {
    struct rusage usage;
    fake_ask(fake, pusher, "EVAL redis.call('xadd','s',1,'f',('v'):rep(500000)) 1 s");
    ck_assert_int_eq(strncmp(ask_repeating("XREAD STREAMS", "s", "0"), "-TOOLARGE ", 10), 0);
    ck_assert_int_eq(getrusage(RUSAGE_SELF, &usage), 0);
    ck_assert_int_lt(usage.ru_maxrss, 2000000); /* KB */
    ck_assert_int_eq(strncmp(ask_repeating("COMMAND DOCS", "get", "set"), "-TOOLARGE ", 10), 0);
    ck_assert_int_eq(strncmp(ask_repeating("COMMAND INFO", "get", "set"), "-TOOLARGE ", 10), 0);
}
END_TEST

/* In microseconds this timeout is a multiple of 2^64. */
START_TEST(a_huge_timeout_of_a_reader_does_not_wrap) {
    int fd = begin("XREAD BLOCK 2305843009213693952 STREAMS s $");
    fill("s");
    expect(fd, "");
    ck_assert_uint_eq(fake->server.clients->readers.waiter_count, 1);
    gone(fd);
}
END_TEST

START_TEST(what_comes_behind_waits_too) {
    int fd = begin("BLPOP a 0");
    fake_send_words(fd, "PING");
    expect(fd, "");
    push("RPUSH a 1");
    fill("a");
    expect(fd, "*2\r\n$1\r\na\r\n$1\r\n1\r\n+PONG\r\n");
    gone(fd);
}
END_TEST

START_TEST(new_elements_wake_one_each) {
    int fds[50];
    for (int i = 0; i < 50; i++) {
        uint64_t before = fake->submitted;
        fds[i] = begin("BLPOP a 0");
        ck_assert_uint_eq(fake->submitted - before, i == 0); /* the first asks for all */
    }
    for (int i = 0; i < 50; i++) {
        char reply[64];
        snprintf(reply, sizeof reply, "*2\r\n$1\r\na\r\n$2\r\n%d\r\n", i + 10);
        char words[32];
        snprintf(words, sizeof words, "RPUSH a %d", i + 10);
        push(words);
        ck_assert_uint_eq(fill("a"), 1);
        expect(fds[i], reply); /* first come, first served */
        gone(fds[i]);
    }
    ck_assert_uint_eq(fill("a"), 0);
    ck_assert_uint_eq(fake->passes, 1);
}
END_TEST

/* The word of the next element comes before the answer to the first. */
START_TEST(who_is_taking_counts_as_the_youngest) {
    const int first = begin("BLPOP a 0"), second = begin("BLPOP a 0");
    pass_ms(1); /* so that they have an age */
    push("RPUSH a 1 2");
    fake->hold = true;
    fill("a");
    fill("a");
    ck_assert_uint_eq(fake->request_count, 2);
    ck_assert_uint_gt(fake->requests[0].request.behind_us, 0);
    ck_assert_uint_eq(fake->requests[1].request.behind_us, 1); /* noted, but without its age */
    fake->hold = false;
    expect(second, "*2\r\n$1\r\na\r\n$1\r\n2\r\n");
    gone(first);
    gone(second);
}
END_TEST

/* A move tells the home which of its keys is waited for, and who stands behind it. */
START_TEST(a_move_names_its_source) {
    const char *words = _i == 0 ? "BLMOVE {s}b {s}c LEFT RIGHT 0" : "BRPOPLPUSH {s}b {s}a 0";
    const int first = begin(words), second = begin(words);
    ck_assert_uint_eq(fake->submitted, 1);
    push("RPUSH {s}b 1");
    fake->hold = true;
    fill("{s}b");
    ck_assert_uint_eq(fake->requests[0].request.awaited_at, 1 + _i);
    ck_assert_uint_gt(fake->requests[0].request.behind_us, 0);
    fake->hold = false;
    expect(first, "$1\r\n1\r\n");
    gone(first);
    gone(second);
}
END_TEST

/* There is something for one that is just asking for another key. */
START_TEST(who_is_busy_looks_later) {
    int fd = begin("BLPOP a b 0");
    push("RPUSH b 1");
    fake->hold = true;
    ck_assert_uint_eq(fill("a"), 1);
    ck_assert_uint_eq(fill("b"), 0);
    fake->hold = false;
    expect(fd, "*2\r\n$1\r\nb\r\n$1\r\n1\r\n");
    gone(fd);
}
END_TEST

/* The one that would have looked takes something else: the next one does, or the node hears of it.
 * */
START_TEST(who_leaves_hands_on) {
    int first = begin("BLPOP a b 0"), second = _i == 0 ? begin("BLPOP c b 0") : -1;
    push("RPUSH a 1");
    push("RPUSH b 2");
    fake->hold = true;
    fill("a");
    fill("c");
    fill("b"); /* both are busy */
    fake->hold = false;
    expect(first, "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    if (second >= 0) {
        expect(second, "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
        gone(second);
    } else {
        ck_assert_uint_eq(fake->passes, 2);
    }
    gone(first);
}
END_TEST

/* Only the later key is heard of. Its element is left to the other client. */
START_TEST(earlier_keys_come_first) {
    int first = begin("BLPOP a b 0"), second = begin("BLPOP b 0");
    push("RPUSH a 1");
    push("RPUSH b 2");
    fill("b");
    expect(first, "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    expect(second, "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
    gone(first);
    gone(second);
}
END_TEST

/* Another client waits for the earlier key, and has not been woken yet. */
START_TEST(a_newcomer_skips_no_earlier_key) {
    int waiting = begin("BLPOP a 0"), fd = fake_connect(fake);
    push("RPUSH a 1 2");
    push("RPUSH b 3");
    ck_assert_str_eq(fake_ask(fake, fd, "BLPOP a b 0"), "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    gone(fd);
    gone(waiting);
}
END_TEST

/* The element goes to the one behind it, or to another node. */
START_TEST(who_fails_hands_on) {
    fake_ask(fake, pusher, "SET s x");
    int failing = begin("BLMOVE {s}a s LEFT LEFT 0"), next = _i == 0 ? begin("BLPOP {s}a 0") : -1;
    push("RPUSH {s}a 1");
    fill("{s}a");
    ck_assert_int_eq(strncmp(fake_received(failing, NULL), "-WRONGTYPE ", 11), 0);
    ck_assert_uint_eq(fake->passes, next < 0);
    if (next >= 0) {
        ck_assert_str_eq(fake_received(next, NULL), "*2\r\n$4\r\n{s}a\r\n$1\r\n1\r\n");
        gone(next);
    }
    gone(failing);
}
END_TEST

START_TEST(what_is_too_large_is_not_waited_out) {
    int fd = begin("BLMOVE {s}a {s}b LEFT LEFT 0");
    push("RPUSH {s}a 1");
    fake->fail_with = RD_ETOOLARGE;
    fill("{s}a");
    ck_assert_int_eq(strncmp(fake_received(fd, NULL), "-TOOLARGE ", 10), 0);
    ck_assert_uint_eq(fake->passes, 1);
    gone(fd);
}
END_TEST

START_TEST(a_consumer_does_not_wait_that_out_either) {
    ck_assert_str_eq(fake_ask(fake, pusher, "XGROUP CREATE s g 0 MKSTREAM"), "+OK\r\n");
    int fd = begin("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    ck_assert_str_eq(fake_ask(fake, pusher, "XADD s 1 f v"), "$3\r\n1-0\r\n");
    fake->fail_with = RD_ETOOLARGE;
    fill("s");
    ck_assert_int_eq(strncmp(fake_received(fd, NULL), "-TOOLARGE ", 10), 0);
    ck_assert_uint_eq(fake->server.clients->readers.waiter_count, 0);
    gone(fd);
}
END_TEST

#define LIST "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n"
#define ZSET "*4\r\n$1\r\nx\r\n$3\r\n1.5\r\n$1\r\ny\r\n$1\r\n2\r\n"

START_TEST(nothing_is_lost_when_the_client_has_gone) {
    static const struct {
        const char *wait, *push, *key, *look, *there;
    } rows[] = {
        {"BLPOP a 0", "RPUSH a 1 2 3", "a", "LRANGE a 0 -1", LIST},
        {"BRPOP a 0", "RPUSH a 1 2 3", "a", "LRANGE a 0 -1", LIST},
        {"BLMPOP 0 1 a LEFT COUNT 2", "RPUSH a 1 2 3", "a", "LRANGE a 0 -1", LIST},
        {"BLMPOP 0 1 a RIGHT COUNT 5", "RPUSH a 1 2 3", "a", "LRANGE a 0 -1", LIST},
        {"BZPOPMIN a 0", "ZADD a 1.5 x 2 y", "a", "ZRANGE a 0 -1 WITHSCORES", ZSET},
        {"BZMPOP 0 1 a MAX COUNT 9", "ZADD a 1.5 x 2 y", "a", "ZRANGE a 0 -1 WITHSCORES", ZSET},
    };
    int fd = fake_connect(fake);
    if (_i % 2 == 1) {
        ck_assert_int_eq(fake_ask(fake, fd, "HELLO 3")[0], '%');
    }
    ck_assert_str_eq(fake_ask(fake, fd, rows[_i / 2].wait), "");
    push(rows[_i / 2].push);
    fake->hold = true;
    ck_assert_uint_eq(fill(rows[_i / 2].key), 1);
    gone(fd);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_str_eq(fake_ask(fake, pusher, rows[_i / 2].look), rows[_i / 2].there);
    ck_assert_uint_eq(fake->server.clients->waits.waiter_count, 0);
}
END_TEST

/* What happens to the key between the pop and the push that undoes it decides on its expiry. */
START_TEST(an_element_goes_back_with_its_expiry) {
    static const struct {
        const char *wait, *push, *between;
        int elapsed_ms;
        const char *ttl;
    } rows[] = {
        {"BLPOP a 0", "RPUSH a 1", "EXISTS a", 0, ":5000\r\n"},
        {"BZMPOP 0 1 a MAX COUNT 9", "ZADD a 1 x 2 y", "EXISTS a", 0, ":5000\r\n"},
        {"BRPOP a 0", "RPUSH a 1 2", "LREM a 0 1", 1000, ":4000\r\n"},
        {"BLPOP a 0", "RPUSH a 1", "EXISTS a", 6000, ":-2\r\n"},
        {"BLPOP a 0", "RPUSH a 1", "RPUSH a new", 6000, ":-1\r\n"},
    };
    const int fd = begin(rows[_i].wait);
    push(rows[_i].push);
    push("PEXPIRE a 5000");
    fake->hold = true;
    ck_assert_uint_eq(fill("a"), 1);
    gone(fd);
    ck_assert_str_eq(fake_ask(fake, pusher, rows[_i].between), "");
    fake_answer(fake, 0); /* the pop */
    now_ms += rows[_i].elapsed_ms;
    fake->hold = false;
    fake_settle(fake);
    ck_assert_int_eq(fake_received(pusher, NULL)[0], ':');
    ck_assert_str_eq(fake_ask(fake, pusher, "PTTL a"), rows[_i].ttl);
}
END_TEST

START_TEST(a_client_does_not_see_the_expiry) {
    push("RPUSH a 1");
    push("PEXPIRE a 5000");
    ck_assert_str_eq(fake_ask(fake, pusher, "BLPOP a 0"), "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
}
END_TEST

/* The end of the input lies behind a command that the node has not read yet. */
START_TEST(unread_commands_do_not_hide_that_the_client_has_gone) {
    const int fd = begin("BLPOP a 0");
    push("RPUSH a 1 2 3");
    fake->hold = true;
    fill("a");
    fake_send_words(fd, "PING");
    close(fd);
    fake->hold = false;
    fake_answer(fake, 0);
    fake_settle(fake);
    ck_assert_str_eq(fake_ask(fake, pusher, "LRANGE a 0 -1"), LIST);
}
END_TEST

START_TEST(an_element_outwaits_a_long_outage) {
    const int fd = begin("BLPOP a 0");
    push("RPUSH a 1 2 3");
    fake->hold = true;
    fill("a");
    gone(fd);
    fake->hold = false;
    fake->fail_with = RD_ENOQUORUM;
    fake->fail_after = 1;
    for (int seconds = 0; seconds < 600; seconds++) {
        pass_ms(1000);
    }
    ck_assert_uint_eq(clients_busy(fake->server.clients), 1); /* a clean stop waits for it */
    fake->fail_with = RD_OK;
    pass_ms(1000);
    ck_assert_uint_eq(clients_busy(fake->server.clients), 0);
    ck_assert_str_eq(fake_ask(fake, pusher, "LRANGE a 0 -1"), LIST);
}
END_TEST

START_TEST(who_goes_is_not_waited_for) {
    int first = begin("BLPOP a 0"), second = begin("BLPOP a 0");
    gone(first);
    push("RPUSH a 1");
    ck_assert_uint_eq(fill("a"), 1);
    expect(second, "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    gone(second);
}
END_TEST

START_TEST(waiting_ends) {
    int fd = fake_connect(fake);
    char words[64];
    fake_send_words(fd, "BLPOP a b 0.01");
    expect(fd, "");
    pass_ms(9);
    expect(fd, "");
    pass_ms(1);
    ck_assert_str_eq(fake_received(fd, NULL), "*-1\r\n");
    for (int i = 0; i < 2; i++) {
        long id = strtol(fake_ask(fake, fd, "CLIENT ID") + 1, NULL, 10);
        snprintf(words, sizeof words, "CLIENT UNBLOCK %ld%s", id, i == 0 ? "" : " ERROR");
        ck_assert_str_eq(fake_ask(fake, pusher, words), ":0\r\n");
        ck_assert_str_eq(fake_ask(fake, fd, "BZPOPMIN a 0"), "");
        ck_assert_ptr_nonnull(strstr(fake_ask(fake, pusher, "CLIENT LIST"), " flags=b "));
        ck_assert_str_eq(fake_ask(fake, pusher, words), ":1\r\n");
        expect(fd, i == 0 ? "*-1\r\n" : "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
    }
    ck_assert_str_eq(fake_ask(fake, fd, "BLPOP a 0"), "");
    clients_stop(fake->server.clients);
    expect(fd, "");
    ck_assert(fake_is_closed(fd));
    close(fd);
}
END_TEST

/* The first key's answer comes after the timeout. */
START_TEST(a_short_timeout_skips_no_key) {
    static const char *const replies[] = {"*-1\r\n", "*2\r\n$1\r\nb\r\n$1\r\n1\r\n"};
    push(_i == 0 ? "RPUSH c 1" : "RPUSH b 1");
    fake->hold = true;
    int fd = begin("BLPOP a b 0.001");
    pass_ms(20);
    fake->hold = false;
    expect(fd, replies[_i]);
    ck_assert_uint_eq(fake->server.clients->blocked, 0);
    gone(fd);
}
END_TEST

/* It has to be said: the element may be gone. What will pass has not: it looks again. */
START_TEST(only_unknown_outcomes_are_told) {
    int fd = begin("BLPOP a 0");
    push("RPUSH a 1");
    fake->fail_with = RD_ENOQUORUM;
    fill("a");
    expect(fd, "");
    fake->fail_with = RD_EUNKNOWN;
    fill("a");
    fake->fail_with = RD_OK;
    fake_settle(fake);
    ck_assert_int_eq(strncmp(fake_received(fd, NULL), "-UNKNOWN ", 9), 0);
    fake->fail_with = RD_ENOQUORUM;
    ck_assert_int_eq(strncmp(fake_ask(fake, fd, "BLPOP b 0"), "-NOQUORUM ", 10), 0);
    fake->fail_with = RD_OK;
    gone(fd);
}
END_TEST

START_TEST(types_matter_when_it_begins) {
    int fd = fake_connect(fake);
    fake_ask(fake, pusher, "SET s x");
    ck_assert_int_eq(strncmp(fake_ask(fake, fd, "BLPOP a s 0"), "-WRONGTYPE ", 11), 0);
    ck_assert_str_eq(fake_ask(fake, fd, "BLPOP a 0"), "");
    push("ZADD a 1 x");
    fill("a");
    expect(fd, "");
    fake_ask(fake, pusher, "DEL a");
    push("RPUSH a 1");
    fill("a");
    expect(fd, "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "BLMOVE {s}a s LEFT LEFT 0"), "");
    push("RPUSH {s}a 1");
    fill("{s}a"); /* now it matters what the destination is */
    fake_settle(fake);
    ck_assert_int_eq(strncmp(fake_received(fd, NULL), "-WRONGTYPE ", 11), 0);
    ck_assert_str_eq(fake_ask(fake, pusher, "LLEN {s}a"), ":1\r\n");
    gone(fd);
}
END_TEST

START_TEST(nobody_waits_in_a_transaction) {
    int fd = fake_connect(fake);
    fake_ask(fake, fd, "MULTI");
    fake_ask(fake, fd, "BLPOP a 0");
    fake_ask(fake, fd, "BLMOVE a a LEFT LEFT 0");
    fake_ask(fake, fd, "RPUSH a 1 2");
    fake_ask(fake, fd, "BRPOP a 0");
    fake_ask(fake, fd, "BLPOP a x");
    ck_assert_str_eq(fake_ask(fake, fd, "EXEC"),
                     "*5\r\n*-1\r\n$-1\r\n:2\r\n*2\r\n$1\r\na\r\n$1\r\n2\r\n"
                     "-ERR timeout is not a float or out of range\r\n");
    gone(fd);
}
END_TEST

START_TEST(wrong_arguments_have_redis_s_errors) {
    static const char *const rows[][2] = {
        {"BLPOP a x", "-ERR timeout is not a float or out of range"},
        {"BLPOP a nan", "-ERR timeout is not a float or out of range"},
        {"BLPOP a -1", "-ERR timeout is negative"},
        {"BLPOP a inf", "-ERR timeout is out of range"},
        {"BLPOP a 1e16", "-ERR timeout is out of range"},
        {"BLPOP a", "-ERR wrong number of arguments for 'blpop' command"},
        {"BLMOVE a a LEFT UP 0", "-ERR syntax error"},
        {"BLMOVE a a LEFT UP x", "-ERR syntax error"},
        {"BLMOVE a b LEFT LEFT 0", "-CROSSSLOT "},
        {"BLMPOP 0 0 a LEFT", "-ERR numkeys should be greater than 0"},
        {"BLMPOP x 1 a LEFT", "-ERR timeout is not a float or out of range"},
        {"BLMPOP 0 1 a LEFT COUNT 0", "-ERR count should be greater than 0"},
        {"BZMPOP 0 2 a MIN", "-ERR syntax error"},
        {"CLIENT UNBLOCK x", "-ERR value is not an integer or out of range"},
        {"CLIENT PAUSE x", "-ERR timeout is not an integer or out of range"},
        {"CLIENT PAUSE -1", "-ERR timeout is negative"},
        {"CLIENT PAUSE 10 READ", "-ERR CLIENT PAUSE mode must be WRITE or ALL"},
        {"CLIENT UNBLOCK 1 NOW", "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"},
    };
    const char *reply = fake_ask(fake, pusher, rows[_i][0]);
    ck_assert_msg(strncmp(reply, rows[_i][1], strlen(rows[_i][1])) == 0, "%s: %s", rows[_i][0],
                  reply);
}
END_TEST

START_TEST(one_can_wait_for_thousands) {
    struct buf words = {0};
    int fd = fake_connect(fake);
    ck_assert_int_eq(buf_printf(&words, "*%d\r\n$5\r\nBLPOP\r\n", 8002), RD_OK);
    for (int i = 0; i < 8000; i++) {
        ck_assert_int_eq(buf_printf(&words, "$5\r\n%05d\r\n", i / 2 * 2), RD_OK); /* each twice */
    }
    ck_assert_int_eq(buf_printf(&words, "$1\r\n0\r\n"), RD_OK);
    fake_send(fd, buf_data(&words), buf_len(&words));
    expect(fd, "");
    ck_assert_uint_eq(fake->server.clients->waits.line_count, 4000);
    push("RPUSH 07776 1");
    ck_assert_uint_eq(fill("07776"), BLOCKING_RANKED_KEYS + 1);
    expect(fd, "*2\r\n$5\r\n07776\r\n$1\r\n1\r\n");
    ck_assert_uint_eq(fake->server.clients->waits.line_count, 0);
    buf_free(&words);
    gone(fd);
}
END_TEST

/* Whoever waits has its keys in lanes (lanes.h). Those of other connections are other lanes, also
 * where names are short and alike. */
START_TEST(nobody_else_is_held_up) {
    int fd = begin("BLPOP kea kec kee keg kei kek kem keo keq kes keu kew key 0");
    for (int i = 0; i < 8; i++) {
        int other = fake_connect(fake);
        for (int key = 'b'; key <= 'z'; key += 2) {
            char words[16];
            snprintf(words, sizeof words, "SET ke%c x", key);
            ck_assert_str_eq(fake_ask(fake, other, words), "+OK\r\n");
        }
        gone(other);
    }
    gone(fd);
}
END_TEST

/* Nobody says that there is something: it looks, at one key after the other. */
START_TEST(each_key_is_looked_at) {
    struct buf words = {0};
    ck_assert_int_eq(buf_printf(&words, "BLPOP"), RD_OK);
    for (int i = 0; i < 300; i++) {
        ck_assert_int_eq(buf_printf(&words, " %d", i), RD_OK);
    }
    ck_assert_int_eq(buf_append(&words, " 0", 3), RD_OK);
    int fd = begin((const char *)buf_data(&words));
    uint64_t before = fake->submitted;
    while (fake->submitted < before + 300) {
        pass_ms(1);
    }
    fake_send_words(pusher, "RPUSH 299 x");
    while (fake->server.clients->blocked > 0) {
        pass_ms(1);
    }
    expect(fd, "*2\r\n$3\r\n299\r\n$1\r\nx\r\n");
    buf_free(&words);
    gone(fd);
}
END_TEST

/* ---- several keys of a whole database ------------------------------ */

#define POPPED(key, element) "*2\r\n$1\r\n" key "\r\n$1\r\n" element "\r\n"

START_TEST(one_request_asks_all_keys) {
    static const char *const rows[][3] = {
        {"BRPOP a b c d 0", "RPUSH c 1", POPPED("c", "1")},
        {"BLPOP d c c a 0", "RPUSH c 1", POPPED("c", "1")},
        {"BLMPOP 0 3 a b c LEFT", "RPUSH c 1", "*2\r\n$1\r\nc\r\n*1\r\n$1\r\n1\r\n"},
        {"BZPOPMIN a b c 0", "ZADD c 1 x", "*3\r\n$1\r\nc\r\n$1\r\nx\r\n$1\r\n1\r\n"},
        {"BZMPOP 0 3 a b c MAX", "ZADD c 1 x",
         "*2\r\n$1\r\nc\r\n*1\r\n*2\r\n$1\r\nx\r\n$1\r\n1\r\n"},
    };
    const int fd = begin(rows[_i][0]);
    ck_assert_uint_eq(fake->submitted, 1);
    push(rows[_i][1]);
    ck_assert_uint_eq(fill("c"), 1);
    expect(fd, rows[_i][2]);
    push(rows[_i][1]);
    const uint64_t before = fake->submitted;
    ck_assert_str_eq(fake_ask(fake, fd, rows[_i][0]), rows[_i][2]);
    ck_assert_uint_eq(fake->submitted - before, 1);
    gone(fd);
}
END_TEST

/* A new connection sends BRPOP for the keys 0 to 299. `*requests`: how many came of it. */
static int pop_of_hundreds(uint64_t *requests) {
    const uint64_t before = fake->submitted;
    const int fd = fake_connect(fake);
    struct buf words = {0};
    enum rd_err err = buf_printf(&words, "BRPOP");
    for (int i = 0; i < 300 && err == RD_OK; i++) {
        err = buf_printf(&words, " %d", i);
    }
    ck_assert(err == RD_OK && buf_append(&words, " 0", 3) == RD_OK);
    fake_send_words(fd, (const char *)buf_data(&words));
    fake_settle(fake);
    buf_free(&words);
    *requests = fake->submitted - before;
    return fd;
}

/* Each key has an element, and they are taken in their order. */
START_TEST(hundreds_of_keys_take_three_requests) {
    char text[64];
    for (int i = 0; i < 300; i++) {
        snprintf(text, sizeof text, "RPUSH %d x", i);
        push(text);
    }
    for (int i = 0; i < 300; i++) {
        uint64_t requests;
        const int fd = pop_of_hundreds(&requests);
        snprintf(text, sizeof text, "\r\n%d\r\n$1\r\nx\r\n", i);
        ck_assert_ptr_nonnull(strstr(fake_received(fd, NULL), text));
        ck_assert_uint_eq(requests, i < BLOCKING_RANKED_KEYS ? 1 : i < BLOCKING_MOST_KEYS ? 2 : 3);
        gone(fd);
    }
}
END_TEST

START_TEST(waiting_for_hundreds_is_cheap) {
    uint64_t requests;
    const int first = pop_of_hundreds(&requests);
    ck_assert_uint_eq(requests, 3);
    const int second = pop_of_hundreds(&requests);
    ck_assert_uint_eq(requests, 0);
    push("RPUSH 299 x");
    ck_assert_uint_eq(fill("299"), 1);
    expect(first, "*2\r\n$3\r\n299\r\n$1\r\nx\r\n");

    const uint64_t before = fake->submitted;
    for (int tick = 0; tick < 10; tick++) {
        pass_ms(100);
    }
    ck_assert_uint_eq(fake->submitted - before, 2); /* looks */
    push("RPUSH 280 y");                            /* of which nobody tells */
    pass_ms(1000);
    expect(second, "*2\r\n$3\r\n280\r\n$1\r\ny\r\n");
    gone(first);
    gone(second);
}
END_TEST

/* Other nodes' clients have taken the elements. */
START_TEST(many_wake_ups_share_a_request) {
    uint64_t requests;
    const int fd = pop_of_hundreds(&requests);
    const uint64_t before = fake->submitted;
    fake->hold = true;
    for (int i = 0; i < 200; i++) {
        char key[16];
        snprintf(key, sizeof key, "%d", i);
        fill(key);
    }
    fake->hold = false;
    expect(fd, "");
    ck_assert_uint_eq(fake->submitted - before, 2);
    gone(fd);
    ck_assert_uint_eq(fake->passes, 0);
}
END_TEST

/* It is woken for b and c, and gets the element of a. That also holds before it has ever waited. */
START_TEST(unused_wake_ups_are_handed_on) {
    fake->hold = _i == 0;
    const int fd = begin("BLPOP a b c 0");
    fake->hold = true;
    fill("b");
    fill("b");
    fill("c");
    fake_answer(fake, 0); /* nothing yet; it asks again */
    fake_send_words(pusher, "RPUSH a 1");
    fake_settle(fake);
    ck_assert_uint_eq(fake->request_count, 2);
    fake_answer(fake, 1);
    fake->hold = false;
    expect(fd, POPPED("a", "1"));
    ck_assert_uint_eq(fake->passes, 2);
    gone(fd);
}
END_TEST

START_TEST(a_key_of_another_type_hides_none) {
    const int fd = begin("BLPOP a b 0");
    ck_assert_str_eq(fake_ask(fake, pusher, "SET a x"), "+OK\r\n");
    push("RPUSH b 1");
    fill("b");
    expect(fd, POPPED("b", "1"));
    gone(fd);
}
END_TEST

START_TEST(an_element_goes_back_to_its_own_key) {
    const int fd = begin("BLPOP a b 0");
    push("RPUSH a 1 2 3");
    fake->hold = true;
    fill("b");
    gone(fd);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_str_eq(fake_ask(fake, pusher, "LRANGE a 0 -1"), LIST);
    ck_assert_str_eq(fake_ask(fake, pusher, "LLEN b"), ":0\r\n");
}
END_TEST

START_TEST(keys_beyond_a_transaction_are_asked_one_by_one) {
    uint64_t requests;
    fake->server.config->max_object_bytes = 500;
    const int fd = pop_of_hundreds(&requests);
    ck_assert_uint_eq(requests, 300);
    expect(fd, "");
    gone(fd);
}
END_TEST

/* ---- CLIENT PAUSE ------------------------------ */

START_TEST(a_pause_holds_up_commands) {
    int fd = fake_connect(fake);
    fake_ask(fake, fd, "SET a 1");
    ck_assert_str_eq(
        fake_ask(fake, pusher, _i == 0 ? "CLIENT PAUSE 60000 WRITE" : "CLIENT PAUSE 60000"),
        "+OK\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), _i == 0 ? "$1\r\n1\r\n" : "");
    ck_assert_str_eq(fake_ask(fake, fd, "SET a 2"), "");
    ck_assert_str_eq(fake_ask(fake, fd, "SET b 3"), "");
    fake_ask(fake, fd, "GET a"); /* behind the first SET */
    ck_assert_str_eq(fake_ask(fake, pusher, "CLIENT PAUSE 1"),
                     "+OK\r\n"); /* the longer one counts */
    pass_ms(5);
    expect(fd, "");
    ck_assert_str_eq(fake_ask(fake, pusher, "CLIENT UNPAUSE"), "+OK\r\n");
    expect(fd, _i == 0 ? "+OK\r\n+OK\r\n$1\r\n2\r\n" : "$1\r\n1\r\n+OK\r\n+OK\r\n$1\r\n2\r\n");
    gone(fd);
}
END_TEST

START_TEST(a_pause_ends) {
    int fd = fake_connect(fake), leaves = fake_connect(fake);
    fake_ask(fake, fd, "SET a 1");
    ck_assert_str_eq(fake_ask(fake, pusher, "CLIENT PAUSE 20 ALL"), "+OK\r\n");
    ck_assert_str_eq(fake_ask(fake, leaves, "SET a 2"), "");
    gone(leaves); /* so its command does not run */
    pass_ms(20);
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "$1\r\n1\r\n");
    ck_assert_str_eq(fake_ask(fake, pusher, "CLIENT PAUSE 60000 ALL"), "+OK\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    clients_stop(fake->server.clients); /* who stops does not wait for it */
    expect(fd, "$1\r\n1\r\n");
    gone(fd);
}
END_TEST

START_TEST(nothing_is_taken_for_a_client_that_has_gone_during_a_pause) {
    push("RPUSH a 1 2 3");
    ck_assert_str_eq(fake_ask(fake, pusher, "CLIENT PAUSE 20 WRITE"), "+OK\r\n");
    gone(begin(_i == 0 ? "BLPOP a 0" : "BLMOVE a {a}b LEFT LEFT 0"));
    pass_ms(20);
    ck_assert_str_eq(fake_ask(fake, pusher, "LRANGE a 0 -1"), LIST);
}
END_TEST

/* ---- random schedules ------------------------------ */

#define WORKERS 4
#define MOST_JOBS 400

struct schedule {
    struct prng prng;
    int workers[WORKERS]; /* connections; -1: none */
    bool is_waiting[WORKERS];
    unsigned jobs, copies[MOST_JOBS];
};

static void count_jobs(struct schedule *schedule, const char *text) {
    for (const char *at = text; (at = strstr(at, "job")) != NULL; at++) {
        schedule->copies[strtoul(at + strlen("job"), NULL, 10)]++;
    }
}

/* A job that has reached a worker's socket is delivered. */
static void read_replies(struct schedule *schedule, size_t i) {
    const char *text = fake_received(schedule->workers[i], NULL);
    count_jobs(schedule, text);
    schedule->is_waiting[i] &= text[0] == '\0';
}

static void move_worker(struct schedule *schedule, size_t i) {
    static const char *const waits[] = {"BLPOP a b 0", "BRPOP b 0.5", "BZPOPMIN z 0",
                                        "BLMPOP 0 2 b a RIGHT COUNT 2", "BZMPOP 0.5 1 z MAX"};
    int *fd = &schedule->workers[i];
    *fd = *fd < 0 ? fake_connect(fake) : *fd;
    read_replies(schedule, i);
    if (!schedule->is_waiting[i]) {
        fake_send_words(*fd, waits[prng_below(&schedule->prng, 5)]);
        schedule->is_waiting[i] = true;
    } else if (prng_chance(&schedule->prng, 1, 2)) {
        if (prng_chance(&schedule->prng, 1, 2)) {
            fake_send_words(*fd, "PING");
        }
        close(*fd);
        *fd = -1;
        schedule->is_waiting[i] = false;
    }
}

static void add_job(struct schedule *schedule) {
    static const char *const keys[] = {"a", "b", "z"};
    const char *key = keys[prng_below(&schedule->prng, 3)];
    char words[32];
    snprintf(words, sizeof words, key[0] == 'z' ? "ZADD %s 1 job%u" : "RPUSH %s job%u", key,
             schedule->jobs++);
    const enum rd_err failure = fake->fail_with;
    fake->fail_with = RD_OK;
    fake_send_words(pusher, words);
    while (fake_received(pusher, NULL)[0] == '\0') {
        now_ms += 10; /* a pause ends */
        fake_turn(fake, 1);
    }
    fake->fail_with = failure;
    blocking_on_filled(fake->server.clients, resp_slice_text(key), FAKE_HOME);
}

static void take_random_step(struct schedule *schedule) {
    static const enum rd_err failures[] = {RD_OK, RD_OK, RD_OK, RD_ENOQUORUM, RD_ENOSPACE};
    const uint64_t drawn = prng_below(&schedule->prng, 40);
    if (drawn < 20) {
        move_worker(schedule, drawn % WORKERS);
    } else if (drawn < 23 && schedule->jobs < MOST_JOBS) {
        add_job(schedule);
    } else if (drawn == 23) {
        fake->fail_with = failures[prng_below(&schedule->prng, 5)];
    } else if (drawn == 24) {
        ck_assert_int_eq(pause_begin(fake->server.clients, 100, false), RD_OK);
    } else if (drawn < 28) {
        now_ms += prng_chance(&schedule->prng, 1, 4) ? 1000 : 60;
    } else if (fake->request_count > 0) { /* before the node has looked at its sockets */
        fake_answer(fake, prng_below(&schedule->prng, fake->request_count));
        clients_flush(fake->server.clients);
    }
    if (prng_chance(&schedule->prng, 1, 2)) {
        fake_turn(fake, 0);
    }
}

/* Workers come and go beside pauses, outages and full disks. */
START_TEST(each_job_is_delivered_once_or_stays) {
    static const char *const looks[] = {"LRANGE a 0 -1", "LRANGE b 0 -1", "ZRANGE z 0 -1"};
    struct schedule schedule = {.workers = {-1, -1, -1, -1}};
    prng_seed(&schedule.prng, (uint64_t)_i);
    for (int step = 0; step < 2000; step++) {
        take_random_step(&schedule);
    }
    fake->fail_with = RD_OK;
    for (size_t i = 0; i < WORKERS; i++) {
        if (schedule.workers[i] >= 0) {
            read_replies(&schedule, i);
            close(schedule.workers[i]);
        }
    }
    pass_ms(1000);
    pass_ms(1000);
    for (size_t i = 0; i < sizeof looks / sizeof *looks; i++) {
        count_jobs(&schedule, fake_ask(fake, pusher, looks[i]));
    }
    ck_assert_uint_gt(schedule.jobs, 100);
    for (unsigned job = 0; job < schedule.jobs; job++) {
        ck_assert_msg(schedule.copies[job] == 1, "job%u: %u copies", job, schedule.copies[job]);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("blocking");
    TCase *tcase = tcase_create("blocking");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, each_gets_what_comes, 0, 8);
    tcase_add_test(tcase, readers_of_a_stream_are_woken);
    tcase_add_test(tcase, a_reader_outwaits_another_type);
    tcase_add_test(tcase, repeated_names_take_bounded_memory);
    tcase_add_test(tcase, a_huge_timeout_of_a_reader_does_not_wrap);
    tcase_add_test(tcase, what_comes_behind_waits_too);
    tcase_add_test(tcase, new_elements_wake_one_each);
    tcase_add_test(tcase, who_is_taking_counts_as_the_youngest);
    tcase_add_loop_test(tcase, a_move_names_its_source, 0, 2);
    tcase_add_test(tcase, who_is_busy_looks_later);
    tcase_add_loop_test(tcase, who_leaves_hands_on, 0, 2);
    tcase_add_test(tcase, earlier_keys_come_first);
    tcase_add_test(tcase, a_newcomer_skips_no_earlier_key);
    tcase_add_loop_test(tcase, who_fails_hands_on, 0, 2);
    tcase_add_test(tcase, what_is_too_large_is_not_waited_out);
    tcase_add_test(tcase, a_consumer_does_not_wait_that_out_either);
    tcase_add_loop_test(tcase, nothing_is_lost_when_the_client_has_gone, 0, 12);
    tcase_add_loop_test(tcase, an_element_goes_back_with_its_expiry, 0, 5);
    tcase_add_test(tcase, a_client_does_not_see_the_expiry);
    tcase_add_test(tcase, unread_commands_do_not_hide_that_the_client_has_gone);
    tcase_add_test(tcase, an_element_outwaits_a_long_outage);
    tcase_add_test(tcase, who_goes_is_not_waited_for);
    tcase_add_test(tcase, waiting_ends);
    tcase_add_loop_test(tcase, a_short_timeout_skips_no_key, 0, 2);
    tcase_add_test(tcase, only_unknown_outcomes_are_told);
    tcase_add_test(tcase, types_matter_when_it_begins);
    tcase_add_test(tcase, nobody_waits_in_a_transaction);
    tcase_add_loop_test(tcase, wrong_arguments_have_redis_s_errors, 0, 18);
    tcase_add_test(tcase, one_can_wait_for_thousands);
    tcase_add_test(tcase, nobody_else_is_held_up);
    tcase_add_test(tcase, each_key_is_looked_at);
    tcase_add_loop_test(tcase, a_pause_holds_up_commands, 0, 2);
    tcase_add_test(tcase, a_pause_ends);
    tcase_add_loop_test(tcase, nothing_is_taken_for_a_client_that_has_gone_during_a_pause, 0, 2);
    tcase_add_loop_test(tcase, each_job_is_delivered_once_or_stays, 1, 11);
    suite_add_tcase(suite, tcase);

    tcase = tcase_create("whole");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup_whole, teardown);
    tcase_add_loop_test(tcase, one_request_asks_all_keys, 0, 5);
    tcase_add_test(tcase, hundreds_of_keys_take_three_requests);
    tcase_add_test(tcase, waiting_for_hundreds_is_cheap);
    tcase_add_test(tcase, many_wake_ups_share_a_request);
    tcase_add_loop_test(tcase, unused_wake_ups_are_handed_on, 0, 2);
    tcase_add_test(tcase, a_key_of_another_type_hides_none);
    tcase_add_test(tcase, an_element_goes_back_to_its_own_key);
    tcase_add_test(tcase, keys_beyond_a_transaction_are_asked_one_by_one);
    tcase_add_test(tcase, who_is_busy_looks_later);
    tcase_add_test(tcase, earlier_keys_come_first);
    tcase_add_test(tcase, a_newcomer_skips_no_earlier_key);
    tcase_add_test(tcase, types_matter_when_it_begins);
    tcase_add_loop_test(tcase, a_short_timeout_skips_no_key, 0, 2);
    tcase_add_loop_test(tcase, each_job_is_delivered_once_or_stays, 1, 11);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
