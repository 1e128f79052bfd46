/* HyperLogLogs: both stored forms, the join of siblings, accuracy, and strings that only look like
 * one. That registers and counts equal Redis's is tested by redis-tests/types/check_collections. */
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "exec/types/hll/hll_count.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NOW_MS 1000

/* Adds the numbers from `first` to `end` - 1. */
static void add_range(struct hll *hll, uint64_t first, uint64_t end) {
    for (; first < end; first++) {
        hll_add(hll, (struct resp_slice){(const uint8_t *)&first, sizeof first});
    }
}

static struct blob *encode_range(uint64_t first, uint64_t end) {
    struct hll hll = {0};
    struct blob *value = NULL;
    add_range(&hll, first, end);
    MUST(hll_encode(&hll, &value) == RD_OK);
    return value;
}

static void expect_registers(const struct blob *value, const struct hll *wanted) {
    struct hll read = {0};
    ck_assert(hll_is(value) && hll_merge(&read, value));
    ck_assert(memcmp(read.registers, wanted->registers, HLL_REGISTERS) == 0);
}

START_TEST(registers_come_back_and_count_well) {
    struct hll hll = {0};
    for (uint64_t count = 0, next = 1; next < 300000; count = next, next += next / 2 + 1) {
        struct blob *value = NULL;
        add_range(&hll, count, next);
        MUST(hll_encode(&hll, &value) == RD_OK);
        expect_registers(value, &hll);
        ck_assert(hll_is_dense(value) ? next > 1000 : next < 3000 && value->len <= 3000);
        ck_assert_int_le(llabs(hll_count(&hll) - (int64_t)next), 1 + next / 30);
        blob_unref(value);
    }
}
END_TEST

START_TEST(any_register_can_be_stored) {
    for (uint8_t rank = 1; rank < 64; rank++) {
        struct hll hll = {0};
        struct blob *value = NULL;
        hll.registers[0] = hll.registers[HLL_REGISTERS - 1] = rank;
        MUST(hll_encode(&hll, &value) == RD_OK);
        ck_assert(hll_is_dense(value) == (rank > 32));
        expect_registers(value, &hll);
        memset(hll.registers, rank, HLL_REGISTERS);
        ck_assert_int_gt(hll_count(&hll), HLL_REGISTERS);
        blob_unref(value);
    }
}
END_TEST

/* Writes a sibling that knows of no other; the higher the actor, the newer it is. Takes `value`. */
static void add_sibling(struct object *object, uint64_t actor, struct blob *value,
                        uint64_t expires_ms) {
    const struct context none = {0};
    const struct dot dot = {{actor, 0}, 1};
    MUST(object_write(object, &none, &dot, actor, value, expires_ms) == RD_OK);
    blob_unref(value);
}

static struct blob *text(const char *bytes) {
    struct blob *value = NULL;
    MUST(blob_new(bytes, strlen(bytes), &value) == RD_OK);
    return value;
}

START_TEST(siblings_are_joined) {
    struct object object = {0};
    struct hll all = {0};
    add_sibling(&object, 1, encode_range(0, 5000), 0);
    add_sibling(&object, 2, encode_range(9000, 9500), NOW_MS - 1);
    add_sibling(&object, 3, text("something else"), 0);
    add_sibling(&object, 4, encode_range(4900, 5100), 0);
    add_range(&all, 0, 5100);
    MUST(hll_join_siblings(&object, NOW_MS) == RD_OK);
    expect_registers(object_winner(&object, NOW_MS)->value, &all);
    add_sibling(&object, 5, text("the newest"), 0);
    MUST(hll_join_siblings(&object, NOW_MS) == RD_OK);
    ck_assert_uint_eq(object_winner(&object, NOW_MS)->value->len, strlen("the newest"));
    object_free(&object);
}
END_TEST

START_TEST(damage_is_refused_or_harmless) {
    static const struct hll empty;
    struct blob *good = encode_range(0, 20);
    struct prng prng;
    unsigned refused = 0;
    prng_seed(&prng, 1);
    for (int round = 0; round < test_share(3000); round++) {
        struct blob *value = NULL;
        struct hll hll = {0};
        MUST(blob_new(good->bytes, good->len - prng_below(&prng, 3), &value) == RD_OK);
        value->bytes[prng_below(&prng, value->len)] = (uint8_t)prng_u64(&prng);
        if (hll_is(value) && !hll_merge(&hll, value)) {
            MUST(memcmp(hll.registers, empty.registers, HLL_REGISTERS) == 0);
            refused++;
        }
        blob_unref(value);
    }
    ck_assert_uint_gt(refused, 100);
    blob_unref(good);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hll");
    TCase *tcase = tcase_create("hll");
    tcase_add_test(tcase, registers_come_back_and_count_well);
    tcase_add_test(tcase, any_register_can_be_stored);
    tcase_add_test(tcase, siblings_are_joined);
    tcase_add_test(tcase, damage_is_refused_or_harmless);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
