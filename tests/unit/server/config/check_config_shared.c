/* server/config/config_shared: which settings go to peers, and which are taken from them. */
#include "server/config/config_shared.h"

#include <string.h>

#include "base/prng.h"
#include "replication/core/effects.h"
#include "server/config/config_load.h"
#include "server/config/config_table.h"
#include "tests/lib/run.h"

#define FUZZ_ROUNDS 5000

static struct config *fresh(void) {
    struct config *config = NULL;
    ck_assert_int_eq(config_new(&config), RD_OK);
    return config;
}

static void add(struct buf *pairs, const char *name, const char *value) {
    ck_assert_int_eq(client_reply_add_key(pairs, resp_slice_text(name)), RD_OK);
    ck_assert_int_eq(client_reply_add_key(pairs, resp_slice_text(value)), RD_OK);
}

static void add_all_shared(const struct config *config, struct buf *pairs) {
    size_t count;
    const struct config_directive *directives = config_directives(&count);
    for (size_t i = 0; i < count; i++) {
        const size_t before = buf_len(pairs);
        ck_assert_int_eq(config_shared_add(config, resp_slice_text(directives[i].name), pairs),
                         RD_OK);
        ck_assert((buf_len(pairs) > before) == (directives[i].change == CONFIG_SHARED));
    }
}

START_TEST(all_shared_settings_go_there_and_back) {
    struct config *sender = fresh();
    struct config *receiver = fresh();
    struct buf sent = {0};
    struct buf taken = {0};
    char reason[CONFIG_REASON_BYTES];
    sender->max_data_bytes = 1;
    add_all_shared(sender, &sent);
    ck_assert_int_eq(config_shared_take(receiver, &sent, reason), RD_OK);
    ck_assert_int_eq(receiver->max_data_bytes, 1);
    add_all_shared(receiver, &taken);
    ck_assert(resp_slice_equal(resp_slice_of(&sent), resp_slice_of(&taken)));
    buf_free(&sent);
    buf_free(&taken);
    config_free(&sender);
    config_free(&receiver);
}
END_TEST

START_TEST(settings_of_one_machine_are_neither_sent_nor_taken) {
    static const char *const names[] = {
        "cluster-secret", "protected-mode", "tls-cert-file", "tls-auth-clients", "dir",
        "port",           "loglevel",       "unknown"};
    struct config *config = fresh();
    char reason[CONFIG_REASON_BYTES];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct buf pairs = {0};
        ck_assert_int_eq(config_shared_add(config, resp_slice_text(names[i]), &pairs), RD_OK);
        ck_assert_uint_eq(buf_len(&pairs), 0);
        add(&pairs, "timeout", "5");
        add(&pairs, names[i], "no");
        ck_assert_int_eq(config_shared_take(config, &pairs, reason), RD_EREFUSED);
        ck_assert_ptr_nonnull(strstr(reason, names[i]));
        ck_assert_int_eq(config->timeout_s, 0);
        buf_free(&pairs);
    }
    config_free(&config);
}
END_TEST

START_TEST(damaged_pairs_change_all_or_nothing) {
    struct config *config = fresh();
    struct buf whole = {0};
    struct prng prng;
    unsigned refused = 0;
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    config->max_data_bytes = 1;
    add_all_shared(config, &whole);
    for (unsigned round = 0; round < FUZZ_ROUNDS; round++) {
        struct buf pairs = {0};
        char reason[CONFIG_REASON_BYTES] = "";
        const uint8_t noise = (uint8_t)prng_u64(&prng);
        const size_t at = prng_below(&prng, buf_len(&whole));
        wrong += buf_append(&pairs, buf_data(&whole), at) != RD_OK;
        wrong += buf_append(&pairs, &noise, round % 2) != RD_OK;
        if (round % 3 != 0)
            wrong +=
                buf_append(&pairs, buf_data(&whole) + at + 1, buf_len(&whole) - at - 1) != RD_OK;
        config->max_data_bytes = 0;
        if (config_shared_take(config, &pairs, reason) != RD_OK) {
            refused++;
            wrong += config->max_data_bytes != 0 || reason[0] == '\0';
        }
        buf_free(&pairs);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_gt(refused, 0);
    ck_assert_uint_lt(refused, FUZZ_ROUNDS);
    buf_free(&whole);
    config_free(&config);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("config_shared");
    TCase *tcase = tcase_create("shared");
    tcase_add_test(tcase, all_shared_settings_go_there_and_back);
    tcase_add_test(tcase, settings_of_one_machine_are_neither_sent_nor_taken);
    tcase_add_test(tcase, damaged_pairs_change_all_or_nothing);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
