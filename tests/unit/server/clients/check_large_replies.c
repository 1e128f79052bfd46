/* server/call, client: replies that are too many bytes to be kept, and peers that are slow to take them. */
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

static void send_text(int fd, const char *text) {
    fake_send(fd, text, strlen(text));
}

enum { LARGE_KEYS = 8, LARGE_BYTES = 1 << 20, LARGE_REPLY = LARGE_BYTES + 12 };

/* Key number i has LARGE_BYTES times the digit i. */
static void add_large(struct fake *fake) {
    char *value = calloc(1, LARGE_BYTES + 1);
    ck_assert_ptr_nonnull(value);
    for (int i = 0; i < LARGE_KEYS; i++) {
        char key[] = {(char)('0' + i), '\0'};
        memset(value, key[0], LARGE_BYTES);
        fake_add_sibling(fake, key, value, 0);
    }
    free(value);
}

static void ask_for_large(int fd, int times) {
    for (int i = 0; i < times; i++) {
        char line[] = "GET 0\r\n";
        line[4] = (char)('0' + i % LARGE_KEYS);
        send_text(fd, line);
    }
}

/* Nobody could know how large the replies would be. In whatever order they come, few are kept; the others are there when the peer gets to them. */
START_TEST(large_replies_wait_for_room) {
    enum { TIMES = 100 };
    struct fake *fake = fake_new((uint64_t)_i);
    fake->hold = true;
    fake->order = (enum fake_order)_i;
    add_large(fake);
    int fd = fake_connect_modest(fake);
    const struct client *client = fake->server.clients->last;
    ask_for_large(fd, TIMES);
    fake_turn(fake, 0);
    ck_assert_uint_eq(fake->request_count, TIMES);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_uint_eq(fake->request_count, 0);
    ck_assert_uint_gt(client->in_flight, TIMES / 2);
    ck_assert_uint_lt(buf_len(&client->out) + client->held_bytes,
                      2 * CLIENT_MAX_UNSENT_BYTES + 2 * LARGE_REPLY);
    struct buf received = {0};
    fake_collect(fake, fd, &received);
    ck_assert_uint_eq(buf_len(&received), (size_t)TIMES * LARGE_REPLY);
    for (int i = 0; i < TIMES; i++) {
        const uint8_t *reply = buf_data(&received) + (size_t)i * LARGE_REPLY;
        ck_assert_int_eq(memcmp(reply, "$1048576\r\n", 10), 0);
        ck_assert_uint_eq(reply[10], (unsigned)('0' + i % LARGE_KEYS));
        ck_assert_uint_eq(reply[LARGE_REPLY - 3], (unsigned)('0' + i % LARGE_KEYS));
    }
    ck_assert_uint_eq(client->in_flight, 0);
    ck_assert_uint_eq(client->held_bytes, 0);
    buf_free(&received);
    close(fd);
    fake_free(fake);
}
END_TEST

/* Once it is known how large they are, no more are asked for than there is room for. */
START_TEST(large_replies_are_expected) {
    struct fake *fake = fake_new(1);
    add_large(fake);
    int fd = fake_connect(fake);
    struct buf received = {0};
    ask_for_large(fd, 1);
    fake_collect(fake, fd, &received);
    fake->hold = true;
    ask_for_large(fd, 100);
    fake_turn(fake, 0);
    ck_assert_uint_eq(fake->request_count, CLIENT_MAX_UNSENT_BYTES / LARGE_BYTES);
    fake->hold = false;
    fake_collect(fake, fd, &received);
    ck_assert_uint_eq(buf_len(&received), (size_t)101 * LARGE_REPLY);
    buf_free(&received);
    close(fd);
    fake_free(fake);
}
END_TEST

/* A write that waits for a read without room takes effect though nobody is there any more. */
START_TEST(large_replies_do_not_stop_a_write) {
    struct fake *fake = fake_new(1);
    fake->hold = true;
    add_large(fake);
    int fd = fake_connect_modest(fake), other = fake_connect(fake);
    ask_for_large(fd, 4 * LARGE_KEYS);
    send_text(fd, "SET 7 small\r\n");
    fake_turn(fake, 0);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_str_eq(fake_ask(fake, other, "STRLEN 7"), ":1048576\r\n");
    close(fd);
    fake_settle(fake);
    ck_assert_str_eq(fake_ask(fake, other, "GET 7"), "$5\r\nsmall\r\n");
    close(other);
    fake_free(fake);
}
END_TEST

/* A read that had no room is made again as it was asked for. */
START_TEST(large_replies_keep_their_quorum) {
    struct fake *fake = fake_new(1);
    fake->hold = true;
    add_large(fake);
    int fd = fake_connect_modest(fake);
    const struct client *client = fake->server.clients->last;
    ask_for_large(fd, LARGE_KEYS);
    send_text(fd, "DYNGET 0 R 3\r\n");
    fake_turn(fake, 0);
    ck_assert_uint_eq(fake->requests[LARGE_KEYS].request.r, 3);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_uint_gt(client->in_flight, 1);
    fake->hold = true;
    while (client->in_flight > 1 || fake->request_count == 0) {
        fake->hold = client->in_flight == 1;
        fake_turn(fake, 1);
        (void)fake_received(fd, NULL);
    }
    ck_assert_uint_eq(fake->requests[0].request.r, 3);
    close(fd);
    fake_free(fake);
}
END_TEST

