/* store/block_map against a plain array of addresses: maps that are made from one another, as merges do it. */
#include "store/block/block_map.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { MOST = 12000 };

/* What a map should have. */
struct model {
    size_t count;
    struct block_ref refs[MOST];
};

static struct model now, then;
static struct block_map map; /* has what `now` has */
static struct prng prng;
static uint64_t last_id;

static void setup(void) {
    prng_seed(&prng, 1);
    now.count = 0;
    last_id = 0;
}

static void teardown(void) {
    block_map_drop(&map);
}

static struct block_ref ref_at(uint64_t first) {
    return (struct block_ref){.first = first,
                              .checksum = prng_u64(&prng),
                              .unit = (uint32_t)prng_u64(&prng),
                              .bytes = 1 + (uint32_t)prng_below(&prng, 9000)};
}

/* What the catalogue does: from then on a list is known, and must not change. */
static void save(struct block_map *saved) {
    for (size_t i = 0; i < saved->count; i++) {
        struct block_list *list = saved->lists[i];
        list->id = list->id == 0 ? ++last_id : list->id;
    }
}

#define GAP ((uint64_t)1 << 40)

/* `count` blocks, so far from each other that many fit between two. */
static void fill(size_t count) {
    for (size_t i = 0; i < count; i++) {
        now.refs[i] = ref_at(GAP * (i + 1));
        MUST(block_map_add(&map, &now.refs[i]) == RD_OK);
    }
    now.count = count;
    save(&map);
}

/* The block of a place, as the header says it. */
static size_t seek_slowly(const struct model *model, uint64_t place) {
    size_t i = 0;
    while (i + 1 < model->count && model->refs[i + 1].first <= place) {
        i++;
    }
    return i;
}

static void expect(const struct block_map *found, const struct model *model) {
    struct block_position at = {0, 0};
    size_t i = 0;
    block_map_check(found);
    for (const struct block_ref *ref; (ref = block_map_at(found, at)) != NULL; i++) {
        MUST(i < model->count && memcmp(ref, &model->refs[i], sizeof *ref) == 0);
        at = block_map_next(found, at);
    }
    MUST(i == model->count);
    for (int n = 0; n < 40 && i > 0; n++) { /* anywhere, and at the border of a block */
        uint64_t border = model->refs[prng_below(&prng, i)].first;
        uint64_t most = model->refs[i - 1].first + GAP;
        uint64_t place = n % 2 == 0 ? prng_below(&prng, most) : border - (uint64_t)n % 4 / 2;
        place = n == 0 ? UINT64_MAX : place;
        const struct block_ref *ref = block_map_at(found, block_map_seek(found, place));
        MUST(ref->first == model->refs[seek_slowly(model, place)].first);
    }
}

/* ---- one map from another -------------------------------------------------------------------------- */

/* How often something happens to a block: one of so many; and to whole lists. */
struct habit {
    unsigned dropped, split, lists;
};

static enum rd_err add(struct block_map *next, struct block_ref ref) {
    enum rd_err err = block_map_add(next, &ref);
    if (err == RD_OK) {
        MUST(then.count < MOST);
        then.refs[then.count++] = ref;
    }
    return err;
}

/* The blocks of a list, one by one: some are gone, some are two now. */
static enum rd_err add_some(struct block_map *next, size_t index, const struct habit *habit) {
    const struct block_list *list = map.lists[index];
    uint64_t behind = index + 1 < map.count ? map.spans[index + 1].first : UINT64_MAX;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < list->count && err == RD_OK; i++) {
        struct block_ref ref = list->refs[i];
        if (prng_chance(&prng, 1, habit->dropped)) {
            continue;
        }
        err = add(next, ref);
        uint64_t end = i + 1 < list->count ? list->refs[i + 1].first : behind;
        if (err == RD_OK && end - ref.first > 1 && prng_chance(&prng, 1, habit->split)) {
            err = add(next, ref_at(ref.first + (end - ref.first) / 2));
        }
    }
    return err;
}

/* Makes `next` from `map`, and `then` from `now`. */
static enum rd_err change(struct block_map *next, const struct habit *habit) {
    enum rd_err err = RD_OK;
    then.count = 0;
    for (size_t i = 0; i < map.count && err == RD_OK; i++) {
        const struct block_list *list = map.lists[i];
        if (prng_chance(&prng, 1, habit->lists)) {
            err = add_some(next, i, habit);
            continue;
        }
        err = block_map_share(next, &map, i);
        if (err == RD_OK) {
            MUST(then.count + list->count <= MOST);
            memcpy(then.refs + then.count, list->refs, list->count * sizeof *list->refs);
            then.count += list->count;
        }
    }
    return err;
}

/* The new map takes the old one's place. */
static void adopt(struct block_map *next) {
    block_map_drop(&map);
    map = *next;
    now = then;
}

/* _i: the seed. Some maps come to nothing: a merge that has failed. */
START_TEST(maps_agree_with_an_array) {
    prng_seed(&prng, (uint64_t)_i);
    fill(100 + (size_t)prng_below(&prng, 3000));
    for (int round = 0; round < 60; round++) {
        struct block_map next = {0};
        const struct habit habit = {2 + (unsigned)prng_below(&prng, 50),
                                    2 + (unsigned)prng_below(&prng, 50),
                                    1 + (unsigned)prng_below(&prng, 10)};
        MUST(change(&next, &habit) == RD_OK);
        expect(&next, &then);
        expect(&map, &now);
        if (prng_chance(&prng, 1, 4) || then.count > MOST / 2) {
            block_map_drop(&next);
        } else {
            save(&next);
            adopt(&next);
        }
        expect(&map, &now);
    }
}
END_TEST

