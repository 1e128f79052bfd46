/* replication/values/map: merging is a join, and what is no map is refused. */
#include "replication/values/lww_map.h"

#include "base/prng.h"
#include "tests/lib/run.h"

/* Few names, stamps and texts, so that they often meet. */
static struct buf make(struct prng *prng) {
    static const char *const names[] = {"", "a", "ab", "b"}, *const texts[] = {"", "x", "y"};
    struct buf map = {0};
    for (size_t i = 0; i < 4; i++) {
        const struct lww_map_entry entry = {resp_slice_text(names[i]),
                                            resp_slice_text(texts[prng_below(prng, 3)]),
                                            prng_below(prng, 3) * 100};
        if (prng_chance(prng, 2, 3))
            ck_assert_int_eq(lww_map_add(&map, &entry), RD_OK);
    }
    return map;
}

static struct buf join(const struct buf *a, const struct buf *b) {
    struct buf out = {0};
    ck_assert_int_eq(lww_map_merge(resp_slice_of(a), resp_slice_of(b), &out), RD_OK);
    ck_assert(lww_map_is_valid(resp_slice_of(&out)));
    return out;
}

static bool same(const struct buf *a, const struct buf *b) {
    return resp_slice_compare(resp_slice_of(a), resp_slice_of(b)) == 0;
}

START_TEST(merging_is_a_join) {
    struct prng prng;
    prng_seed(&prng, 1);
    for (int round = 0; round < 500; round++) {
        struct buf a = make(&prng), b = make(&prng), c = make(&prng);
        struct buf ab = join(&a, &b), ba = join(&b, &a), bc = join(&b, &c);
        struct buf ab_c = join(&ab, &c), a_bc = join(&a, &bc), aba = join(&ab, &a);
        ck_assert(same(&ab, &ba) && same(&ab_c, &a_bc) && same(&aba, &ab));
        ck_assert(same(&a, &b) ==
                  (lww_map_hash(resp_slice_of(&a)) == lww_map_hash(resp_slice_of(&b))));
        struct buf *all[] = {&a, &b, &c, &ab, &ba, &bc, &ab_c, &a_bc, &aba};
        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
            buf_free(all[i]);
    }
}
END_TEST

START_TEST(a_change_wins_whatever_the_clock_says) {
    struct prng prng;
    prng_seed(&prng, 2);
    for (int round = 0; round < 500; round++) {
        struct buf old = make(&prng), changes = make(&prng), stamped = {0};
        ck_assert_int_eq(lww_map_stamp(resp_slice_of(&changes), resp_slice_of(&old), 100, &stamped),
                         RD_OK);
        struct buf merged = join(&old, &stamped);
        struct lww_map_entry wanted, got;
        size_t in_merged = 0;
        for (size_t at = 0; lww_map_next(resp_slice_of(&changes), &at, &wanted);) {
            do
                ck_assert(lww_map_next(resp_slice_of(&merged), &in_merged, &got));
            while (resp_slice_compare(got.name, wanted.name) != 0);
            ck_assert_int_eq(resp_slice_compare(got.text, wanted.text), 0);
        }
        buf_free(&old);
        buf_free(&changes);
        buf_free(&stamped);
        buf_free(&merged);
    }
}
END_TEST

/* What passes for a map is the one spelling of its entries. */
START_TEST(damaged_bytes) {
    struct prng prng;
    unsigned valid = 0, wrong = 0;
    prng_seed(&prng, 3);
    for (int round = 0; round < 5000; round++) {
        struct buf bytes = make(&prng), again = {0};
        if (buf_len(&bytes) > 0) {
            bytes.base[prng_below(&prng, buf_len(&bytes))] = (uint8_t)prng_u64(&prng);
            buf_truncate(&bytes, buf_len(&bytes) - prng_below(&prng, 2));
        }
        if (lww_map_is_valid(resp_slice_of(&bytes))) {
            valid++;
            wrong += lww_map_merge(resp_slice_of(&bytes), resp_slice_of(&bytes), &again) != RD_OK ||
                     !same(&bytes, &again);
        }
        buf_free(&bytes);
        buf_free(&again);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert(valid > 100 && valid < 4000);
    ck_assert(!lww_map_is_valid(resp_slice_text("\1z\1\1x\1y\1\1x")));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("map");
    TCase *tcase = tcase_create("map");
    tcase_add_test(tcase, merging_is_a_join);
    tcase_add_test(tcase, a_change_wins_whatever_the_clock_says);
    tcase_add_test(tcase, damaged_bytes);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
