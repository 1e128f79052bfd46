/* Subscriptions: the registry against a naive one, and what connections see of it. */
#include "server/clients/common/channels.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/prng.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

/* ---- the registry ------------------------------ */

#define LISTENERS 5
#define NAMES 8

static const char *const names[NAMES] = {"", "a", "ab", "abc", "a*", "*", "?b", "[a-b]"};
/* Which pattern matches which name, said once more by hand: a row for each pattern. */
static const bool fits[NAMES][NAMES] = {
    {1, 0, 0, 0, 0, 0, 0, 0}, {0, 1, 0, 0, 0, 0, 0, 0}, {0, 0, 1, 0, 0, 0, 0, 0},
    {0, 0, 0, 1, 0, 0, 0, 0}, {0, 1, 1, 1, 1, 0, 0, 0}, {1, 1, 1, 1, 1, 1, 1, 1},
    {0, 0, 1, 0, 0, 0, 1, 0}, {0, 1, 0, 0, 0, 0, 0, 0},
};

static struct resp_slice slice(const char *text) {
    return (struct resp_slice){(const uint8_t *)text, strlen(text)};
}

static void count_one(void *owner, const struct message *message,
                      const struct resp_slice *pattern) {
    (void)message, (void)pattern;
    ++*(size_t *)owner;
}

/* Compares what a message reaches with what the table of subscriptions says. */
static void check_message(const struct channels *channels, size_t name, bool sharded,
                          const bool has[LISTENERS][CHANNEL_KINDS][NAMES], size_t got[LISTENERS]) {
    const struct message message = {.sharded = sharded, .channel = slice(names[name])};
    size_t sum = 0;
    memset(got, 0, LISTENERS * sizeof *got);
    size_t told = channels_give(channels, &message, count_one);
    for (size_t i = 0; i < LISTENERS; i++) {
        size_t wanted = has[i][sharded ? CHANNEL_SHARD : CHANNEL_PLAIN][name];
        for (size_t j = 0; j < NAMES && !sharded; j++) {
            wanted += has[i][CHANNEL_PATTERN][j] && fits[j][name];
        }
        ck_assert_uint_eq(got[i], wanted);
        sum += wanted;
    }
    ck_assert_uint_eq(told, sum);
    ck_assert_uint_eq(channels_give(channels, &message, NULL), sum);
}

START_TEST(behaves_like_a_table) {
    struct channels channels = {.seed = (uint64_t)_i};
    struct listener listeners[LISTENERS] = {0};
    size_t got[LISTENERS];
    bool has[LISTENERS][CHANNEL_KINDS][NAMES] = {0};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t i = 0; i < LISTENERS; i++) {
        listeners[i].owner = &got[i];
    }
    for (int step = 0; step < 400; step++) {
        size_t who = prng_below(&prng, LISTENERS), name = prng_below(&prng, NAMES);
        enum channel_kind kind = (enum channel_kind)prng_below(&prng, CHANNEL_KINDS);
        uint64_t what = prng_below(&prng, 20);
        if (what == 0) {
            channels_leave(&channels, &listeners[who]);
            memset(has[who], 0, sizeof has[who]);
            ck_assert_uint_eq(listeners[who].bytes, 0);
        } else if (what < 12) {
            ck_assert_int_eq(channels_add(&channels, &listeners[who], kind, slice(names[name])),
                             RD_OK);
            has[who][kind][name] = true;
        } else {
            channels_remove(&channels, &listeners[who], kind, slice(names[name]));
            has[who][kind][name] = false;
        }
        check_message(&channels, prng_below(&prng, NAMES), prng_below(&prng, 2) == 0, has, got);
    }
    for (size_t i = 0; i < LISTENERS; i++) {
        channels_leave(&channels, &listeners[i]);
    }
    ck_assert_uint_eq(channels.listeners, 0);
    for (enum channel_kind kind = 0; kind < CHANNEL_KINDS; kind++) {
        ck_assert_uint_eq(channels_count(&channels, kind), 0);
    }
}
END_TEST

/* ---- connections ------------------------------ */

static struct fake *fake;
static int fd;

static void setup(void) {
    fake = fake_new(1);
    fd = fake_connect(fake);
}

static void teardown(void) {
    close(fd);
    fake_free(fake);
}

#define CONTEXT                                                                                    \
    ": only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "          \
    "context\r\n"

