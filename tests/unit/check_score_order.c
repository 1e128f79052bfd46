/* replication/values/score_order: the kept order of sorted sets against a sorted array; what a
 * write costs it; its limit. */
#include "replication/values/score_order.h"

#include <stdio.h>

#include "base/prng.h"
#include "replication/values/bundle.h"
#include "replication/values/row_elements.h"
#include "replication/values/ranks.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NOW_MS 1000
#define NAME_BYTES 200 /* some are longer than what is searched for without allocating */

/* A sorted set, and what it must hold. */
struct set {
    struct object object;
    struct score_orders orders;
    unsigned size;
    struct member {
        char name[NAME_BYTES];
        uint8_t score[SCORE_BYTES];
        bool is_there;
    } * members;
};

static void open_set(struct set *set, const char *key, struct elements *out) {
    const struct sibling *winner = object_winner(&set->object, NOW_MS);
    MUST(row_elements_read(&set->object, winner, NOW_MS, 0, out) == RD_OK);
    out->kind = KIND_ZSET;
    score_orders_offer(&set->orders, resp_slice_text(key), out);
}

/* A NaN removes the member. */
static void put(struct set *set, struct elements *elements, unsigned index, double score) {
    struct member *member = &set->members[index];
    member->is_there = !isnan(score);
    score_put(member->score, score);
    if (member->is_there)
        elements_put(elements, resp_slice_text(member->name),
                     (struct resp_slice){member->score, SCORE_BYTES}, 0);
    else
        elements_remove(elements, resp_slice_text(member->name));
}

/* Writes the changes, and frees the elements. */
static void store(struct set *set, struct elements *elements) {
    const struct row_change change = {.elements = elements,
                                             .layering.most_bytes = UINT32_MAX};
    const struct actor actor = {1, 0};
    struct dot dot = {actor, version_get(&set->object.version, &actor) + 1}, last;
    const uint64_t stamp = object_newest_stamp(&set->object) + 1;
    if (elements_have_changed(elements))
        MUST(row_elements_write(&set->object, &change, &dot, stamp, NOW_MS, &last) == RD_OK);
    elements_free(elements);
}

static void write_one(struct set *set, unsigned index, double score) {
    struct elements elements;
    open_set(set, "key", &elements);
    put(set, &elements, index, score);
    store(set, &elements);
}

static bool has_order(struct set *set, const char *key) {
    struct elements elements;
    open_set(set, key, &elements);
    const bool has = score_order_of(&elements) != NULL;
    elements_free(&elements);
    return has;
}

/* Member i has the score i. */
static struct set set_new(unsigned size) {
    struct set set = {.size = size, .members = calloc(size, sizeof *set.members)};
    struct elements elements;
    MUST(set.members != NULL);
    open_set(&set, "key", &elements);
    for (unsigned i = 0; i < size; i++) {
        if (i > 0) /* the first name is empty */
            snprintf(set.members[i].name, NAME_BYTES, "%-*u", i % 100 == 1 ? NAME_BYTES - 1 : 0, i);
        put(&set, &elements, i, i);
    }
    store(&set, &elements);
    MUST(!has_order(&set, "key") && has_order(&set, "key"));
    return set;
}

static void set_free(struct set *set) {
    score_orders_free(&set->orders);
    MUST(set->orders.bytes == 0);
    object_free(&set->object);
    free(set->members);
}

static void check_ranks(const struct set *set, const struct elements *elements) {
    struct zset_member *sorted = calloc(2 * (size_t)set->size, sizeof *sorted);
    struct ranks ranks;
    uint32_t count = 0;
    MUST(sorted != NULL);
    for (const struct member *at = set->members; at < set->members + set->size; at++)
        if (at->is_there)
            sorted[count++] = (struct zset_member){resp_slice_text(at->name), score_get(at->score)};
    qsort(sorted, count, sizeof *sorted, zset_member_compare);
    MUST(ranks_of(elements, &ranks) && ranks_count(&ranks) == count);
    ranks_copy(&ranks, 0, count, sorted + count);
    for (uint32_t i = 0; i < count; i++) {
        MUST(zset_member_compare(&sorted[i], &sorted[count + i]) == 0);
        MUST(ranks_before(&ranks, &sorted[i]) == i);
    }
    free(sorted);
}

