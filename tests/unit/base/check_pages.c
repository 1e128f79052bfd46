/* base/pages: mapped memory that grows. */
#include "base/pages.h"

#include "tests/lib/run.h"

#include <stdint.h>
#include <sys/mman.h>

enum { SMALLEST = 4096 };

/* Filled with numbers up to `len`, zero behind it. */
static void check_bytes(const uint64_t *at, size_t len, size_t wanted) {
    size_t wrong = 0;
    for (size_t i = 0; i < wanted / sizeof *at; i++) {
        wrong += at[i] != (i < len / sizeof *at ? i + 1 : 0);
    }
    ck_assert_uint_eq(wrong, 0);
}

START_TEST(grows_and_keeps_what_it_has) {
    uint64_t *at = NULL;
    size_t len = 0;
    for (size_t wanted = SMALLEST; wanted <= 4 * PAGES_LARGE_BYTES; wanted *= 2) {
        at = pages_grow(at, len, wanted);
        ck_assert_ptr_nonnull(at);
        check_bytes(at, len, wanted);
        if (wanted >= PAGES_HUGE_BYTES) {
            ck_assert_uint_eq((uintptr_t)at % PAGES_HUGE_BYTES, 0);
        }
        for (size_t i = 0; i < wanted / sizeof *at; i++) {
            at[i] = i + 1;
        }
        len = wanted;
    }
    ck_assert_int_eq(munmap(at, len), 0);
}
END_TEST

START_TEST(without_memory_nothing_changes) {
    uint64_t *at = pages_grow(NULL, 0, SMALLEST);
    ck_assert_ptr_nonnull(at);
    at[1] = 2;
    ck_assert_ptr_null(
        pages_grow(at, SMALLEST, (size_t)1 << 50)); /* more than there are addresses */
    ck_assert_uint_eq(at[1], 2);
    ck_assert_int_eq(munmap(at, SMALLEST), 0);
}
END_TEST

static size_t resident(uint8_t *at) {
    unsigned char there[PAGES_HUGE_BYTES / SMALLEST];
    size_t count = 0;
    ck_assert_int_eq(mincore(at, PAGES_HUGE_BYTES, there), 0);
    for (size_t i = 0; i < sizeof there; i++) {
        count += there[i] & 1;
    }
    return count;
}

/* Returns whether the page that is half in use has been left alone. */
static bool pack_a_whole_and_a_half(void) {
    uint8_t *all = pages_grow(NULL, 0, 2 * PAGES_LARGE_BYTES);
    ck_assert_ptr_nonnull(all);
    uint8_t *half = all + PAGES_LARGE_BYTES;
    ck_assert_int_eq(madvise(all, 2 * PAGES_LARGE_BYTES, MADV_NOHUGEPAGE), 0);
    for (size_t i = 0; i < PAGES_HUGE_BYTES; i += SMALLEST) {
        all[i] = 1;
        half[i / 2] = 1;
    }
    ck_assert_int_eq(madvise(all, 2 * PAGES_LARGE_BYTES, MADV_HUGEPAGE), 0);
    (void)pages_pack(all, SMALLEST); /* older systems do not */
    const bool is_left =
        !pages_pack(half, SMALLEST) && resident(half) == PAGES_HUGE_BYTES / SMALLEST / 2;
    for (size_t i = 0; i < PAGES_HUGE_BYTES; i += SMALLEST) {
        ck_assert_uint_eq(all[i], 1);
    }
    ck_assert_int_eq(munmap(all, 2 * PAGES_LARGE_BYTES), 0);
    return is_left;
}

/* The kernel's own thread may come by just then, and packs whatever it finds. */
START_TEST(packs_what_is_in_use_and_nothing_else) {
    bool is_left = false;
    for (int tries = 0; tries < 5 && !is_left; tries++) {
        is_left = pack_a_whole_and_a_half();
    }
    ck_assert(is_left);
    ck_assert(!pages_pack(NULL, SMALLEST));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pages");
    TCase *tcase = tcase_create("pages");
    tcase_add_test(tcase, grows_and_keeps_what_it_has);
    tcase_add_test(tcase, without_memory_nothing_changes);
    tcase_add_test(tcase, packs_what_is_in_use_and_nothing_else);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