/* Commands one after the other, and all that comes back, as redis-server 7.2 does it. */
static const struct {
    const char *command, *reply;
} talk[] = {
    {"SUBSCRIBE a b a", "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"
                        "*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n"
                        "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:2\r\n"},
    {"PSUBSCRIBE x*", "*3\r\n$10\r\npsubscribe\r\n$2\r\nx*\r\n:3\r\n"},
    {"SSUBSCRIBE s", "*3\r\n$10\r\nssubscribe\r\n$1\r\ns\r\n:1\r\n"},
    {"PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n"},
    {"PING hi", "*2\r\n$4\r\npong\r\n$2\r\nhi\r\n"},
    {"PUBLISH a 1", "-ERR Can't execute 'publish'" CONTEXT},
    {"CLIENT INFO", "-ERR Can't execute 'client|info'" CONTEXT},
    {"UNSUBSCRIBE c", "*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:3\r\n"},
    {"PUNSUBSCRIBE", "*3\r\n$12\r\npunsubscribe\r\n$2\r\nx*\r\n:2\r\n"},
    {"PUNSUBSCRIBE", "*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:2\r\n"},
    {"UNSUBSCRIBE a b", "*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:1\r\n"
                        "*3\r\n$11\r\nunsubscribe\r\n$1\r\nb\r\n:0\r\n"},
    {"SUNSUBSCRIBE", "*3\r\n$12\r\nsunsubscribe\r\n$1\r\ns\r\n:0\r\n"},
    {"PING", "+PONG\r\n"},
    {"PUBSUB CHANNELS", "*0\r\n"},
    {"PUBSUB CHANNELS a b", "-ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. "
                            "Try PUBSUB HELP.\r\n"},
    {"SUBSCRIBE a", "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"},
    {"RESET", "+RESET\r\n"},
    {"PUBSUB NUMSUB a", "*2\r\n$1\r\na\r\n:0\r\n"},
};

START_TEST(resp2_has_a_mode_of_its_own) {
    for (size_t i = 0; i < sizeof talk / sizeof *talk; i++) {
        ck_assert_str_eq(fake_ask(fake, fd, talk[i].command), talk[i].reply);
    }
    ck_assert(!fake->hears);
}
END_TEST

START_TEST(resp3_mixes_messages_and_replies) {
    fake_ask(fake, fd, "HELLO 3");
    ck_assert_str_eq(fake_ask(fake, fd, "SUBSCRIBE a"),
                     ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "PUBLISH a 1"),
                     ":1\r\n>3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\n1\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "PING"), "+PONG\r\n");
    ck_assert_ptr_nonnull(strstr(fake_ask(fake, fd, "CLIENT INFO"), "flags=P db=0 sub=1 psub=0 "));
    ck_assert_ptr_nonnull(strstr(fake_ask(fake, fd, "CLIENT LIST TYPE pubsub"), " sub=1 "));
    ck_assert_ptr_null(strstr(fake_ask(fake, fd, "CLIENT LIST TYPE normal"), " sub=1 "));
    fake_ask(fake, fd, "CLIENT REPLY OFF");
    ck_assert_str_eq(fake_ask(fake, fd, "SPUBLISH a 1"), "");
    ck_assert_str_eq(fake_ask(fake, fd, "PUBLISH a 2"),
                     ">3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\n2\r\n");
}
END_TEST

START_TEST(shard_channels_are_of_no_database) {
    const int listener = fake_connect(fake), fd = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, listener, "SELECT 9"), "+OK\r\n");
    ck_assert_str_eq(fake_ask(fake, listener, "SSUBSCRIBE s"),
                     "*3\r\n$10\r\nssubscribe\r\n$1\r\ns\r\n:1\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "SELECT 2"), "+OK\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "SPUBLISH s one"), ":1\r\n");
    ck_assert_str_eq(fake_received(listener, NULL),
                     "*3\r\n$8\r\nsmessage\r\n$1\r\ns\r\n$3\r\none\r\n");
}
END_TEST