START_TEST(ranks_are_those_of_a_sorted_array) {
    static const double scores[] = {NAN, -INFINITY, -1e300, -1.5, -5e-324, -0.0,
                                    0,   5e-324,    2,      700,  INFINITY};
    struct set set = set_new(600);
    struct prng prng;
    prng_seed(&prng, 1);
    for (unsigned step = 0; step < 60; step++) {
        struct elements elements;
        open_set(&set, "key", &elements);
        if (step % 3 != 0) /* otherwise the order misses a write */
            check_ranks(&set, &elements);
        for (unsigned n = step % 20 == 19 ? 200 : 1 + step % 4; n > 0; n--)
            put(&set, &elements, prng_below(&prng, set.size),
                scores[prng_below(&prng, sizeof scores / sizeof *scores)]);
        if (step % 3 != 0)
            check_ranks(&set, &elements);
        store(&set, &elements);
    }
    set_free(&set);
}
END_TEST

/* The lowest members are in the same memory as before, when one of the highest has moved. */
START_TEST(a_write_changes_the_order_only_where_it_moves_a_member) {
    struct set set = set_new(5000);
    struct elements before, after;
    open_set(&set, "key", &before);
    const struct zset_member low = score_order_at(score_order_of(&before), &before, 10);
    write_one(&set, 4000, 4500.5);
    open_set(&set, "key", &after);
    struct score_order *order = score_order_of(&after);
    ck_assert_ptr_eq(score_order_at(order, &after, 10).name.data, low.name.data);
    ck_assert(resp_slice_equal(score_order_at(order, &after, 4500).name, resp_slice_text("4000")));
    elements_free(&before);
    elements_free(&after);
    set_free(&set);
}
END_TEST

START_TEST(a_name_outlives_its_order) {
    struct set set = set_new(600);
    struct elements read;
    open_set(&set, "key", &read);
    const struct zset_member member = score_order_at(score_order_of(&read), &read, 10);
    write_one(&set, 10, NAN);
    ck_assert(has_order(&set, "key"));
    score_orders_free(&set.orders);
    ck_assert(resp_slice_equal(member.name, resp_slice_text("10")));
    elements_free(&read);
    set_free(&set);
}
END_TEST

/* Asks for the order of `count` keys, one after the other, and returns how many had one. */
static unsigned ask_round(struct set *set, unsigned count) {
    unsigned had = 0;
    for (unsigned i = 0; i < count; i++) {
        char key[16];
        snprintf(key, sizeof key, "%u", i);
        had += has_order(set, key);
        MUST(set->orders.bytes <= SCORE_ORDERS_MOST_BYTES);
    }
    return had;
}

START_TEST(orders_are_limited_by_bytes_and_not_by_number) {
    struct set set = set_new(SCORE_ORDER_LEAST_MEMBERS);
    const unsigned too_many = SCORE_ORDERS_MOST_BYTES / set.object.bundle->row->len;
    ck_assert_uint_eq(ask_round(&set, 300), 0);
    ck_assert_uint_eq(ask_round(&set, 300), 300);
    ck_assert_uint_eq(ask_round(&set, too_many), 300);
    ck_assert_uint_eq(ask_round(&set, too_many), 0); /* none is sorted only to be dropped */
    set_free(&set);
}
END_TEST

/* While one member is moved, and while all are sorted. */
START_TEST(without_memory_there_is_no_order_or_the_right_one) {
    struct set set = set_new(SCORE_ORDER_LEAST_MEMBERS);
    bool has_failed = true;
    for (unsigned n = 1; has_failed; n++) {
        struct elements elements;
        write_one(&set, n % set.size, -(double)n);
        if (_i == 1) {
            score_orders_free(&set.orders);
            MUST(!has_order(&set, "key"));
        }
        open_set(&set, "key", &elements);
        oom_fail_from(n);
        const bool has_none = score_order_of(&elements) == NULL;
        has_failed = oom_stop();
        MUST(has_failed == has_none);
        check_ranks(&set, &elements);
        elements_free(&elements);
    }
    set_free(&set);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("score_order");
    TCase *tcase = tcase_create("score_order");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, ranks_are_those_of_a_sorted_array);
    tcase_add_test(tcase, a_write_changes_the_order_only_where_it_moves_a_member);
    tcase_add_test(tcase, a_name_outlives_its_order);
    tcase_add_test(tcase, orders_are_limited_by_bytes_and_not_by_number);
    tcase_add_loop_test(tcase, without_memory_there_is_no_order_or_the_right_one, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
