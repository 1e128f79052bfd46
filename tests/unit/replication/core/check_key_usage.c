/* replication/core/key_usage and eviction/victims, against an array; and read_times. */
#include "replication/core/usage/key_usage.h"

#include <stdio.h>

#include "replication/core/usage/read_times.h"
#include "replication/eviction/victims.h"
#include "replication/values/ring/database.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define KEYS 300
#define DATABASES 3
#define KEY_BYTES (DATABASE_HEAD_BYTES + 16)

struct model {
    uint64_t bytes;
    bool expires;
    bool is_flushed;
};

/* Its database is the number modulo DATABASES. Some are spread. */
static struct resp_slice name_of(unsigned number, uint8_t room[KEY_BYTES]) {
    char name[16];
    snprintf(name, sizeof name, "k%u", number);
    const size_t len = database_write_key(number % DATABASES, resp_slice_text(name), room);
    if (number % DATABASES != 0 && number % 2 == 0) {
        database_swap_head(room);
    }
    return (struct resp_slice){room, len};
}

/* Stores the row of a random key, or deletes it. Some allocations fail. */
static void change(struct key_usage *usage, struct model *keys, struct prng *prng) {
    uint8_t room[KEY_BYTES];
    const unsigned number = (unsigned)prng_below(prng, KEYS);
    const struct row_usage row = {.bytes = prng_below(prng, 3) * 100,
                                  .digest = prng_u64(prng),
                                  .expires_ms = prng_below(prng, 2)};
    oom_fail_at(1 + (unsigned)prng_below(prng, 8));
    const enum rd_err err = key_usage_store(usage, name_of(number, room), &row, prng);
    (void)oom_stop();
    if (err == RD_OK) {
        keys[number] = (struct model){.bytes = row.bytes, .expires = row.expires_ms != 0};
    }
}

/* Flushes a database, or with DATABASES revives all. */
static void flush(struct key_usage *usage, struct model *keys, uint32_t database) {
    for (unsigned i = 0; i < KEYS; i++) {
        keys[i].is_flushed =
            database < DATABASES && (keys[i].is_flushed || i % DATABASES == database);
    }
    if (database < DATABASES) {
        key_usage_flush(usage, database);
    } else {
        key_usage_revive(usage);
    }
}

/* A sample of all has each key that counts. */
static bool samples_all(const struct key_usage *usage, uint32_t database, struct prng *prng) {
    struct key_record *records[KEYS];
    uint64_t bytes = 0;
    for (size_t i =
             key_usage_sample(usage, database, KEYS_EXPIRING, KEYS_LASTING, KEYS, prng, records);
         i > 0; i--) {
        const struct key_record *found = key_usage_find(usage, key_record_name(records[i - 1]));
        bytes += found != NULL ? key_record_bytes(found) : 0;
    }
    return bytes == key_usage_sums(usage, database)->bytes;
}

/* Sets one database apart, or with DATABASES none. Sometimes the others lose their limit. */
static void set_apart(struct key_usage *usage, struct model *keys, struct prng *prng) {
    const uint32_t database = (uint32_t)prng_below(prng, DATABASES + 1);
    struct database_set apart = {0};
    (void)database_set_add(&apart, database);
    key_usage_set_apart(usage, &apart);
    if (prng_chance(prng, 1, 4)) {
        key_usage_drop_others(usage);
        for (unsigned i = 0; i < KEYS; i++) {
            keys[i] = i % DATABASES == database ? keys[i] : (struct model){0};
        }
    }
}

static bool agrees(const struct key_usage *usage, const struct model *keys, uint32_t database) {
    const struct usage_sums *sums = key_usage_sums(usage, database);
    struct usage_sums wanted = {0};
    uint32_t records = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        const bool belongs = database == OTHER_DATABASES
                                 ? !database_set_has(&usage->apart, i % DATABASES)
                                 : i % DATABASES == database;
        records += keys[i].bytes > 0;
        if (belongs && keys[i].bytes > 0 && !keys[i].is_flushed) {
            wanted.bytes += keys[i].bytes;
            wanted.listed[keys[i].expires ? KEYS_EXPIRING : KEYS_LASTING]++;
        }
    }
    return sums->bytes == wanted.bytes &&
           sums->listed[KEYS_EXPIRING] == wanted.listed[KEYS_EXPIRING] &&
           sums->listed[KEYS_LASTING] == wanted.listed[KEYS_LASTING] &&
           (usage->keeps_deleted || usage->flushed_count > 0 || usage->table.count == records);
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
        if (i % 100 == 0) {
            flush(&usage, keys, (uint32_t)prng_below(&prng, DATABASES + 1));
            set_apart(&usage, keys, &prng);
            wrong += !samples_all(&usage, OTHER_DATABASES, &prng) || !samples_all(&usage, 1, &prng);
        }
        wrong += !agrees(&usage, keys, i % 2 == 0 ? OTHER_DATABASES : i % DATABASES);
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
    const struct size_limit limit = {1, POLICY_ALLKEYS_LRU, OTHER_DATABASES};
    struct key_usage usage = {0};
    struct victims victims = {0};
    struct prng prng;
    uint8_t room[KEY_BYTES];
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < 32; i++) {
        const struct row_usage row = {100, 1, 1000 + i, i == 31 ? 1500 : 0};
        ck_assert_int_eq(key_usage_store(&usage, name_of(i, room), &row, &prng), RD_OK);
    }
    struct key_record *first = victims_take(&victims, &usage, &limit, 2000, &prng);
    ck_assert_ptr_eq(first, key_usage_find(&usage, name_of(31, room)));
    key_usage_set_leaving(&usage, first, true);
    ck_assert_uint_eq(usage.others.leaving_bytes, 100);
    key_record_use(key_usage_find(&usage, name_of(0, room)), 2000, &prng);
    ck_assert_ptr_eq(victims_take(&victims, &usage, &limit, 2000, &prng),
                     key_usage_find(&usage, name_of(1, room)));
    victims_clear(&victims);
    key_usage_clear(&usage);
}
END_TEST

