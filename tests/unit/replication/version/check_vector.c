/* replication/values/vector: encoded version vectors against arrays of counters. */
#include "replication/version/vector.h"

#include "base/bounds.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define ACTORS 3
#define COUNTERS 3 /* for each actor: none, and two of different lengths */
#define VECTORS (COUNTERS * COUNTERS * COUNTERS)

static const struct actor actors[ACTORS] = {{1, 0}, {1, 300}, {UINT64_MAX, 0}};

static uint64_t counter_of(unsigned vector, unsigned actor) {
    static const uint64_t counters[COUNTERS] = {0, 1, 1000};
    for (; actor > 0; actor--)
        vector /= COUNTERS;
    return counters[vector % COUNTERS];
}

static struct resp_slice make(struct arena *arena, unsigned number) {
    struct resp_slice vector = {0};
    for (unsigned i = ACTORS; i-- > 0;) {
        const struct dot dot = {actors[i], counter_of(number, i)};
        MUST(dot.counter == 0 || vector_raise(arena, vector, &dot, &vector) == RD_OK);
    }
    return vector;
}

static void compare(struct arena *arena, unsigned a, unsigned b, unsigned c) {
    const struct resp_slice left = make(arena, a), right = make(arena, b);
    struct resp_slice joined = {0}, met = {0};
    bool covers = true, covers_meet = true;
    MUST(vector_join(arena, left, right, &joined) == RD_OK && vector_is_valid(joined));
    MUST(vector_meet(arena, left, right, &met) == RD_OK && vector_is_valid(met));
    for (unsigned i = 0; i < ACTORS; i++) {
        const uint64_t x = counter_of(a, i), y = counter_of(b, i);
        MUST(vector_get(joined, &actors[i]) == most(x, y));
        MUST(vector_get(met, &actors[i]) == least(x, y));
        covers &= x >= y;
        covers_meet &= counter_of(c, i) >= least(x, y);
    }
    MUST(vector_covers(left, right) == covers);
    MUST(vector_covers_meet(make(arena, c), left, right) == covers_meet);
}

START_TEST(all_operations_are_those_of_each_counter) {
    struct arena arena = {0};
    for (unsigned i = 0; i < VECTORS * VECTORS * VECTORS; i++) {
        compare(&arena, i % VECTORS, i / VECTORS % VECTORS, i / VECTORS / VECTORS);
        arena_reset(&arena);
    }
    arena_free(&arena);
}
END_TEST

static bool are_a_vector(struct dot first, struct dot second, size_t cut_off) {
    uint8_t bytes[2 * DOT_MAX_BYTES];
    size_t len = dot_write(&first, bytes);
    len += dot_write(&second, bytes + len);
    return vector_is_valid((struct resp_slice){bytes, len - cut_off});
}

START_TEST(malformed_vectors_are_refused) {
    const struct dot low = {actors[0], 5}, high = {actors[1], 5};
    ck_assert(are_a_vector(low, high, 0));
    ck_assert(!are_a_vector(low, high, 1));
    ck_assert(!are_a_vector(high, low, 0));
    ck_assert(!are_a_vector(low, low, 0));
    ck_assert(!are_a_vector(low, (struct dot){actors[1], 0}, 0));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("vector");
    TCase *tcase = tcase_create("vector");
    tcase_add_test(tcase, all_operations_are_those_of_each_counter);
    tcase_add_test(tcase, malformed_vectors_are_refused);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
