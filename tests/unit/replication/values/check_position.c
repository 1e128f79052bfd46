/* replication/position: a list is kept beside its names, and both must stand in one order; and
 * bytes that are no positions. */
#include "replication/values/elements/position.h"

#include <string.h>

#include "base/prng.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define MOST 400
#define MOST_BYTES 8192

struct name {
    uint8_t bytes[MOST_BYTES];
    size_t len;
};

static struct resp_slice slice(const struct name *name) {
    return name == NULL ? (struct resp_slice){0} : (struct resp_slice){name->bytes, name->len};
}

/* Adds at places that people and queues use: the ends, one place again and again, anywhere. A
 * write adds a few elements with one number of its own. */
START_TEST(there_is_always_room_between) {
    static struct name names[MOST];
    struct prng prng;
    uint64_t unique = 0;
    prng_seed(&prng, (uint64_t)_i);
    uint32_t way = (uint32_t)prng_below(&prng, 5), same = 0;
    for (uint32_t count = 0; count < MOST; count++) {
        uint32_t at = (uint32_t)prng_below(&prng, count + 1);
        at = way == 0 ? 0 : way == 1 ? count : way == 2 ? (count + 1) / 2 : way == 3 ? same : at;
        same = at;
        unique = prng_chance(&prng, 1, 3) ? prng_u64(&prng) : unique;
        struct name name;
        name.len = position_between(slice(at > 0 ? &names[at - 1] : NULL),
                                    slice(at < count ? &names[at] : NULL), unique, name.bytes);
        MUST(name.len > 0 && name.len <= MOST_BYTES / 2 && position_ok(slice(&name)));
        memmove(&names[at + 1 < MOST ? at + 1 : at], &names[at],
                (at + 1 < MOST ? count - at : 0) * sizeof names[0]);
        names[at] = name;
        MUST(at == 0 || resp_slice_compare(slice(&names[at - 1]), slice(&name)) < 0);
        MUST(at == count || resp_slice_compare(slice(&name), slice(&names[at + 1])) < 0);
    }
}
END_TEST

START_TEST(ends_stay_short) {
    struct name last = {{0}, 0};
    for (int i = 0; i < 100000; i++) {
        struct name next;
        next.len = position_between(slice(&last), (struct resp_slice){0}, 7, next.bytes);
        MUST(resp_slice_compare(slice(&last), slice(&next)) < 0);
        last = next;
    }
    ck_assert_uint_eq(last.len, 1 + 3 + 8);
}
END_TEST

/* Each goes between the last two, which is the worst case. */
START_TEST(a_gap_can_be_halved_often) {
    struct name pair[2], next;
    struct prng prng;
    prng_seed(&prng, 1);
    pair[0].len = position_least(0, pair[0].bytes);
    pair[1].len = position_least(1, pair[1].bytes);
    for (int i = 0; i < 150; i++) {
        next.len = position_between(slice(pair), slice(pair + 1), prng_u64(&prng), next.bytes);
        MUST(next.len > 0 && next.len < 100);
        pair[i % 2] = next;
    }
}
END_TEST

START_TEST(other_bytes_are_refused) {
    struct prng prng;
    int good = 0;
    prng_seed(&prng, 1);
    for (int i = 0; i < 100000; i++) {
        uint8_t a[40], b[40], out[128];
        struct resp_slice after = {a, prng_below(&prng, 25)}, before = {b, prng_below(&prng, 25)};
        prng_fill(&prng, a, sizeof a);
        prng_fill(&prng, b, sizeof b);
        a[0] = (uint8_t)(0x78 + a[0] % 16);
        b[0] = (uint8_t)(0x78 + b[0] % 16);
        size_t len = position_between(after, before, 1, out);
        bool fine = (after.len == 0 || position_ok(after)) &&
                    (before.len == 0 || position_ok(before)) &&
                    (after.len == 0 || before.len == 0 || resp_slice_compare(after, before) < 0);
        MUST((len != 0) == fine);
        good += fine;
    }
    ck_assert_int_gt(good, 100);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("position");
    TCase *tcase = tcase_create("position");
    tcase_add_loop_test(tcase, there_is_always_room_between, 0, test_share(50));
    tcase_add_test(tcase, ends_stay_short);
    tcase_add_test(tcase, a_gap_can_be_halved_often);
    tcase_add_test(tcase, other_bytes_are_refused);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