/* A second later, after `idle_s` in which nothing has happened on the connection. */
static void pass_idle(struct fake *fake, struct client *client, unsigned idle_s) {
    client->active_us -= (uint64_t)idle_s * 1000000;
    event_active(fake->server.clients->tick, EV_TIMEOUT, 0);
    fake_settle(fake);
}

/* Who takes a long reply slowly is not idle. */
START_TEST(a_timeout_cuts_no_reply) {
    struct fake *fake = fake_new(1);
    size_t len, all = 0;
    fake->server.config->timeout_s = 10;
    add_large(fake);
    int fd = fake_connect(fake);
    ask_for_large(fd, 1);
    do {
        fake_settle(fake);
        pass_idle(fake, fake->server.clients->last, 6);
        (void)fake_received(fd, &len);
        all += len;
    } while (len > 0 && fake->server.clients->count > 0);
    ck_assert_uint_eq(all, LARGE_REPLY);
    close(fd);
    fake_free(fake);
}
END_TEST

/* Who takes none is, also if there are reads that wait for him. */
START_TEST(a_timeout_ends_who_takes_no_replies) {
    struct fake *fake = fake_new(1);
    fake->hold = true;
    fake->server.config->timeout_s = 10;
    add_large(fake);
    int fd = fake_connect_modest(fake);
    struct client *client = fake->server.clients->last;
    ask_for_large(fd, 2 * LARGE_KEYS);
    fake_turn(fake, 0);
    pass_idle(fake, client, 11); /* the node is to blame */
    ck_assert_uint_eq(fake->server.clients->count, 1);
    fake->hold = false;
    fake_settle(fake);
    ck_assert(client->reads_put_off);
    pass_idle(fake, client, 11);
    ck_assert_uint_eq(fake->server.clients->count, 0);
    close(fd);
    fake_free(fake);
}
END_TEST

/* How long the peer takes to make room is not the command's time. */
START_TEST(commands_are_not_slow_because_of_the_peer) {
    const uint64_t long_us = 1000000000;
    struct fake *fake = fake_new(1);
    struct buf received = {0};
    fake->hold = true;
    fake->server.config->slowlog_log_slower_than_us = (int64_t)long_us;
    add_large(fake);
    int fd = fake_connect_modest(fake);
    const struct client *client = fake->server.clients->last;
    ask_for_large(fd, 2 * LARGE_KEYS);
    fake_turn(fake, 0);
    fake->hold = false;
    fake_settle(fake);
    ck_assert(client->reads_put_off);
    for (struct call *call = client->first_call; call != NULL; call = call->next) {
        call->begun_us -= long_us; /* all that was so long ago */
        call->put_off_us -= long_us;
    }
    fake_collect(fake, fd, &received);
    ck_assert_uint_eq(buf_len(&received), (size_t)2 * LARGE_KEYS * LARGE_REPLY);
    ck_assert_uint_eq(fake->server.clients->slowlog.count, 0);
    buf_free(&received);
    close(fd);
    fake_free(fake);
}
END_TEST

/* Values that are gathered may be so many bytes, and no more. */
START_TEST(gathered_values_are_bounded) {
    struct fake *fake = fake_new(1);
    add_large(fake);
    fake->server.config->output_limits[CLIENT_CLASS_NORMAL].hard_bytes = 3 * LARGE_BYTES + 100;
    int fd = fake_connect(fake);
    struct buf received = {0};
    send_text(fd, "MGET 0 1 2\r\n");
    fake_collect(fake, fd, &received);
    ck_assert_uint_eq(buf_len(&received), 4 + 3 * LARGE_REPLY);
    buf_free(&received);
    ck_assert_int_eq(strncmp(fake_ask(fake, fd, "MGET 0 1 2 3 4 5"), "-TOOLARGE ", 10), 0);
    ck_assert_str_eq(fake_ask(fake, fd, "PING"), "+PONG\r\n");
    close(fd);
    fake_free(fake);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("large_replies");
    TCase *tcase = tcase_create("large_replies");
    tcase_add_loop_test(tcase, large_replies_wait_for_room, FAKE_FIRST, FAKE_ANY + 1);
    tcase_add_test(tcase, large_replies_are_expected);
    tcase_add_test(tcase, large_replies_do_not_stop_a_write);
    tcase_add_test(tcase, large_replies_keep_their_quorum);
    tcase_add_test(tcase, a_timeout_cuts_no_reply);
    tcase_add_test(tcase, a_timeout_ends_who_takes_no_replies);
    tcase_add_test(tcase, commands_are_not_slow_because_of_the_peer);
    tcase_add_test(tcase, gathered_values_are_bounded);
    tcase_set_timeout(tcase, 20);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
