/* replication/repair/slot_parts: a descent between two sets of keys lists every key that differs
 * and few others; sums and ranges that a peer has made up. */
#include "replication/repair/slot_parts.h"

#include <stdlib.h>

#include "base/prng.h"
#include "tests/lib/run.h"

#define SLOT 77
#define KEYS 5000

static int part_of(struct slot_range range, const uint32_t *key) {
    return slot_range_part(range, SLOT, (struct resp_slice){(const uint8_t *)key, sizeof *key});
}

/* Key k has digests[side][k]; 0: that side lacks it. The other side's sums go through the codec. */
static void sum_up(struct slot_descent *descent, uint64_t digests[2][KEYS]) {
    struct slot_sums theirs = {0};
    struct slot_sums *const sums[] = {&descent->mine, &theirs};
    struct buf packed = {0};
    for (uint32_t key = 0; key < KEYS; key++) {
        int part = part_of(descent->step.range, &key);
        for (int side = 0; side < 2 && part >= 0 && part < SLOT_PARTS; side++) {
            sums[side]->hashes[part] ^= digests[side][key];
            sums[side]->counts[part] += digests[side][key] != 0;
        }
    }
    ck_assert_int_eq(slot_sums_pack(&theirs, &packed), RD_OK);
    ck_assert_int_eq(slot_sums_add(&descent->theirs, resp_slice_of(&packed)), RD_OK);
    slot_descent_reach(descent, SLOT_PARTS, NULL);
    buf_free(&packed);
}

START_TEST(what_differs_is_listed_once) {
    static const unsigned changes[] = {0, 1, 5, 40, KEYS};
    static uint64_t digests[2][KEYS];
    uint8_t listed[KEYS] = {0};
    unsigned wrong = 0, all_listed = 0;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t key = 0; key < KEYS; key++) {
        digests[0][key] = digests[1][key] = 1 + prng_below(&prng, UINT64_MAX);
    }
    for (unsigned i = 0; i < changes[_i]; i++) {
        uint64_t digest = i % 2 == 0 ? 0 : 1 + prng_below(&prng, UINT64_MAX);
        digests[i / 2 % 2][prng_below(&prng, KEYS)] = digest;
    }
    struct slot_descent *descent = calloc(1, sizeof *descent);
    do {
        ck_assert(slot_range_is_valid(descent->step.range));
        for (uint32_t key = 0; key < KEYS && descent->step.lists; key++) {
            int part = part_of(descent->step.range, &key);
            listed[key] += part >= 0 && part < SLOT_PARTS;
        }
        if (!descent->step.lists) {
            sum_up(descent, digests);
        }
    } while (slot_descent_next(descent, true));
    slot_descent_free(descent);
    for (size_t key = 0; key < KEYS; key++) {
        wrong += listed[key] > 1 || (digests[0][key] != digests[1][key] && listed[key] == 0);
        all_listed += listed[key];
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_le(all_listed, 30 * changes[_i]);
}
END_TEST

/* Whatever a peer says, the descent stays within its steps and its ranges within the slot. */
START_TEST(made_up_sums) {
    struct slot_descent *descent = calloc(1, sizeof *descent);
    struct prng prng;
    unsigned refused = 0, invalid = 0, deepest = 0;
    prng_seed(&prng, 5);
    for (int round = 0; round < 3000; round++) {
        uint8_t bytes[48];
        prng_fill(&prng, bytes, sizeof bytes);
        for (size_t at = 0; at < sizeof bytes && round % 4 != 0; at++) {
            bytes[at] = at % 16 < 3 || at % 16 == 4 ? 0 : at % 16 == 3 ? bytes[at] % 17 : bytes[at];
        }
        const struct resp_slice packed = {bytes, round % 2 == 0 ? prng_below(&prng, 49) : 48};
        refused += slot_sums_add(&descent->theirs, packed) == RD_EPROTO;
        for (unsigned part = 0; part < SLOT_PARTS; part++) { /* all differ, none lacks rows */
            descent->mine.counts[part] = descent->theirs.counts[part] |= 1000;
            descent->mine.hashes[part] = ~descent->theirs.hashes[part];
        }
        slot_descent_reach(descent, SLOT_PARTS, NULL);
        invalid += !slot_descent_next(descent, false) || !slot_range_is_valid(descent->step.range);
        deepest = descent->waiting_count > deepest ? descent->waiting_count : deepest;
    }
    slot_descent_free(descent);
    ck_assert_uint_eq(invalid, 0);
    ck_assert(refused > 500 && refused < 2500);
    ck_assert_uint_gt(deepest, 10 * (SLOT_PARTS - 1));
    ck_assert(!slot_range_is_valid((struct slot_range){1, 0}));
    ck_assert(!slot_range_is_valid((struct slot_range){1, UINT64_MAX}));
    ck_assert(!slot_range_is_valid((struct slot_range){SLOT_HASHES, 1}));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("slot_parts");
    TCase *tcase = tcase_create("slot_parts");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, what_differs_is_listed_once, 0, 5);
    tcase_add_test(tcase, made_up_sums);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
