/* server/order: the scripts of a connection are in flight together, and one that is paused is
 * always resumed or continued. So are reads of streams in flight with other commands. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/clients/connections/client.h"
#include "server/commands/transactions/script_copies.h"
#include "tests/lib/run.h"
#include "tests/unit/server_fake.h"

#define SCRIPTS 10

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
    ck_assert_int_eq(script_cache_put(&fake->server.script_cache, name, body), RD_OK);
    script_cache_storing(&fake->server.script_cache, name)->expires_ms = UINT64_MAX;
    fake->server.script_copies->flush_mark.renew_us = UINT64_MAX;
}

START_TEST(scripts_are_in_flight_together) {
    static const char script[] = "return redis.call('incr', KEYS[1])";
    struct fake *fake = fake_new(1);
    const int fd = fake_connect_modest(fake);
    fake->member_count = 3;
    fake->hold = true;
    fake->order = FAKE_LAST;
    make_known(fake, script);
    for (size_t i = 0; i < SCRIPTS; i++) {
        send_script(fd, script, i % 2 == 0 ? "a" : "b");
    }
    fake_settle(fake);
    ck_assert_uint_eq(fake->request_count, SCRIPTS);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_str_eq(fake_received(fd, NULL),
                     ":1\r\n:1\r\n:2\r\n:2\r\n:3\r\n:3\r\n:4\r\n:4\r\n:5\r\n:5\r\n");
    close(fd);
    fake_free(fake);
}
END_TEST

static const struct {
    const char *words;
    size_t in_flight;
} stream_reads[] = {
    {"XREADGROUP GROUP g c COUNT 1 STREAMS s >", 3},
    {"XREAD STREAMS s 0", 3},
    {"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", 1},
    {"XREAD block 0 STREAMS s 0", 1},
};

START_TEST(a_read_of_streams_waits_only_if_it_may_block) {
    struct fake *fake = fake_new(1);
    const int fd = fake_connect_modest(fake);
    fake->member_count = 3;
    fake->hold = true;
    fake_send_words(fd, "XADD s 1-1 f v");
    fake_send_words(fd, stream_reads[_i].words);
    fake_send_words(fd, "XACK s g 1-1");
    fake_settle(fake);
    ck_assert_uint_eq(fake->request_count, stream_reads[_i].in_flight);
    fake->hold = false;
    fake_settle(fake);
    ck_assert_uint_eq(fake->submitted, 3);
    close(fd);
    fake_free(fake);
}
END_TEST

static const struct {
    const char *script, *reply;
    size_t fails_after; /* so many requests; 0: none does */
} paused[] = {
    {"return redis.call('pubsub', 'numpat')", ":0", 0},
    {"return redis.call('incr', '{k}other')", ":1", 0},
    {"return redis.call('keys', '*')", "*0", 0},
    {"return redis.call('keys', '*')", "-NOQUORUM", 1},
    {"return redis.call('pubsub', 'numpat')", "-NOQUORUM", 1},
    {"for i = 1, 200 do if redis.call('incr', '{k}' .. i) == 0 then break end end", "$-1", 0},
    {"while true do end", "-ERR the script was stopped", 0},
};
#define PAUSED (int)(sizeof paused / sizeof *paused)

/* In the second half the client has gone by then. */
START_TEST(no_pause_is_forgotten) {
    struct fake *fake = fake_new(1);
    const int fd = fake_connect(fake);
    const char *script = paused[_i % PAUSED].script;
    const char *wanted = paused[_i % PAUSED].reply;
    fake->server.config->script_time_limit_ms = 50; /* it does not go on in the background */
    fake->fail_after = paused[_i % PAUSED].fails_after;
    fake->fail_with = fake->fail_after > 0 ? RD_ENOQUORUM : RD_OK;
    fake->hold = true;
    make_known(fake, script);
    send_script(fd, script, "{k}a");
    fake_settle(fake);
    fake->server.clients->last->doomed = _i >= PAUSED;
    client_touch(fake->server.clients->last);
    fake_settle(fake);
    fake->hold = false;
    fake_settle(fake);
    const char *reply = fake_received(fd, NULL);
    ck_assert_msg(_i >= PAUSED || strncmp(reply, wanted, strlen(wanted)) == 0, "%s", reply);
    ck_assert_int_eq(fake->paused, 0);
    ck_assert_ptr_null(fake->server.clients->orphans);
    close(fd);
    fake_free(fake);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("order");
    TCase *tcase = tcase_create("order");
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, scripts_are_in_flight_together);
    tcase_add_loop_test(tcase, a_read_of_streams_waits_only_if_it_may_block, 0,
                        sizeof stream_reads / sizeof *stream_reads);
    tcase_add_loop_test(tcase, no_pause_is_forgotten, 0, 2 * PAUSED);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
