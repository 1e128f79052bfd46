/* src/server/clients/pubsub/invalidation: the place of an invalidation among replies, with a node
 * whose answers the test holds back. And table/key_events: the decoder of what comes behind a
 * reply. */
#include <string.h>
#include <unistd.h>

#include "exec/table/key_events.h"
#include "exec/types/event_classes.h"
#include "server/clients/pubsub/observers.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

#define PUSH(key) ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n" key "\r\n"
#define PUSH_ALL ">2\r\n$10\r\ninvalidate\r\n_\r\n"
#define NIL "_\r\n"

static struct fake *fake;
static int fd;

static void setup(void) {
    fake = fake_new(1);
    fake->member_count = 2; /* so each slot has its own order */
    fd = fake_connect_modest(fake);
    (void)fake_ask(fake, fd, "HELLO 3");
    ck_assert_str_eq(fake_ask(fake, fd, "CLIENT TRACKING on"), "+OK\r\n");
    fake->hold = true;
}

static void teardown(void) {
    close(fd);
    fake_free(fake);
}

/* A replica reports the key; NULL: all may have changed. */
static void change(const char *key) {
    struct notice notice = {.kind = key == NULL ? NOTICE_ALL_CHANGED : NOTICE_CHANGED};
    if (key != NULL) {
        ck_assert_int_eq(client_reply_add_key(&notice.keys, resp_slice_text(key)), RD_OK);
        ck_assert_int_eq(client_reply_add_key(&notice.keys, resp_slice_text("")), RD_OK);
    }
    observers_on_notice(fake->server.clients, &notice);
    buf_free(&notice.keys);
}

static void expect_output(const char *text) {
    fake_settle(fake);
    ck_assert_str_eq(fake_received(fd, NULL), text);
}

START_TEST(it_waits_for_a_read_under_way) {
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    change(_i == 0 ? "a" : NULL);
    expect_output("");
    fake_answer(fake, 0);
    expect_output(_i == 0 ? NIL PUSH("a") : NIL PUSH_ALL);
}
END_TEST

/* The read has ended, but its reply waits for that of an earlier command. */
START_TEST(it_waits_for_a_reply_that_has_not_left) {
    ck_assert_str_eq(fake_ask(fake, fd, "SET b 1"), "");
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    if (_i == 0) {
        change("a");
    }
    fake_answer(fake, 1);
    if (_i == 1) {
        change("a");
    }
    expect_output("");
    fake_answer(fake, 0);
    expect_output("+OK\r\n" NIL PUSH("a"));
}
END_TEST

START_TEST(a_later_read_is_tracked_anew) {
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    change("a");
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    fake_answer(fake, 1);
    fake_answer(fake, 0);
    expect_output(NIL PUSH("a") NIL);
    change("a");
    change("a");
    expect_output(PUSH("a"));
}
END_TEST

/* What the call holds is freed with it, whether it ends or not: the sanitizers see to that. */
START_TEST(the_connection_may_close_meanwhile) {
    ck_assert_str_eq(fake_ask(fake, fd, "GET a"), "");
    change("a");
    int other = fake_connect(fake);
    ck_assert_str_eq(fake_ask(fake, other, "CLIENT KILL SKIPME yes"), ":1\r\n");
    if (_i == 1) {
        fake_answer(fake, 0);
    }
    ck_assert(!fake->server.clients->observed);
    close(other);
}
END_TEST

/* The events come from another node: whatever is found in them lies within them. */
START_TEST(damaged_events_are_not_followed) {
    const struct resp_slice argv[] = {resp_slice_text("setex"), resp_slice_text("key"),
                                      resp_slice_text("10"), resp_slice_text("v")};
    const struct command_table *commands = fake->server.clients->commands;
    struct key_watch watch = {
        .commands = commands, .row = command_find(commands, "setex", 5), .argv = argv, .argc = 4};
    struct buf events = {0}, reply = {0};
    size_t outside = 0;
    key_watch_begin(&watch);
    key_watch_end(&watch, resp_slice_text("+OK\r\n"), &events);
    ck_assert_int_eq(buf_printf(&reply, "+OK\r\n"), RD_OK);
    ck_assert_int_eq(key_events_attach(&reply, &events), RD_OK);
    for (int round = 0; round < 5000; round++) {
        uint8_t bytes[256];
        struct resp_slice found = {0};
        struct key_event event = {0};
        size_t len = buf_len(&reply), reply_len = 0, count = 0;
        memcpy(bytes, buf_data(&reply), len);
        if (round > 0) {
            bytes[prng_below(&fake->prng, len)] = (uint8_t)prng_below(&fake->prng, 256);
            len = round % 4 == 0 ? prng_below(&fake->prng, len) : len;
        }
        bool whole = key_events_find((struct resp_slice){bytes, len}, &reply_len, &found);
        for (size_t at = 0; whole && key_events_next(found, &at, &event); count++) {
            outside += event.key.data < bytes || event.key.data + event.key.len > bytes + len;
        }
        if (round == 0) {
            ck_assert(reply_len == 5 && count == 2 && event.event_class == EVENTS_GENERIC);
        }
    }
    ck_assert_uint_eq(outside, 0);
    buf_free(&events);
    buf_free(&reply);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("invalidation");
    TCase *tcase = tcase_create("invalidation");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, it_waits_for_a_read_under_way, 0, 2);
    tcase_add_loop_test(tcase, it_waits_for_a_reply_that_has_not_left, 0, 2);
    tcase_add_test(tcase, a_later_read_is_tracked_anew);
    tcase_add_loop_test(tcase, the_connection_may_close_meanwhile, 0, 2);
    tcase_add_test(tcase, damaged_events_are_not_followed);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
