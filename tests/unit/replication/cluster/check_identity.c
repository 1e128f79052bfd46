/* replication/identity: the age of a disk tells an old copy from a disk that has lost its last commits. */
#include "replication/cluster/identity.h"

#include <string.h>

#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define SECOND_US UINT64_C(1000000)
#define DAY_US (86400 * SECOND_US)
#define SYNCED_US (10 * SECOND_US) /* what was written before that a power failure leaves */
#define ROWS 4000

/* A machine: one process after the other, and what each wrote. */
static struct {
    struct core core;
    struct identity identity;
    struct member self;
    struct effects effects;
    struct blob *rows[ROWS];
    uint64_t at_us[ROWS];
    size_t count;
    uint64_t now_us, booted_us;
    uint64_t known; /* the highest generation that others have heard of */
} it;

static void setup(void) {
    memset(&it, 0, sizeof it);
    it.core.conf.tombstone_grace_ms = DAY_US / 1000;
    it.core.effects = &it.effects;
    it.now_us = DAY_US;
    prng_seed(&it.core.prng, 1);
}

static void teardown(void) {
    effects_free(&it.effects);
    for (size_t i = 0; i < it.count; i++)
        blob_unref(it.rows[i]);
}

static void tick(void) {
    it.core.now.mono_us = it.now_us - it.booted_us;
    it.core.now.wall_us = it.now_us + UINT64_C(1700000000000000);
    identity_tick(&it.identity, &it.core, &it.self);
    if (it.identity.dirty) {
        MUST(it.count < ROWS && identity_flush(&it.identity, &it.core));
        it.rows[it.count] = blob_ref(it.effects.items[0].store_put.value);
        it.at_us[it.count++] = it.now_us;
        effects_clear(&it.effects);
        it.identity.stored = true;
    }
    it.known = it.self.generation > it.known ? it.self.generation : it.known;
}

/* Starts with the row that the disk has now. */
static void start(void) {
    char reason[256];
    struct blob *row = it.count == 0 ? NULL : it.rows[it.count - 1];
    it.identity = (struct identity){0};
    it.booted_us = it.now_us;
    MUST(identity_init(&it.identity, &it.core, row, reason) == RD_OK);
    it.self.generation = it.core.generation;
}

static void lose_unsynced(void) {
    while (it.count > 1 && it.at_us[it.count - 1] + SYNCED_US > it.now_us)
        blob_unref(it.rows[--it.count]);
}

static void run_for(uint64_t us) {
    for (uint64_t until = it.now_us + us; it.now_us < until; it.now_us += 5 * SECOND_US)
        tick();
}

START_TEST(a_disk_ages_each_half_of_the_grace) {
    start();
    run_for(10 * DAY_US);
    ck_assert_uint_eq(it.self.generation >> MEMBER_AGE_SHIFT, 19);
    ck_assert_uint_eq(it.core.generation, it.self.generation);
    uint64_t before = it.self.generation;
    start();
    ck_assert_uint_gt(it.self.generation, before);
    ck_assert_uint_eq(it.self.generation >> MEMBER_AGE_SHIFT, 19);
}
END_TEST

/* Others remember a start that a backup has not: who comes with that is not taken for the same. */
START_TEST(two_starts_of_one_disk_differ) {
    start();
    run_for(SECOND_US);
    unsigned equal = 0;
    for (int i = 0; i < 100; i++) {
        struct blob *backup = blob_ref(it.rows[it.count - 1]);
        start();
        uint64_t remembered = it.self.generation;
        blob_unref(it.rows[it.count - 1]);
        it.rows[it.count - 1] = backup;
        start();
        equal += it.self.generation == remembered;
    }
    ck_assert_uint_le(equal, 2); /* of 1024 steps */
}
END_TEST

/* It is restarted each hour, and off for most of the day. */
START_TEST(so_does_one_that_is_restarted_often) {
    for (int i = 0; i < 240; i++) {
        start();
        run_for(3600 * SECOND_US);
    }
    ck_assert_uint_ge(it.self.generation >> MEMBER_AGE_SHIFT, 18);
}
END_TEST

/* Power fails at any time, also again and again: no disk that lost what was not synced counts as an old copy. */
START_TEST(lost_commits_are_no_old_copy) {
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i + 1);
    for (int starts = 0; starts < 600; starts++) {
        start();
        MUST(!identity_is_outdated(it.self.generation, it.known));
        it.self.generation = it.known >= it.self.generation ? it.known + 1 : it.self.generation;
        run_for(prng_below(&prng, prng_below(&prng, 4) == 0 ? DAY_US : 100 * SECOND_US));
        if (prng_below(&prng, 3) > 0)
            lose_unsynced();
        it.now_us += prng_below(&prng, prng_below(&prng, 3) == 0 ? 3 * DAY_US : SECOND_US);
    }
}
END_TEST

START_TEST(a_copy_older_than_the_grace_is) {
    start();
    run_for(3 * DAY_US + (uint64_t)_i * 7777 * SECOND_US);
    size_t then = it.count;
    run_for(DAY_US + 10 * SECOND_US);
    while (it.count > then)
        blob_unref(it.rows[--it.count]);
    start();
    tick();
    ck_assert(identity_is_outdated(it.self.generation, it.known));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("identity");
    TCase *tcase = tcase_create("age");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_disk_ages_each_half_of_the_grace);
    tcase_add_test(tcase, two_starts_of_one_disk_differ);
    tcase_add_test(tcase, so_does_one_that_is_restarted_often);
    tcase_add_loop_test(tcase, lost_commits_are_no_old_copy, 0, 20);
    tcase_add_loop_test(tcase, a_copy_older_than_the_grace_is, 0, 12);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
