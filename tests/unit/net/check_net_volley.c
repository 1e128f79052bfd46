/* Volleys over socket pairs: what comes of each call, in which order, and the same without io_uring. Every test runs twice: the second time
 * the ring has been taken away, as a kernel may refuse it at any time. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/volley.h"
#include "tests/lib/run.h"

enum { PAIRS = VOLLEY_CALLS + 10 };

struct answer {
    struct rig *rig;
    size_t number; /* of the call */
    ssize_t result;
};

struct rig {
    struct volley *volley;
    int near[PAIRS], far[PAIRS];
    struct answer answers[2 * PAIRS];
    size_t asked, answered;
};

static void on_done(void *arg, ssize_t result) {
    struct answer *answer = arg;
    ck_assert_uint_eq(answer->number, answer->rig->answered++); /* in order, once */
    answer->result = result;
}

static struct answer *ask(struct rig *rig) {
    struct answer *answer = &rig->answers[rig->asked];
    *answer = (struct answer){.rig = rig, .number = rig->asked++, .result = -1000};
    return answer;
}

/* Returns the answer's place, filled by the volley. */
static const struct answer *add_read(struct rig *rig, size_t pair, void *to, size_t len) {
    struct answer *answer = ask(rig);
    volley_read(rig->volley, rig->near[pair], to, len, on_done, answer);
    return answer;
}

static const struct answer *add_write(struct rig *rig, size_t pair, const char *text) {
    const struct iovec part = {(void *)text, strlen(text)};
    struct answer *answer = ask(rig);
    volley_write(rig->volley, rig->near[pair], &part, 1, on_done, answer);
    return answer;
}

/* With _i = 1 the ring is closed under the volley's feet. */
static void start(struct rig *rig, int without) {
    memset(rig, 0, sizeof(*rig));
    int next = dup(STDIN_FILENO);
    ck_assert_int_ge(next, 0);
    close(next);
    ck_assert_int_eq(volley_new(&rig->volley), RD_OK);
    if (without && volley_is_joint(rig->volley)) {
        close(next);
    }
    for (size_t i = 0; i < PAIRS; i++) {
        int pair[2];
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
        rig->near[i] = pair[0] == next ? dup(pair[0]) : pair[0]; /* whose number the ring closes */
        rig->far[i] = pair[1] == next ? dup(pair[1]) : pair[1];
    }
}

static void stop(struct rig *rig) {
    volley_free(&rig->volley);
    ck_assert_ptr_null(rig->volley);
    for (size_t i = 0; i < PAIRS; i++) {
        close(rig->near[i]);
        close(rig->far[i]);
    }
}

/* Reads, writes, nothing to read, an end, a broken pipe, no socket: each call has its own answer, and no socket is waited for. */
START_TEST(each_call_has_its_answer) {
    struct rig rig;
    char first[8] = "", second[8] = "", text[8] = "";
    start(&rig, _i);
    ck_assert_int_eq(send(rig.far[0], "hello", 5, 0), 5);
    close(rig.far[3]);
    const struct answer *read = add_read(&rig, 0, first, sizeof first);
    const struct answer *empty = add_read(&rig, 1, second, sizeof second);
    const struct answer *written = add_write(&rig, 2, "abc");
    const struct answer *ended = add_read(&rig, 3, second, sizeof second);
    const struct answer *broken = add_write(&rig, 3, "x");
    const struct answer *none = ask(&rig);
    volley_read(rig.volley, -1, second, sizeof second, on_done, (void *)none);
    const struct answer *after = add_write(&rig, 2, "def");
    ck_assert_uint_eq(rig.answered, 0);
    volley_fire(rig.volley);
    ck_assert_uint_eq(rig.answered, rig.asked);
    ck_assert_int_eq(read->result, 5);
    ck_assert_str_eq(first, "hello");
    ck_assert_int_eq(empty->result, -EAGAIN);
    ck_assert_int_eq(written->result, 3);
    ck_assert_int_eq(ended->result, 0);
    ck_assert_int_eq(broken->result, -EPIPE);
    ck_assert_int_eq(none->result, -EBADF);
    ck_assert_int_eq(after->result, 3);
    ck_assert_int_eq(recv(rig.far[2], text, sizeof text, 0), 6);
    ck_assert_str_eq(text, "abcdef");
    volley_fire(rig.volley); /* nothing to do */
    ck_assert_uint_eq(rig.answered, rig.asked);
    rig.far[3] = dup(rig.far[0]);
    stop(&rig);
}
END_TEST

