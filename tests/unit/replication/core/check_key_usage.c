/* replication/core/key_usage and eviction/victims, against an array. */
#include "replication/core/usage/key_usage.h"

#include <stdio.h>

#include "replication/eviction/victims.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define KEYS 300

struct model {
    uint64_t bytes;
    bool expires;
};

static struct resp_slice name_of(unsigned number, char room[16]) {
    snprintf(room, 16, "k%u", number);
    return resp_slice_text(room);
}

/* Stores the row of a random key, or deletes it. Some allocations fail. */
static void change(struct key_usage *usage, struct model *keys, struct prng *prng) {
    char room[16];
    const unsigned number = (unsigned)prng_below(prng, KEYS);
    const struct row_usage row = {.bytes = prng_below(prng, 3) * 100,
                                  .digest = prng_u64(prng),
                                  .expires_ms = prng_below(prng, 2)};
    oom_fail_at(1 + (unsigned)prng_below(prng, 8));
    const enum rd_err err = key_usage_store(usage, name_of(number, room), &row, prng);
    (void)oom_stop();
    if (err == RD_OK) {
        keys[number].bytes = row.bytes;
        keys[number].expires = row.expires_ms != 0;
    }
}

static bool agrees(const struct key_usage *usage, const struct model *keys) {
    uint64_t bytes = 0;
    uint32_t listed[KEY_LISTS] = {0};
    uint32_t records = 0;
    for (const struct model *key = keys; key < keys + KEYS; key++) {
        records += key->bytes > 0;
        bytes += key->bytes;
        listed[key->expires ? KEYS_EXPIRING : KEYS_LASTING] += key->bytes > 0;
    }
    return usage->bytes == bytes && usage->lists[KEYS_EXPIRING].count == listed[KEYS_EXPIRING] &&
           usage->lists[KEYS_LASTING].count == listed[KEYS_LASTING] &&
           (usage->keeps_deleted || usage->table.count == records);
}

START_TEST(sizes_follow_rows) {
    struct model keys[KEYS] = {0};
    struct key_usage usage = {.keeps_deleted = true};
    struct prng prng;
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < 10000; i++) {
        change(&usage, keys, &prng);
        if (i == 1000) {
            key_usage_drop_deleted(&usage);
        }
        wrong += !agrees(&usage, keys);
    }
    ck_assert_uint_eq(wrong, 0);
    key_usage_clear(&usage);
}
END_TEST

START_TEST(frequency_grows_slowly_and_decays) {
    struct key_record record = {.frequency = KEY_USAGE_FIRST_FREQUENCY};
    struct prng prng;
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < 1000; i++) {
        key_record_use(&record, 1, &prng);
    }
    ck_assert(record.frequency > 12 && record.frequency < 26);
    ck_assert_uint_eq(key_record_frequency(&record, 1 + 3 * KEY_USAGE_DECAY_MS),
                      record.frequency - 3U);
    ck_assert_uint_eq(key_record_frequency(&record, UINT32_MAX), 0);
    record.frequency = UINT8_MAX;
    for (unsigned i = 0; i < 20000; i++) {
        key_record_use(&record, 1, &prng);
    }
    ck_assert_uint_eq(record.frequency, UINT8_MAX);
}
END_TEST

/* k0 to k31 were written in this order, and k31 has expired. Two of 32 are kept of a sample. */
START_TEST(a_drawn_key_that_is_used_stays) {
    struct memory_limit limit = {.policy = POLICY_ALLKEYS_LRU};
    struct victims victims = {0};
    struct prng prng;
    char room[16];
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < 32; i++) {
        const struct row_usage row = {100, 1, 1000 + i, i == 31 ? 1500 : 0};
        ck_assert_int_eq(key_usage_store(&limit.usage, name_of(i, room), &row, &prng), RD_OK);
    }
    struct key_record *first = victims_take(&victims, &limit, 2000, &prng);
    ck_assert_ptr_eq(first, key_usage_find(&limit.usage, name_of(31, room)));
    key_usage_set_leaving(&limit.usage, first, true);
    ck_assert_uint_eq(limit.usage.leaving_bytes, 100);
    key_record_use(key_usage_find(&limit.usage, name_of(0, room)), 2000, &prng);
    ck_assert_ptr_eq(victims_take(&victims, &limit, 2000, &prng),
                     key_usage_find(&limit.usage, name_of(1, room)));
    victims_clear(&victims);
    key_usage_clear(&limit.usage);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("key_usage");
    TCase *tcase = tcase_create("key_usage");
    tcase_add_test(tcase, sizes_follow_rows);
    tcase_add_test(tcase, frequency_grows_slowly_and_decays);
    tcase_add_test(tcase, a_drawn_key_that_is_used_stays);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