/* Of those who wait for the other nodes one goes, and one gets its reply. */
/* A message leaves when the transaction has taken effect, and stays if it has not. */
START_TEST(transactions_publish) {
    int listener = fake_connect(fake), fd = fake_connect(fake);
    fake_ask(fake, listener, "SUBSCRIBE c");
    fake_ask(fake, listener, "SSUBSCRIBE s");
    fake_ask(fake, fd, "MULTI");
    ck_assert_str_eq(fake_ask(fake, fd, "PUBLISH c one"), "+QUEUED\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "SET {a}1 x"), "+QUEUED\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "SPUBLISH s two"), "+QUEUED\r\n");
    ck_assert_str_eq(fake_ask(fake, fd, "SET {a}2 x"), "+QUEUED\r\n");
    ck_assert_str_eq(fake_received(listener, NULL), "");
    ck_assert_str_eq(fake_ask(fake, fd, "EXEC"), "*4\r\n:0\r\n+OK\r\n:0\r\n+OK\r\n");
    ck_assert_str_eq(fake_received(listener, NULL),
                     "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$3\r\none\r\n"
                     "*3\r\n$8\r\nsmessage\r\n$1\r\ns\r\n$3\r\ntwo\r\n");
    fake_ask(fake, fd, "MULTI");
    fake_ask(fake, fd, "PUBLISH c three");
    ck_assert_str_eq(fake_ask(fake, fd, "EXEC"), "*1\r\n:0\r\n");
    ck_assert_ptr_nonnull(strstr(fake_received(listener, NULL), "three"));
    fake_ask(fake, fd, "WATCH a");
    fake_ask(fake, listener, "UNSUBSCRIBE c");
    fake_ask(fake, listener, "UNSUBSCRIBE");
    fake_ask(fake, listener, "SUNSUBSCRIBE");
    fake_ask(fake, listener, "SET a changed");
    fake_ask(fake, listener, "SUBSCRIBE c");
    fake_ask(fake, fd, "MULTI");
    fake_ask(fake, fd, "PUBLISH c four");
    ck_assert_str_eq(fake_ask(fake, fd, "EXEC"), "*-1\r\n");
    ck_assert_str_eq(fake_received(listener, NULL), "");
    close(listener);
    close(fd);
}
END_TEST

START_TEST(who_waits_may_go) {
    int gone = fake_connect(fake);
    fake->hold = true;
    ck_assert_str_eq(fake_ask(fake, gone, "SUBSCRIBE a"), "");
    ck_assert_str_eq(fake_ask(fake, fd, "SUBSCRIBE b"), "");
    ck_assert(fake->hears);
    close(gone);
    fake_settle(fake);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_str_eq(fake_received(fd, NULL), "*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:1\r\n");
    ck_assert_uint_eq(fake->server.clients->listening.channels.listeners, 1);
    ck_assert_str_eq(fake_ask(fake, fd, "QUIT"), "+OK\r\n");
    ck_assert(!fake->hears);
}
END_TEST

#define MANY 100000

START_TEST(many_channels_count_for_the_client) {
    struct buf line = {0}, replies = {0};
    ck_assert_int_eq(buf_printf(&line, "*%d\r\n$9\r\nSUBSCRIBE\r\n", MANY + 1), RD_OK);
    for (int i = 0; i < MANY; i++) {
        ck_assert_int_eq(buf_printf(&line, "$6\r\n%06d\r\n", i), RD_OK);
    }
    while (buf_len(&line) > 0) {
        size_t part = buf_len(&line) < 65536 ? buf_len(&line) : 65536;
        fake_send(fd, buf_data(&line), part);
        buf_consume(&line, part);
        fake_collect(fake, fd, &replies);
    }
    struct client *client = fake->server.clients->last;
    ck_assert_uint_eq(client->listener.counts[CHANNEL_PLAIN], MANY);
    uint64_t bytes = client_memory_bytes(client);
    ck_assert_uint_gt(bytes, (uint64_t)MANY * 100);
    ck_assert_uint_lt(bytes, (uint64_t)MANY * 400);
    fake_ask(fake, fd, "RESET");
    ck_assert_uint_lt(client_memory_bytes(client), 1 << 21);
    buf_free(&line);
    buf_free(&replies);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("channels");
    TCase *tcase = tcase_create("registry"), *connections = tcase_create("connections");
    tcase_add_loop_test(tcase, behaves_like_a_table, 0, test_share(20));
    suite_add_tcase(suite, tcase);
    tcase_add_checked_fixture(connections, setup, teardown);
    tcase_set_timeout(connections, 60);
    tcase_add_test(connections, resp2_has_a_mode_of_its_own);
    tcase_add_test(connections, resp3_mixes_messages_and_replies);
    tcase_add_test(connections, shard_channels_are_of_no_database);
    tcase_add_test(connections, transactions_publish);
    tcase_add_test(connections, who_waits_may_go);
    tcase_add_test(connections, many_channels_count_for_the_client);
    suite_add_tcase(suite, connections);
    return test_run(suite);
}
