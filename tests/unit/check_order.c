/* server/order: scripts of many connections about one slot go to its home together, and one that
 * spoils it for the others does not. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/clock.h"
#include "server/commands/script_copies.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

#define CLIENTS 10

static void send_script(int fd, const char *script, const char *key) {
    struct buf command = {0};
    ck_assert_int_eq(buf_printf(&command,
                                "*4\r\n$4\r\nEVAL\r\n$%zu\r\n%s\r\n$1\r\n1\r\n$%zu\r\n%s\r\n",
                                strlen(script), script, strlen(key), key),
                     RD_OK);
    fake_send(fd, buf_data(&command), buf_len(&command));
    buf_free(&command);
}

/* The node knows the script, and so do others: nothing is stored, and no SCRIPT FLUSH is
 * looked for. */
static void make_known(struct fake *fake, const char *script) {
    char name[SCRIPT_SHA_HEX + 1];
    const struct resp_slice body = {(const uint8_t *)script, strlen(script)};
    script_name(body, name);
    ck_assert_int_eq(shelf_put(&fake->server.shelf, name, body), RD_OK);
    shelf_storing(&fake->server.shelf, name)->expires_ms = UINT64_MAX;
    fake->server.script_copies->flush_mark.renew_us = UINT64_MAX;
}

/* Sends the script of each connection while the node answers nothing, then lets it answer. Returns
 * how many requests that took. */
static uint64_t run_all(struct fake *fake, const int *fds, const char *const *scripts,
                        const char *const *keys) {
    uint64_t before = fake->submitted;
    fake->hold = true;
    for (size_t i = 0; i < CLIENTS; i++) {
        make_known(fake, scripts[i]);
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        send_script(fds[i], scripts[i], keys[i]);
        fake_settle(fake);
    }
    ck_assert_uint_eq(fake->submitted, before + 1);
    fake->hold = false;
    fake_settle(fake);
    return fake->submitted - before;
}

static void connect_all(struct fake *fake, int *fds) {
    for (size_t i = 0; i < CLIENTS; i++) {
        fds[i] = fake_connect(fake);
    }
}

static void close_all(struct fake *fake, const int *fds) {
    for (size_t i = 0; i < CLIENTS; i++) {
        close(fds[i]);
    }
    fake_free(fake);
}

START_TEST(scripts_of_a_slot_go_together) {
    struct fake *fake = fake_new(1);
    int fds[CLIENTS];
    const char *scripts[CLIENTS], *keys[CLIENTS];
    connect_all(fake, fds);
    for (size_t i = 0; i < CLIENTS; i++) {
        scripts[i] = i == 4   ? "error('wrong')"
                     : i == 5 ? "return {1, {'a', redis.call('incr', '{k}n')}, false}"
                              : "return redis.call('incr', '{k}n')";
        keys[i] = i % 2 == 0 ? "{k}a" : "{k}b";
    }
    /* The first one alone, and again with the key that it did not name; likewise the others. */
    ck_assert_uint_eq(run_all(fake, fds, scripts, keys), 4);
    for (int i = 0; i < CLIENTS; i++) {
        char wanted[64];
        const char *reply = fake_received(fds[i], NULL);
        snprintf(wanted, sizeof wanted,
                 i == 5 ? "*3\r\n:1\r\n*2\r\n$1\r\na\r\n:%d\r\n$-1\r\n" : ":%d\r\n",
                 i < 4 ? i + 1 : i);
        ck_assert_msg(i == 4 ? strstr(reply, "-ERR user_script:1: wrong") == reply
                             : strcmp(reply, wanted) == 0,
                      "%d: %s", i, reply);
    }
    close_all(fake, fds);
}
END_TEST

START_TEST(one_that_is_stopped_stops_no_other) {
    struct fake *fake = fake_new(1);
    int fds[CLIENTS];
    const char *scripts[CLIENTS], *keys[CLIENTS];
    fake->server.config->script_time_limit_ms = 100; /* it does not go on in the background */
    connect_all(fake, fds);
    for (size_t i = 0; i < CLIENTS; i++) {
        scripts[i] = i == 4 ? "redis.call('incr', KEYS[1]) while true do end"
                            : "return redis.call('incr', KEYS[1])";
        keys[i] = "{k}a";
    }
    /* The first; the others together, in vain; each for itself. */
    ck_assert_uint_eq(run_all(fake, fds, scripts, keys), 2 + CLIENTS - 1);
    unsigned sum = 0;
    for (size_t i = 0; i < CLIENTS; i++) {
        const char *reply = fake_received(fds[i], NULL);
        ck_assert_msg(reply[0] == (i == 4 ? '-' : ':'), "%zu: %s", i, reply);
        sum += i == 4 ? 0 : (unsigned)(reply[1] - '0');
    }
    ck_assert_uint_eq(sum, 45); /* 1 to 9, in some order */
    close_all(fake, fds);
}
END_TEST

/* All that went together hear of it, and the next ones are sent. */
START_TEST(a_failure_is_shared) {
    struct fake *fake = fake_new(1);
    int fds[CLIENTS];
    const char *scripts[CLIENTS], *keys[CLIENTS];
    connect_all(fake, fds);
    for (size_t i = 0; i < CLIENTS; i++) {
        scripts[i] = "return redis.call('incr', KEYS[1])";
        keys[i] = "k";
    }
    fake->fail_with = RD_ENOQUORUM;
    ck_assert_uint_eq(run_all(fake, fds, scripts, keys), 2);
    for (size_t i = 0; i < CLIENTS; i++) {
        ck_assert_int_eq(strncmp(fake_received(fds[i], NULL), "-NOQUORUM ", 10), 0);
    }
    fake->fail_with = RD_OK;
    ck_assert_uint_eq(run_all(fake, fds, scripts, keys), 2);
    ck_assert_str_eq(fake_received(fds[CLIENTS - 1], NULL), ":10\r\n");
    close_all(fake, fds);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("order");
    TCase *tcase = tcase_create("order");
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, scripts_of_a_slot_go_together);
    tcase_add_test(tcase, one_that_is_stopped_stops_no_other);
    tcase_add_test(tcase, a_failure_is_shared);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
