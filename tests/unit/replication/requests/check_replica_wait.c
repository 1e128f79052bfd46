/* WAIT's list of keys and its state machine, against a table of how many copies each key has. */
#include "replication/requests/read/replica_wait.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "base/prng.h"
#include "base/text.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

enum { KEYS = 4000, HOMES = 3, W = 2 };

struct model {
    struct written written;
    uint8_t copies[KEYS]; /* 0: never written */
    uint64_t now_us;
    unsigned requests, pages;
};

static void write_key(struct model *model, unsigned number, uint8_t copies) {
    char key[16];
    const struct client_request request = {
        .op = CLIENT_WRITE, .key = key, .key_len = (size_t)snprintf(key, sizeof key, "%u", number)};
    static const struct node_conf conf = {.w = W, .homes = {HOMES, HOMES, HOMES}};
    written_note(&model->written, &request, &conf, ++model->now_us);
    model->copies[number] = copies;
}

static void answer(struct model *model, const struct client_request *request,
                   struct client_reply *reply) {
    int64_t number = 0;
    reply->number = HOMES;
    if (request->op == CLIENT_SYNC && request->key_len > 0 &&
        text_i64(request->key, request->key_len, &number) == RD_OK) {
        reply->number = model->copies[number];
    }
    for (unsigned i = 0; request->op == CLIENT_DIFFERENCES && i < KEYS; i++) {
        char key[16];
        if (model->copies[i] == W && reply->err == RD_OK) {
            (void)snprintf(key, sizeof key, "%u", i);
            reply->err = client_reply_add_key(&reply->keys, resp_slice_text(key));
        }
    }
    reply->wait = (struct wait_report){.near = (uint16_t)reply->number, .is_at_end = true};
    model->requests++;
    model->pages += request->op == CLIENT_DIFFERENCES;
}

/* One round. Returns the count; 0 without memory. */
static uint32_t wait_once(struct model *model, uint32_t copies, bool on_disk) {
    const struct replica_wait_conf conf = {copies, on_disk, {HOMES, HOMES, HOMES}, 0};
    struct replica_wait *wait = NULL;
    struct client_request request;
    uint32_t part = 0;
    model->requests = model->pages = 0;
    if (replica_wait_new(&model->written, &conf, &wait) != RD_OK) {
        return 0;
    }
    while (replica_wait_next(wait, model->now_us, &request, &part)) {
        struct client_reply reply = {0};
        answer(model, &request, &reply);
        replica_wait_answer(wait, part, &reply, model->now_us);
        client_reply_release(&reply);
    }
    const uint32_t count = replica_wait_count(wait);
    replica_wait_end(&wait, &model->written);
    return count;
}

static uint32_t least_copies(const struct model *model) {
    uint32_t copies = HOMES;
    for (size_t i = 0; i < KEYS; i++) {
        copies = model->copies[i] != 0 ? (uint32_t)least(copies, model->copies[i]) : copies;
    }
    return copies;
}

START_TEST(the_count_is_that_of_the_poorest_key) {
    struct model model = {0};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (unsigned step = 0; step < 20; step++) {
        for (uint64_t left = UINT64_C(1) << prng_below(&prng, 13); left > 0; left--) {
            write_key(&model, (unsigned)prng_below(&prng, KEYS),
                      prng_chance(&prng, 1, 2000) ? W : HOMES);
        }
        const uint32_t wanted = W + (uint32_t)prng_below(&prng, 2);
        const uint32_t count = wait_once(&model, wanted, prng_chance(&prng, 1, 3));
        ck_assert_uint_le(count, least_copies(&model));
        ck_assert_uint_ge(count, least(wanted, least_copies(&model)));
        for (size_t i = 0; i < KEYS && step % 4 == 3; i++) {
            model.copies[i] = model.copies[i] != 0 ? HOMES : 0;
        }
    }
    written_free(&model.written);
}
END_TEST

START_TEST(acknowledgements_settle_a_wait_for_w_copies) {
    struct model model = {0};
    for (unsigned i = 0; i < KEYS; i++) {
        write_key(&model, i, HOMES);
    }
    ck_assert_uint_lt(written_bytes(&model.written), 1000);
    ck_assert_uint_eq(wait_once(&model, W, false), W);
    ck_assert_uint_eq(model.requests, 1);
    ck_assert_uint_eq(wait_once(&model, W, true), W);
    ck_assert_uint_eq(model.requests, 1);
    written_free(&model.written);
}
END_TEST

START_TEST(a_wait_after_each_write_asks_once_and_keeps_little) {
    struct model model = {0};
    unsigned requests = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        write_key(&model, i, HOMES);
        requests += wait_once(&model, HOMES, false) == HOMES ? model.requests : 0;
    }
    ck_assert_uint_eq(requests, KEYS);
    ck_assert_uint_lt(model.written.key_count, KEYS * 2 / 3);
    written_free(&model.written);
}
END_TEST

START_TEST(a_few_busy_keys_never_fill_the_list) {
    struct model model = {0};
    for (unsigned i = 0; i < KEYS; i++) {
        write_key(&model, i % 100, HOMES);
    }
    ck_assert_uint_eq(wait_once(&model, HOMES, false), HOMES);
    ck_assert_uint_eq(model.requests, 100);
    ck_assert_uint_eq(model.pages, 0);
    written_free(&model.written);
}
END_TEST

START_TEST(without_memory_no_write_is_forgotten) {
    bool has_failed = true;
    for (unsigned n = 1; has_failed; n++) {
        struct model model = {0};
        oom_fail_at(n);
        for (unsigned i = 0; i < 20; i++) {
            write_key(&model, i, i == 0 ? W : HOMES);
        }
        const uint32_t count = wait_once(&model, HOMES, false);
        has_failed = oom_stop();
        ck_assert_uint_le(count, W);
        ck_assert_uint_eq(wait_once(&model, HOMES, false), W);
        model.copies[0] = HOMES;
        ck_assert_uint_eq(wait_once(&model, HOMES, false), HOMES);
        written_free(&model.written);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("replica_wait");
    TCase *tcase = tcase_create("counts");
    tcase_add_loop_test(tcase, the_count_is_that_of_the_poorest_key, 0, 8);
    tcase_add_test(tcase, acknowledgements_settle_a_wait_for_w_copies);
    tcase_add_test(tcase, a_wait_after_each_write_asks_once_and_keeps_little);
    tcase_add_test(tcase, a_few_busy_keys_never_fill_the_list);
    tcase_add_test(tcase, without_memory_no_write_is_forgotten);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