/* More calls than a volley has room for, again and again: the first ones are fired when the room ends. */
START_TEST(many_calls) {
    struct rig rig;
    start(&rig, _i);
    for (unsigned round = 0; round < 20; round++) {
        char bytes[PAIRS];
        rig.asked = rig.answered = 0;
        for (size_t i = 0; i < PAIRS; i++) {
            char byte = (char)('a' + (i + round) % 26);
            ck_assert_int_eq(send(rig.far[i], &byte, 1, 0), 1);
            add_read(&rig, i, &bytes[i], 1);
        }
        ck_assert_uint_eq(rig.answered, VOLLEY_CALLS);
        volley_fire(rig.volley);
        ck_assert_uint_eq(rig.answered, PAIRS);
        for (size_t i = 0; i < PAIRS; i++) {
            ck_assert_int_eq(rig.answers[i].result, 1);
            ck_assert_int_eq(bytes[i], (char)('a' + (i + round) % 26));
        }
    }
    stop(&rig);
}
END_TEST

/* Writes of many parts are one piece each, however many of them there are. */
START_TEST(parts) {
    struct rig rig;
    char text[4 * VOLLEY_PARTS];
    start(&rig, _i);
    for (size_t pair = 0; pair < 5; pair++) {
        struct iovec pieces[VOLLEY_PARTS];
        for (size_t i = 0; i < VOLLEY_PARTS; i++) {
            pieces[i] = (struct iovec){(void *)&"0123456789"[i % 10], 1};
        }
        volley_write(rig.volley, rig.near[pair], pieces, VOLLEY_PARTS - pair, on_done, ask(&rig));
        memset(pieces, 0, sizeof pieces); /* copied */
    }
    volley_fire(rig.volley);
    for (size_t pair = 0; pair < 5; pair++) {
        ck_assert_int_eq(rig.answers[pair].result, (ssize_t)(VOLLEY_PARTS - pair));
        ck_assert_int_eq(recv(rig.far[pair], text, sizeof text, 0), (ssize_t)(VOLLEY_PARTS - pair));
        for (size_t i = 0; i < VOLLEY_PARTS - pair; i++) {
            ck_assert_int_eq(text[i], "0123456789"[i % 10]);
        }
    }
    stop(&rig);
}
END_TEST

/* A socket that is full takes a part, then nothing, and nobody waits for it. */
START_TEST(full_socket) {
    static char bytes[4 << 20];
    struct rig rig;
    start(&rig, _i);
    const struct iovec all = {bytes, sizeof bytes};
    for (int i = 0; i < 2; i++) {
        volley_write(rig.volley, rig.near[0], &all, 1, on_done, ask(&rig));
        add_write(&rig, 1, "x");
    }
    volley_fire(rig.volley);
    ck_assert_int_gt(rig.answers[0].result, 0);
    ck_assert_int_lt(rig.answers[0].result, (ssize_t)sizeof bytes);
    ck_assert_int_eq(rig.answers[2].result, -EAGAIN);
    ck_assert_int_eq(rig.answers[3].result, 1);
    stop(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("net_volley");
    TCase *tcase = tcase_create("net_volley");
    tcase_add_loop_test(tcase, each_call_has_its_answer, 0, 2);
    tcase_add_loop_test(tcase, many_calls, 0, 2);
    tcase_add_loop_test(tcase, parts, 0, 2);
    tcase_add_loop_test(tcase, full_socket, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