/* How many lists of `next` are not in `map`, too: they have to be written. */
static size_t new_lists(const struct block_map *next) {
    size_t count = 0;
    for (size_t i = 0; i < next->count; i++) {
        count += !next->lists[i]->shared;
    }
    return count;
}

/* All lists are full, and one block in front becomes two: again and again, most of the map stays as it is. */
START_TEST(a_small_change_leaves_most_lists) {
    fill((size_t)50 * BLOCK_LIST_MAX);
    ck_assert_uint_eq(map.count, 50);
    for (uint64_t round = 1; round < 300; round++) {
        struct block_map next = {0};
        size_t index = (size_t)prng_below(&prng, map.count);
        then.count = 0;
        for (size_t i = 0; i < map.count; i++) {
            const struct block_list *list = map.lists[i];
            if (i != index) {
                ck_assert_int_eq(block_map_share(&next, &map, i), RD_OK);
                memcpy(then.refs + then.count, list->refs, list->count * sizeof *list->refs);
                then.count += list->count;
                continue;
            }
            const struct habit never = {UINT32_MAX, UINT32_MAX, 1};
            ck_assert_int_eq(add_some(&next, i, &never), RD_OK);
            uint64_t last = list->refs[list->count - 1].first;
            uint64_t behind = i + 1 < map.count ? map.spans[i + 1].first : last + GAP;
            ck_assert_int_eq(add(&next, ref_at(last + (behind - last) / 2)), RD_OK);
        }
        expect(&next, &then);
        ck_assert_uint_le(new_lists(&next), 4);
        save(&next);
        adopt(&next);
    }
    ck_assert_uint_le(map.count, 150); /* nor does it fall to pieces */
}
END_TEST

START_TEST(an_empty_map) {
    struct block_map next = {0};
    ck_assert_ptr_null(block_map_at(&map, block_map_seek(&map, 5)));
    ck_assert(block_map_sort(&map));
    block_map_check(&map);
    block_map_drop(&next);
    fill(1);
    expect(&map, &now);
}
END_TEST

/* ---- lists that are read --------------------------------------------------------------------------- */

/* Hands all lists to `read` in any order, some of them twice. */
static void read_lists(struct block_map *read) {
    size_t order[MOST];
    for (size_t i = 0; i < map.count; i++) {
        size_t other = (size_t)prng_below(&prng, i + 1);
        order[i] = order[other];
        order[other] = i;
    }
    for (size_t i = 0; i < map.count; i++) {
        for (int copies = 1 + prng_chance(&prng, 1, 3); copies > 0; copies--) {
            struct block_list *list = malloc(sizeof *list);
            MUST(list != NULL);
            *list = *map.lists[order[i]];
            MUST(block_map_own(read, list) == RD_OK);
        }
    }
}

START_TEST(lists_are_sorted) {
    fill(3000);
    for (int round = 0; round < 20; round++) {
        struct block_map read = {0};
        read_lists(&read);
        ck_assert(block_map_sort(&read));
        expect(&read, &now);
        block_map_drop(&read);
    }
}
END_TEST

/* Two lists that have blocks between each other's: one of them is not of this map. */
START_TEST(lists_that_do_not_fit_together) {
    fill(3000);
    for (size_t i = 0; i < map.count; i++) {
        struct block_map read = {0};
        read_lists(&read);
        struct block_list *list = malloc(sizeof *list);
        ck_assert_ptr_nonnull(list);
        *list = *map.lists[i];
        list->id = ++last_id;
        list->refs[0].first += i % 2 == 0 ? 0 : 5;
        ck_assert_int_eq(block_map_own(&read, list), RD_OK);
        ck_assert(!block_map_sort(&read));
        block_map_drop(&read);
    }
}
END_TEST

/* ---- memory ---------------------------------------------------------------------------------------- */

START_TEST(memory_runs_out) {
    const struct habit habit = {10, 10, 3};
    fill(3000);
    for (unsigned n = 1;; n++) {
        struct block_map next = {0};
        prng_seed(&prng, 5);
        oom_fail_at(n);
        enum rd_err err = change(&next, &habit);
        if (!oom_stop()) {
            ck_assert_int_eq(err, RD_OK);
            expect(&next, &then);
            save(&next);
            adopt(&next);
            break;
        }
        ck_assert_int_eq(err, RD_ENOMEM);
        block_map_check(&next);
        block_map_drop(&next);
        expect(&map, &now);
    }
    expect(&map, &now);
}
END_TEST

/* A list that could not be appended is still the caller's. */
START_TEST(no_memory_for_a_list) {
    struct block_list *list = calloc(1, sizeof *list);
    ck_assert_ptr_nonnull(list);
    list->count = 1;
    list->refs[0] = ref_at(3);
    for (unsigned n = 1; n <= 2; n++) {
        oom_fail_at(n);
        enum rd_err err = block_map_own(&map, list);
        ck_assert_int_eq(oom_stop(), 1);
        ck_assert_int_eq(err, RD_ENOMEM);
        ck_assert_uint_eq(map.count, 0);
    }
    free(list);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_map");
    TCase *tcase = tcase_create("block_map");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, maps_agree_with_an_array, 0, test_share(20));
    tcase_add_test(tcase, a_small_change_leaves_most_lists);
    tcase_add_test(tcase, an_empty_map);
    tcase_add_test(tcase, lists_are_sorted);
    tcase_add_test(tcase, lists_that_do_not_fit_together);
    tcase_add_test(tcase, memory_runs_out);
    tcase_add_test(tcase, no_memory_for_a_list);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
