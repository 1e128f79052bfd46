/* Two links that talk to each other: large frames in pieces, what passes between them, and what a
 * peer may not send. */
#include "net/pieces.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/prng.h"
#include "net/link.h"
#include "net/socket.h"
#include "net/volley.h"
#include "tests/lib/run.h"

#define MOST 400

/* Each frame is its number, its way and a filling that both sides know. */
struct rig {
    struct event_base *base;
    struct volley *volley;
    struct link *from, *to;
    size_t sent, came;
    size_t order[MOST]; /* numbers of frames, as they came */
    enum link_way ways[MOST];
    size_t lengths[MOST];
    size_t wrong, downs;
    size_t shared; /* frames whose long argument came in a blob of its own */
};

static uint8_t filling(size_t number, size_t at) {
    return (uint8_t)(number * 31 + at * 7 + at / 251);
}

static void on_frame(void *arg, struct link *link, const struct resp_slice *argv, size_t argc) {
    struct rig *rig = arg;
    const struct blob *whole = link_long(link);
    rig->shared += whole != NULL && whole->bytes == argv[1].data && whole->len == argv[1].len;
    if (argc != 2 || rig->came == MOST) {
        rig->wrong++;
        return;
    }
    char digits[24];
    snprintf(digits, sizeof digits, "%.*s", (int)argv[0].len, (const char *)argv[0].data);
    size_t number = strtoul(digits, NULL, 10);
    rig->order[rig->came++] = number;
    rig->wrong += number >= rig->sent || argv[1].len != rig->lengths[number];
    for (size_t i = 0; i < argv[1].len; i++) {
        rig->wrong += argv[1].data[i] != filling(number, i);
    }
}

static void on_down(void *arg, struct link *link, enum rd_err err, const char *reason) {
    struct rig *rig = arg;
    (void)link;
    (void)err;
    (void)reason;
    rig->downs++;
}

static void start(struct rig *rig) {
    int pair[2];
    *rig = (struct rig){.base = event_base_new()};
    const struct link_handler handler = {.on_frame = on_frame, .on_down = on_down, .arg = rig};
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    ck_assert(socket_prepare(pair[0]) && socket_prepare(pair[1]));
    ck_assert_int_eq(volley_new(&rig->volley), RD_OK);
    ck_assert_int_eq(link_new(rig->base, rig->volley, pair[0], NULL, &handler, &rig->from), RD_OK);
    ck_assert_int_eq(link_new(rig->base, rig->volley, pair[1], NULL, &handler, &rig->to), RD_OK);
}

static void stop(struct rig *rig) {
    link_free(&rig->from);
    link_free(&rig->to);
    volley_free(&rig->volley);
    event_base_free(rig->base);
}

static void send_one(struct rig *rig, size_t len, enum link_way way) {
    struct buf text = {0};
    struct blob *frame;
    char number[24];
    uint8_t *to;
    size_t n = rig->sent;
    int digits = snprintf(number, sizeof number, "%zu", n);
    ck_assert_int_eq(buf_printf(&text, "*2\r\n$%d\r\n%s\r\n$%zu\r\n", digits, number, len), RD_OK);
    ck_assert_int_eq(buf_reserve(&text, len + 1, &to), RD_OK);
    for (size_t i = 0; i < len; i++) {
        to[i] = filling(n, i);
    }
    buf_commit(&text, len);
    ck_assert_int_eq(buf_append(&text, "\r\n", 2), RD_OK);
    ck_assert_int_eq(blob_new(buf_data(&text), buf_len(&text), &frame), RD_OK);
    rig->ways[n] = way;
    rig->lengths[n] = len;
    rig->sent++;
    ck_assert_int_eq(link_send_by(rig->from, frame, way), RD_OK);
    blob_unref(frame);
    buf_free(&text);
}

static void turn(struct rig *rig) {
    link_flush(rig->from);
    link_flush(rig->to);
    volley_fire(rig->volley);
    event_base_loop(rig->base, EVLOOP_NONBLOCK | EVLOOP_ONCE);
    volley_fire(rig->volley);
}

static void run_until_all_came(struct rig *rig) {
    for (size_t i = 0; i < 100000 && rig->came < rig->sent && rig->downs == 0; i++) {
        turn(rig);
    }
    ck_assert_uint_eq(rig->came, rig->sent);
    ck_assert_uint_eq(rig->wrong + rig->downs, 0);
    ck_assert_uint_eq(link_queued_bytes(rig->from), 0);
}

