/* base/sort: the same order as qsort. */
#include "base/sort.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "tests/lib/run.h"

struct item {
    uint64_t number, rest;
};

static uint64_t number_of(const void *item) {
    return ((const struct item *)item)->number;
}

static int compare(const void *left, const void *right) {
    const struct item *a = left, *b = right;
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return (a->rest > b->rest) - (a->rest < b->rest);
}

/* The numbers differ in all bytes, in some, in few bits, or not at all. */
START_TEST(agrees_with_qsort) {
    enum { MOST = 2000 };
    static const uint64_t masks[] = {UINT64_MAX, UINT64_C(0xff0000ff00ff00), 0x30, 0};
    static const size_t counts[] = {0, 1, 2, 256, 257, MOST};
    static const struct sort_order order = {sizeof(struct item), number_of, compare};
    struct item items[MOST], expected[MOST];
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t k = 0; k < sizeof counts / sizeof *counts; k++) {
        for (size_t i = 0; i < counts[k]; i++) {
            items[i].number = prng_u64(&prng) & masks[_i];
            items[i].rest = prng_u64(&prng);
            expected[i] = items[i];
        }
        qsort(expected, counts[k], sizeof *expected, compare);
        for (int again = 0; again < 2; again++) {
            sort_items(items, counts[k], &order);
            ck_assert_int_eq(memcmp(items, expected, counts[k] * sizeof *items), 0);
        }
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sort");
    TCase *tcase = tcase_create("sort");
    tcase_add_loop_test(tcase, agrees_with_qsort, 0, 4);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