/* Each second another key is read at one node, whose reports a second node merges. */
START_TEST(no_key_seems_older_than_its_last_read) {
    enum { SECOND_US = 1000000 };
    struct read_times own = {.all_us = 1}, peer = {.all_us = 1};
    uint8_t room[KEY_BYTES];
    unsigned older = 0, much_younger = 0;
    for (unsigned i = 1; i <= KEYS; i++) {
        for (unsigned read = 0; read < 2; read++) {
            read_times_note(&own, name_of(i, room), (uint64_t)i * SECOND_US);
            older += read_times_idle_ms(&own, read_times_bucket(name_of(i, room)),
                                        (uint64_t)i * SECOND_US) > 0;
            read_times_renew(&own, (uint64_t)i * SECOND_US);
        }
        ck_assert_uint_eq(buf_len(&own.renewed), 4); /* the second read is no news */
        ck_assert_int_eq(
            read_times_merge(&peer, resp_slice_of(&own.renewed), 0, (uint64_t)i * SECOND_US),
            RD_OK);
        buf_truncate(&own.renewed, 0);
    }
    for (unsigned i = 0; i < 2 * KEYS; i++) { /* key 0 has never been read */
        const uint64_t true_ms = (KEYS - (i / 2)) * UINT64_C(1000);
        const uint64_t idle_ms =
            read_times_idle_ms(i % 2 == 0 ? &own : &peer, read_times_bucket(name_of(i / 2, room)),
                               (uint64_t)KEYS * SECOND_US);
        older += idle_ms > true_ms;
        much_younger += idle_ms + 300 < true_ms;
    }
    ck_assert_uint_eq(older, 0);
    ck_assert_uint_eq(much_younger, 0);
    ck_assert_int_eq(read_times_merge(&peer, resp_slice_text("abcd"), 0, 1), RD_EPROTO);
    ck_assert_int_eq(read_times_merge(&peer, resp_slice_text("a"), 0, 1), RD_EPROTO);
    read_times_free(&own);
    read_times_free(&peer);
}
END_TEST

START_TEST(a_full_list_loses_no_read) {
    struct read_times times = {.all_us = 1};
    read_times_note(&times, resp_slice_text("first"), 9000000);
    for (unsigned i = 0; i < READ_TIMES_MOST_NOTED; i++)
        read_times_note(&times, resp_slice_text("busy"), 9000000);
    ck_assert_uint_eq(times.noted_count, 1);
    ck_assert_uint_eq(
        read_times_idle_ms(&times, read_times_bucket(resp_slice_text("first")), 9000000), 0);
    ck_assert_uint_gt(
        read_times_idle_ms(&times, read_times_bucket(resp_slice_text("other")), 9000000), 8000);
    read_times_free(&times);
}
END_TEST

START_TEST(a_read_without_memory_counts_for_all_keys) {
    for (unsigned failing = 1; failing <= 3; failing++) { /* the list, the times, the report */
        struct read_times times = {.all_us = 1};
        oom_fail_at(failing);
        read_times_note(&times, resp_slice_text("k"), 9000000);
        read_times_renew(&times, 9000000);
        (void)oom_stop();
        ck_assert_uint_eq(
            read_times_idle_ms(&times, read_times_bucket(resp_slice_text("other")), 9000000), 0);
        read_times_free(&times);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("key_usage");
    TCase *tcase = tcase_create("key_usage");
    tcase_add_test(tcase, sizes_follow_rows);
    tcase_add_test(tcase, frequency_grows_slowly_and_decays);
    tcase_add_test(tcase, a_drawn_key_that_is_used_stays);
    tcase_add_test(tcase, no_key_seems_older_than_its_last_read);
    tcase_add_test(tcase, a_full_list_loses_no_read);
    tcase_add_test(tcase, a_read_without_memory_counts_for_all_keys);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
