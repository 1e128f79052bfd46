/* Links that change to TLS with a pre-shared key. Each of two links has a socket pair to the test,
 * which passes their bytes on and keeps a copy. */
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "net/link.h"
#include "net/socket.h"
#include "net/tls.h"
#include "tests/lib/certificates.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define FRAME "*1\r\n$8\r\ntreasure\r\n"
#define TURNS 16        /* more than a handshake and a frame need */
#define RECORD_EXTRA 22 /* bytes of a record's header, type and tag */
#define KEY_UPDATE_BYTES (RECORD_EXTRA + 5)

enum { DIALLER, ACCEPTOR };

struct end {
    struct link *link;
    struct tls *tls; /* the link's */
    int fd, far;
    size_t plain_frames, encrypted_frames;
    bool starts_tls_at_frame;
    char down[256]; /* why; empty: it stands */
    struct buf said;
};

static struct {
    struct event_base *base;
    struct volley *volley;
    struct tls_context *context;
    struct end ends[2];
} rig;

static const uint8_t keys[4][TLS_KEY_BYTES] = {{1}, {2}, {3}, {4}};

static struct tls *make_session(size_t side, size_t first_key, size_t count) {
    struct end *end = &rig.ends[side];
    ck_assert_int_eq(tls_new_keyed(rig.context, end->fd,
                                   side == DIALLER ? TLS_DIALLED : TLS_ACCEPTED, keys[first_key],
                                   count, &end->tls),
                     RD_OK);
    return end->tls;
}

static void on_frame(void *arg, struct link *link, const struct resp_slice *argv, size_t argc) {
    struct end *end = arg;
    ck_assert(argc == 1 && resp_slice_equal(argv[0], resp_slice_text("treasure")));
    end->plain_frames += link_session(link) == NULL;
    end->encrypted_frames += link_session(link) != NULL;
    if (end->starts_tls_at_frame) {
        end->starts_tls_at_frame = false;
        link_start_tls(link, make_session(DIALLER, 0, 1));
    }
}

static void on_down(void *arg, struct link *link, enum rd_err err, const char *reason) {
    struct end *end = arg;
    (void)link, (void)err;
    snprintf(end->down, sizeof end->down, "%s", reason);
}

static void setup(void) {
    char reason[TLS_REASON_BYTES];
    memset(&rig, 0, sizeof rig);
    rig.base = event_base_new();
    ck_assert_int_eq(volley_new(&rig.volley), RD_OK);
    ck_assert_msg(tls_context_new_keyed(&rig.context, reason) == RD_OK, "%s", reason);
    for (size_t i = 0; i < 2; i++) {
        struct end *end = &rig.ends[i];
        const struct link_handler handler = {.on_frame = on_frame, .on_down = on_down, .arg = end};
        int pair[2];
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
        ck_assert(socket_prepare(pair[0]) && socket_prepare(pair[1]));
        end->fd = pair[0];
        end->far = pair[1];
        ck_assert_int_eq(link_new(rig.base, rig.volley, end->fd, NULL, &handler, &end->link),
                         RD_OK);
    }
}

static void teardown(void) {
    for (size_t i = 0; i < 2; i++) {
        link_free(&rig.ends[i].link);
        close(rig.ends[i].far);
        buf_free(&rig.ends[i].said);
    }
    tls_context_free(&rig.context);
    volley_free(&rig.volley);
    event_base_free(rig.base);
}

static void inject(size_t side, const void *bytes, size_t len) {
    ck_assert_int_eq(send(rig.ends[side].far, bytes, len, MSG_NOSIGNAL), (ssize_t)len);
}

static void run(void) {
    uint8_t bytes[4096];
    for (unsigned turn = 0; turn < 2 * TURNS; turn++) {
        struct end *end = &rig.ends[turn % 2];
        link_flush(end->link);
        volley_fire(rig.volley);
        const ssize_t n = recv(end->far, bytes, sizeof bytes, MSG_DONTWAIT);
        if (n > 0) {
            ck_assert_int_eq(buf_append(&end->said, bytes, (size_t)n), RD_OK);
            inject(1 - turn % 2, bytes, (size_t)n);
        }
        ck_assert_int_ge(event_base_loop(rig.base, EVLOOP_ONCE | EVLOOP_NONBLOCK), 0);
        volley_fire(rig.volley);
    }
}

static void say(size_t side) {
    struct blob *frame = NULL;
    ck_assert_int_eq(blob_new(FRAME, strlen(FRAME), &frame), RD_OK);
    ck_assert_int_eq(link_send(rig.ends[side].link, frame), RD_OK);
    blob_unref(frame);
}

/* The acceptor has the first three keys. */
static void encrypt_with(size_t diallers_key) {
    link_offer_tls(rig.ends[ACCEPTOR].link, make_session(ACCEPTOR, 0, 3));
    link_start_tls(rig.ends[DIALLER].link, make_session(DIALLER, diallers_key, 1));
}

START_TEST(frames_pass_only_with_a_common_key) {
    encrypt_with((size_t)_i);
    say(DIALLER);
    run();
    if (rig.ends[ACCEPTOR].encrypted_frames > 0) {
        say(ACCEPTOR);
        run();
    }
    for (size_t i = 0; i < 2; i++) {
        const struct end *end = &rig.ends[i];
        ck_assert_uint_eq(end->encrypted_frames, _i < 3);
        ck_assert_uint_eq(end->plain_frames, 0);
        ck_assert_int_eq(end->down[0] != '\0', _i == 3);
        ck_assert_ptr_null(memmem(buf_data(&end->said), buf_len(&end->said), "treasure", 8));
    }
}
END_TEST