/* Frames of one way keep their order; what is to come behind all has all before it. */
static void check_order(const struct rig *rig) {
    size_t at[MOST], wrong = 0;
    for (size_t i = 0; i < rig->came; i++) {
        at[rig->order[i]] = i;
    }
    for (size_t i = 0; i < rig->came; i++) {
        for (size_t k = i + 1; k < rig->came; k++) {
            bool ordered = rig->ways[i] == rig->ways[k] || rig->ways[k] == LINK_BEHIND;
            wrong += ordered && at[i] > at[k];
        }
    }
    ck_assert_uint_eq(wrong, 0);
}

START_TEST(small_frames_pass_between_pieces) {
    struct rig rig;
    start(&rig);
    send_one(&rig, 1, LINK_IN_ORDER); /* strangers send no pieces */
    send_one(&rig, 1, LINK_IN_ORDER);
    run_until_all_came(&rig);
    send_one(&rig, 3000000, LINK_IN_PIECES);
    turn(&rig);
    ck_assert(link_sends_pieces(rig.from));
    send_one(&rig, 10, LINK_IN_ORDER);
    send_one(&rig, 10, LINK_BEHIND);
    run_until_all_came(&rig);
    const size_t expected[] = {0, 1, 3, 2, 4};
    ck_assert_mem_eq(rig.order, expected, sizeof expected);
    ck_assert_uint_eq(rig.shared, 1);
    ck_assert_uint_eq(link_stats(rig.to)->frames_in, 5);
    stop(&rig);
}
END_TEST

START_TEST(all_sizes_and_ways) {
    struct rig rig;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    start(&rig);
    send_one(&rig, 1, LINK_IN_ORDER);
    send_one(&rig, 1, LINK_IN_ORDER);
    run_until_all_came(&rig);
    while (rig.sent < 60) {
        bool large = prng_chance(&prng, 1, 4);
        size_t len = prng_below(&prng, large ? 5 * PIECE_BYTES : 100);
        send_one(&rig, len, (enum link_way)prng_below(&prng, 3));
        if (prng_chance(&prng, 1, 3)) {
            turn(&rig);
        }
    }
    run_until_all_came(&rig);
    check_order(&rig);
    stop(&rig);
}
END_TEST

/* ---- what arrives ---------------------------------------------------------------------------- */

static struct resp_slice text(const char *s) {
    return (struct resp_slice){(const uint8_t *)s, strlen(s)};
}

static enum rd_err take(struct pieces_in *in, const char *left, const char *bytes) {
    const struct resp_slice argv[] = {text("PIECE"), text(left), text(bytes)};
    ck_assert(pieces_is(argv, 3) && !pieces_is(argv, 2) && !pieces_is(argv + 1, 2));
    return pieces_take(in, argv, 10);
}

START_TEST(pieces_have_to_fit) {
    struct pieces_in in = {0};
    ck_assert_int_eq(take(&in, "7", "abc"), RD_EINCOMPLETE);
    ck_assert_int_eq(take(&in, "4", "def"), RD_EINCOMPLETE);
    ck_assert_int_eq(take(&in, "0", "ghij"), RD_OK);
    ck_assert_mem_eq(buf_data(&in.bytes), "abcdefghij", 10);
    pieces_done(&in);
    ck_assert_int_eq(take(&in, "8", "abc"), RD_ETOOBIG);
    ck_assert_int_eq(take(&in, "18446744073709551615", "abc"), RD_ETOOBIG);
    ck_assert_int_eq(take(&in, "x", "abc"), RD_EPROTO);
    ck_assert_int_eq(take(&in, "3", ""), RD_EPROTO);
    ck_assert_int_eq(take(&in, "3", "abc"), RD_EINCOMPLETE);
    ck_assert_int_eq(take(&in, "1", "d"), RD_EPROTO); /* two are missing */
    ck_assert_int_eq(take(&in, "3", "d"), RD_EPROTO);
    pieces_done(&in);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pieces");
    TCase *group = tcase_create("pieces");
    tcase_add_test(group, small_frames_pass_between_pieces);
    tcase_add_loop_test(group, all_sizes_and_ways, 0, test_share(30));
    tcase_add_test(group, pieces_have_to_fit);
    suite_add_tcase(suite, group);
    return test_run(suite);
}