START_TEST(an_offer_may_be_answered_in_plain_text) {
    link_offer_tls(rig.ends[ACCEPTOR].link, make_session(ACCEPTOR, 0, 1));
    say(DIALLER);
    run();
    ck_assert_uint_eq(rig.ends[ACCEPTOR].plain_frames, 1);
    ck_assert_ptr_null(link_session(rig.ends[ACCEPTOR].link));
}
END_TEST

/* Behind the frame at which the dialler changes come a whole frame, or the beginning of one. */
START_TEST(bytes_from_before_never_count_as_encrypted) {
    struct end *dialler = &rig.ends[DIALLER];
    dialler->starts_tls_at_frame = true;
    link_offer_tls(rig.ends[ACCEPTOR].link, make_session(ACCEPTOR, 0, 1));
    inject(DIALLER, FRAME FRAME, strlen(FRAME FRAME) - (size_t)_i);
    run();
    ck_assert_uint_eq(dialler->plain_frames, 2 - (size_t)_i);
    ck_assert_uint_eq(dialler->encrypted_frames, 0);
    ck_assert_str_eq(dialler->down, _i == 0 ? "" : "it sent plain text where TLS begins");
}
END_TEST

START_TEST(a_certificate_is_refused_in_place_of_the_key) {
    char folder[] = "/tmp/check_net_keyed.XXXXXX", cert[64], key[64], reason[TLS_REASON_BYTES];
    struct tls_context *context = NULL;
    struct tls *tls = NULL;
    ck_assert_ptr_nonnull(mkdtemp(folder));
    certificates_make(folder);
    snprintf(cert, sizeof cert, "%s/node.crt", folder);
    snprintf(key, sizeof key, "%s/node.key", folder);
    const struct tls_files files = {.cert = cert, .key = key, .ca = ""};
    ck_assert_int_eq(tls_context_new(&files, &context, reason), RD_OK);
    snprintf(cert, sizeof cert, "rm -r %s", folder);
    ck_assert_int_eq(system(cert), 0); /* NOLINT(cert-env33-c): a name of our own */
    ck_assert_int_eq(tls_new(context, rig.ends[ACCEPTOR].fd, TLS_ACCEPTED, TLS_AUTH_NO, &tls),
                     RD_OK);
    link_start_tls(rig.ends[ACCEPTOR].link, tls);
    link_start_tls(rig.ends[DIALLER].link, make_session(DIALLER, 0, 1));
    say(DIALLER);
    run();
    ck_assert_ptr_nonnull(strstr(rig.ends[DIALLER].down, "its certificate is refused"));
    ck_assert_uint_eq(rig.ends[ACCEPTOR].encrypted_frames, 0);
    link_free(&rig.ends[ACCEPTOR].link);
    tls_context_free(&context);
}
END_TEST

START_TEST(traffic_keys_are_updated) {
    encrypt_with(0);
    run();
    for (size_t side = 0; side < 2; side++) {
        const size_t before = buf_len(&rig.ends[side].said);
        tls_limit_key(rig.ends[side].tls, 3);
        for (unsigned i = 0; i < 10; i++) {
            say(side);
            run();
        }
        ck_assert_uint_eq(rig.ends[1 - side].encrypted_frames, 10);
        ck_assert_uint_eq(buf_len(&rig.ends[side].said) - before,
                          10 * (strlen(FRAME) + RECORD_EXTRA) + 3 * KEY_UPDATE_BYTES);
    }
}
END_TEST

static void find_binding(uint8_t out[TLS_BINDING_BYTES]) {
    uint8_t other[TLS_BINDING_BYTES];
    encrypt_with(0);
    run();
    ck_assert(tls_channel_binding(rig.ends[DIALLER].tls, out));
    ck_assert(tls_channel_binding(rig.ends[ACCEPTOR].tls, other));
    ck_assert_mem_eq(out, other, sizeof other);
}

START_TEST(each_session_has_its_own_binding) {
    uint8_t first[TLS_BINDING_BYTES], second[TLS_BINDING_BYTES];
    find_binding(first);
    teardown();
    setup();
    find_binding(second);
    ck_assert_mem_ne(first, second, sizeof first);
}
END_TEST

START_TEST(each_allocation_fails_once) {
    unsigned failures = 0;
    for (bool has_failed = true; has_failed; failures += has_failed) {
        char reason[TLS_REASON_BYTES];
        struct tls_context *context = NULL;
        struct tls *tls = NULL;
        oom_fail_at(failures + 1);
        enum rd_err err = tls_context_new_keyed(&context, reason);
        if (err == RD_OK) {
            err = tls_new_keyed(context, rig.ends[DIALLER].fd, TLS_DIALLED, keys[0], 1, &tls);
        }
        has_failed = oom_stop() == 1;
        ck_assert_int_eq(err, has_failed ? RD_ENOMEM : RD_OK);
        tls_free(&tls);
        tls_context_free(&context);
    }
    ck_assert_uint_ge(failures, 3);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("net/keyed");
    TCase *tests = tcase_create("keyed");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, frames_pass_only_with_a_common_key, 0, 4);
    tcase_add_test(tests, an_offer_may_be_answered_in_plain_text);
    tcase_add_loop_test(tests, bytes_from_before_never_count_as_encrypted, 0, 2);
    tcase_add_test(tests, a_certificate_is_refused_in_place_of_the_key);
    tcase_add_test(tests, traffic_keys_are_updated);
    tcase_add_test(tests, each_session_has_its_own_binding);
    tcase_add_test(tests, each_allocation_fails_once);
    suite_add_tcase(suite, tests);
    return test_run(suite);
}
