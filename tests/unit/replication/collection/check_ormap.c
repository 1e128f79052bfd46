/* replication/collection: what readers see; what writes, removals and repairs cost in a large
 * collection; malformed bytes; memory that runs out. */
#include <stdio.h>

#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define MANY 20000
#define HEIGHT 2 /* of a tree with so many */
#define NAME_BYTES 8

static struct rig *rig;
static struct replica *one, *two, *three;

static void begin(void) {
    rig = rig_new(RIG_USUAL);
    one = &rig->replicas[0];
    two = &rig->replicas[1];
    three = &rig->replicas[2];
}

static void end(void) {
    rig_free(rig);
}

static uint64_t count_of(struct replica *replica) {
    return btree_top(replica_tree(replica, TREE_ELEMENTS)).count;
}

static uint64_t digest_of(struct replica *replica) {
    return object_digest(&replica->object);
}

static uint64_t expiry_of(struct replica *replica) {
    return collection_expires_ms(replica_copy(replica));
}

static struct resp_slice key_of(const char *name) {
    return rig_key(rig, KIND_LIST, name);
}

static void exchange(void) {
    replica_repair(one, two);
    replica_repair(two, one);
    ck_assert_uint_eq(digest_of(one), digest_of(two));
}

/* Writes the names 00000, 00001 and so on. */
static struct resp_slice fill(struct replica *replica, unsigned count, uint64_t key_expires_ms) {
    struct ormap_change *changes = arena_calloc(&rig->arena, count, sizeof *changes);
    char name[NAME_BYTES];
    MUST(changes != NULL);
    for (unsigned i = 0; i < count; i++) {
        snprintf(name, sizeof name, "%05u", i % 100000);
        changes[i] = (struct ormap_change){ORMAP_PUT, key_of(name), .value = resp_slice_text("1")};
    }
    return replica_write(
        replica, KIND_LIST,
        (struct ormap_write){
            .changes = changes, .count = count, .clears = true, .key_expires_ms = key_expires_ms});
}

static void fill_two(uint64_t key_expires_ms) {
    ck_assert(replica_take(two, fill(one, MANY, key_expires_ms)));
    ck_assert_uint_eq(btree_top(replica_tree(two, TREE_ELEMENTS)).height, HEIGHT);
}

/* ---- what readers see ------------------------------------------------------------------------ */

/* A counter holds 5 on both sides. One adds 1; the other's write is newer, or older. */
START_TEST(concurrent_changes_of_a_counter) {
    static const struct {
        const char *put; /* NULL: it is removed */
        bool is_newer;
        const char *shown;
    } cases[] = {{NULL, true, "n=1"},    {"100", true, "n=101"},   {"100", false, "n=101"},
                 {"1.5", true, "n=2.5"}, {"text", true, "n=text"}, {"text", false, "n=1"},
                 {"", true, "n="}};
    replica_put(one, "n", "3");
    replica_add(one, "n", 2);
    exchange();
    (cases[_i].is_newer ? two : one)->clock_stamp = 100;
    replica_add(one, "n", 1);
    if (cases[_i].put != NULL)
        replica_put(two, "n", cases[_i].put);
    else
        replica_remove(two, "n");
    exchange();
    ck_assert_str_eq(replica_show(one), cases[_i].shown);
}
END_TEST

START_TEST(of_concurrent_values_the_newer_is_shown) {
    (_i == 0 ? one : two)->clock_stamp = 100;
    replica_put(one, "a", "one");
    replica_put(two, "a", "two");
    exchange();
    ck_assert_str_eq(replica_show(one), _i == 0 ? "a=one" : "a=two");
}
END_TEST

START_TEST(the_key_has_the_newest_expiry) {
    struct ormap_change change = {ORMAP_PUT, key_of("new"), .value = resp_slice_text("1")};
    fill(one, 1, 100);
    ck_assert_uint_eq(expiry_of(one), 100);
    exchange();
    replica_write(one, KIND_LIST,
                  (struct ormap_write){
                      .changes = &change, .count = 1, .sets_expiry = true, .key_expires_ms = 300});
    two->clock_stamp = 100;
    replica_expire(two, 200);
    exchange();
    ck_assert_uint_eq(expiry_of(one), 200);
    ck_assert_uint_eq(replica_purge(one, 200).len, 0);
    replica_purge(one, 201);
    ck_assert_str_eq(replica_show(one), "new=1");
    ck_assert_uint_eq(expiry_of(one), 300);
}
END_TEST

START_TEST(the_digest_is_of_the_contents_and_not_of_the_tree) {
    ck_assert_uint_eq(digest_of(one), 0);
    const struct resp_slice delta = fill(one, 50, 0);
    rig->shape = RIG_TINY;
    replica_take(two, delta);
    ck_assert(one->row_count == 0 && two->row_count > 25);
    ck_assert_uint_eq(digest_of(one), digest_of(two));
    three->actor = one->actor; /* a fault: the same clock with other elements */
    fill(three, 49, 0);
    ck_assert_uint_ne(digest_of(one), digest_of(three));
    ck_assert_int_eq(replica_join(one, replica_head(three), GAP_STOPS), LACKS_EQUAL);
    replica_repair(three, one);
    ck_assert_uint_eq(digest_of(one), digest_of(three));
}
END_TEST

static bool covers(struct replica *replica, struct replica *other) {
    return ormap_slices_cover(&replica_copy(replica)->clock, &replica_copy(other)->clock);
}

START_TEST(a_clock_covers_another_only_in_all_ranges) {
    replica_take(three, replica_put(one, "a", "1"));
    replica_take(two, replica_put(one, "b", "2"));
    ck_assert(covers(one, two) && covers(one, three) && covers(two, two));
    ck_assert(!covers(two, one) && !covers(two, three) && !covers(three, two));
}
END_TEST

/* ---- increments ------------------------------------------------------------------------------ */

static unsigned sibling_count(struct replica *replica, const char *name) {
    struct resp_slice siblings = {0};
    struct ormap_sibling sibling;
    unsigned count = 0;
    MUST(btree_find(replica_tree(replica, TREE_ELEMENTS), key_of(name), &siblings) == RD_OK);
    while (ormap_sibling_next(&siblings, &sibling))
        count++;
    return count;
}

START_TEST(increments_that_all_have_are_folded) {
    for (unsigned i = 0; i < 100; i++) {
        const struct resp_slice delta = replica_add(one, "n", 1);
        MUST(replica_take(two, delta) && replica_take(three, delta) &&
             sibling_count(two, "n") <= 2);
        replica_report(two, one);
        replica_report(three, one);
    }
    ck_assert_str_eq(replica_show(three), "n=100");
}
END_TEST

/* A removal has seen so many of 200 increments. In the middle it misses some, and takes no more. */
START_TEST(increments_without_reports_are_limited) {
    static const struct {
        unsigned seen;
        const char *shown;
    } cases[] = {{32, "n=168"}, {100, "n=168"}, {168, "n=32"}, {199, "n=1"}};
    for (unsigned i = 1; i <= 200; i++) {
        replica_add(one, "n", 1);
        if (i == cases[_i].seen)
            replica_repair(one, two);
    }
    ck_assert_str_eq(replica_show(one), "n=200");
    ck_assert_uint_eq(sibling_count(one, "n"), 2 * ORMAP_KEPT_INCREMENTS + 1);
    replica_delete(two);
    exchange();
    ck_assert_str_eq(replica_show(one), cases[_i].shown);
}
END_TEST

/* Adds a fraction to "n" as Redis does, whose reply is `shown`. */
static void add_real(struct replica *replica, enum increment_from from, long double step,
                     const char *shown) {
    struct increment increment = increment_real(step, strtold(shown, NULL));
    const struct ormap_change change = {ORMAP_INCREMENT, key_of("n"), resp_slice_text(shown),
                                        .increment = &increment};
    increment.from = from;
    replica_write(replica, KIND_LIST, (struct ormap_write){.changes = &change, .count = 1});
}

/* The large step swallows the digits of the small one in Redis, and so it does here. */
START_TEST(fractions_show_what_their_writer_has_replied) {
    replica_put(one, "n", "0.1");
    add_real(one, INCREMENT_FROM_READ, 1e20L, "100000000000000000000");
    add_real(one, INCREMENT_FROM_READ, -1e20L, "0");
    exchange();
    ck_assert_str_eq(replica_show(two), "n=0");
    replica_put(one, "n", "10");
    exchange();
    add_real(one, INCREMENT_FROM_READ, 0.5L, "10.5");
    add_real(two, INCREMENT_FROM_READ, 0.25L, "10.25");
    exchange();
    ck_assert_str_eq(replica_show(one), "n=10.75");
}
END_TEST

/* One transaction sets or removes a counter that holds 100, and increments it. */
START_TEST(an_increment_may_follow_a_change_of_the_same_write) {
    replica_put(one, "n", "100");
    exchange();
    add_real(one, _i == 0 ? INCREMENT_FROM_WRITTEN : INCREMENT_FROM_NOTHING, 2,
             _i == 0 ? "7" : "2");
    replica_add(two, "n", 10);
    exchange();
    ck_assert_str_eq(replica_show(two), _i == 0 ? "n=17" : "n=12");
}
END_TEST

START_TEST(increments_of_ended_actors_become_one) {
    for (unsigned i = 0; i <= ORMAP_FOREIGN_INCREMENTS; i++) {
        replica_add(one, "n", 1);
        replica_restart(one, false);
    }
    exchange();
    one->is_agreed = two->is_agreed = true;
    replica_add(one, "n", 10);
    ck_assert_uint_eq(sibling_count(one, "n"), 2);
    replica_add(two, "n", 100); /* it gathers them too */
    exchange();
    ck_assert_str_eq(replica_show(one), "n=115");
}
END_TEST

START_TEST(a_removal_takes_what_is_gathered_meanwhile) {
    for (unsigned i = 0; i <= ORMAP_FOREIGN_INCREMENTS; i++) {
        replica_add(one, "n", 100);
        replica_restart(one, false);
    }
    exchange();
    one->is_agreed = true;
    replica_add(one, "n", 1);
    ck_assert_uint_eq(sibling_count(one, "n"), 2);
    replica_remove(two, "n");
    exchange();
    ck_assert_str_eq(replica_show(one), "n=1");
}
END_TEST

/* ---- costs ----------------------------------------------------------------------------------- */

START_TEST(a_write_costs_a_path_and_a_short_delta) {
    fill_two(0);
    const struct resp_slice delta = replica_put(one, "10000", "2");
    two->loads = 0;
    ck_assert(replica_take(two, delta));
    ck_assert_uint_le(delta.len, 120);
    ck_assert_uint_le(two->loads, 2 * HEIGHT); /* to join, and to write */
    two->written = 0;
    ck_assert(replica_take(two, delta) && two->written == 0);
    two->loads = 0;
    ck_assert(replica_take(two, replica_expire(one, 100)));
    ck_assert_uint_eq(two->loads, 0);
}
END_TEST

/* DEL, trimming and expiry, at a replica that has added something meanwhile. */
START_TEST(what_is_removed_is_not_read) {
    const struct ormap_change trim = {ORMAP_REMOVE_RANGE, .high = key_of("19990")};
    fill_two(0);
    replica_put(two, "10000+", "1");
    one->loads = two->loads = 0;
    if (_i == 2)
        replica_take(two, replica_expire(one, 100));
    replica_take(two, _i == 0   ? replica_delete(one)
                      : _i == 1 ? replica_write(one, KIND_LIST,
                                                (struct ormap_write){.changes = &trim, .count = 1})
                                : replica_purge(one, 101));
    ck_assert_uint_le(one->loads, _i == 1 ? 3 * HEIGHT : 0);
    ck_assert_uint_le(two->loads, 6 * HEIGHT);
    ck_assert_uint_eq(count_of(two), _i == 1 ? 11 : 1);
    ck_assert_uint_le(two->row_count, 2 * HEIGHT);
}
END_TEST

START_TEST(an_old_removal_that_comes_again_reads_nothing) {
    const struct resp_slice removal = replica_delete(one);
    fill_two(0);
    two->loads = 0;
    replica_take(two, removal);
    ck_assert(two->loads == 0 && count_of(two) == MANY);
}
END_TEST

START_TEST(summaries_lead_to_what_has_expired) {
    const struct ormap_change change = {ORMAP_PUT, key_of("10000"), .expires_ms = 150};
    fill_two(100);
    replica_expire(one, 200); /* what the elements have inherited counts no more */
    replica_write(one, KIND_LIST,
                  (struct ormap_write){.changes = &change, .count = 1, .key_expires_ms = 200});
    one->loads = 0;
    ck_assert(replica_purge(one, 150).len == 0 && one->loads == 0);
    ck_assert_uint_le(replica_purge(one, 151).len, 160);
    ck_assert(one->loads <= 3 * HEIGHT && count_of(one) == MANY - 1);
}
END_TEST

START_TEST(a_repair_sends_what_differs) {
    fill_two(0);
    replica_put(one, "00100", "2");
    replica_remove(one, "15000");
    one->loads = 0;
    ck_assert_uint_le(replica_repair(one, two), 2 * RIG_USUAL.node_bytes);
    ck_assert_uint_le(one->loads, 3 * HEIGHT);
    ck_assert_uint_eq(digest_of(one), digest_of(two));
    ck_assert_uint_eq(replica_repair(one, two), 0);
    ck_assert_uint_eq(replica_copy(two)->clock.count, 1);
}
END_TEST

/* ---- bad input, and no memory ---------------------------------------------------------------- */

static enum rd_err send_slices(struct ormap_slice *items, size_t count) {
    struct ormap_slices decoded;
    struct buf bytes = {0};
    MUST(ormap_slices_encode(&(struct ormap_slices){items, count}, &bytes) == RD_OK);
    const enum rd_err err = ormap_slices_decode(&rig->arena, resp_slice_of(&bytes), &decoded);
    buf_free(&bytes);
    return err;
}

START_TEST(malformed_slices_are_refused) {
    const struct ormap_slices earlier = rig_decode(rig, replica_expire(one, 100));
    const struct ormap_slices delta = rig_decode(rig, fill(one, 2, 0));
    const struct ormap_slices later = rig_decode(rig, replica_expire(one, 100));
    const struct ormap_slice good = delta.items[0];
    const struct btree_entry *elements = good.elements;
    struct ormap_slice bad[] = {good, good, good, good, good, good, good, good, good};
    ck_assert(good.count == 2 && send_slices(bad, 1) == RD_OK);
    ck_assert_int_eq(send_slices(bad, 2), RD_EPROTO); /* they overlap */
    bad[0].range.low = elements[1].key;
    bad[1] = (struct ormap_slice){.range = {elements[1].key, elements[0].key}};
    bad[2].elements = (struct btree_entry[]){elements[1], elements[0]};
    bad[3].elements = (struct btree_entry[]){elements[0], {.key = elements[1].key}};
    bad[4].mark = earlier.items[0].context.vector; /* it does not cover the siblings */
    bad[5].mark = later.items[0].context.vector;   /* the vector does not cover it */
    bad[6].context.expiries = later.items[0].context.expiries;
    bad[7].context.vector.len--;
    bad[8].elements =
        (struct btree_entry[]){{resp_slice_text("\3wrong hash"), elements[0].value}, elements[1]};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        ck_assert_msg(send_slices(&bad[i], 1) == RD_EPROTO, "case %zu", i);
}
END_TEST

START_TEST(a_delta_beyond_the_vector_of_its_object_is_refused) {
    struct object delta = rig_object(replica_put(one, "a", "1")), into = {0};
    delta.version.entries[0].counter--;
    ck_assert_int_eq(object_join(&into, &delta, replica_access(two), GAP_STOPS, NULL), RD_EPROTO);
    ck_assert(object_is_empty(&into));
    object_free(&delta);
}
END_TEST

/* A write, a purge and the pieces of a repair go to `two`, and the write to a hint. */
static enum rd_err use_everything(const struct tree_access *access[2],
                                  const struct ormap_write *write, uint64_t *sum) {
    const struct collection_query query = {replica_copy(two)->encoded_clock, {0}, SIZE_MAX};
    const struct dot purger = {three->actor, 1};
    struct collection *made[8] = {0}, *copy = replica_copy(one);
    enum collection_lack lack;
    struct buf next = {0};
    enum rd_err err = collection_write(copy, KIND_ZSET, write, access[0], &made[0]);
    err = err != RD_OK ? err : collection_purge(made[0], &purger, 101, access[0], &made[1]);
    err = err != RD_OK ? err : collection_export(made[1], copy, &made[2]);
    err = err != RD_OK ? err : collection_diff(copy, &query, access[0], &made[3], &next);
    for (unsigned i = 0; i < 2 && err == RD_OK; i++)
        err = collection_join(i == 0 ? replica_copy(two) : made[4], made[3 - i], access[1],
                              GAP_STOPS, &made[4 + i], &lack);
    err = err != RD_OK ? err : collection_clear(made[5], (struct resp_slice){0}, &made[6]);
    if (err == RD_OK)
        err = collection_join(replica_copy(two), made[2], access[1], GAP_IS_KEPT, &made[7], &lack);
    if (err == RD_OK)
        *sum = collection_digest(made[5]) + collection_digest(made[6]);
    for (size_t i = 0; i < sizeof made / sizeof(struct collection *); i++)
        collection_unref(made[i]);
    buf_free(&next);
    return err;
}

static void put_member(struct replica *replica, char letter, uint64_t expires_ms) {
    const struct ormap_change change = {ORMAP_PUT, rig_key(rig, KIND_ZSET, (char[]){letter, 0}),
                                        resp_slice_text("12345678"), .expires_ms = expires_ms};
    replica_write(replica, KIND_ZSET, (struct ormap_write){.changes = &change, .count = 1});
}

START_TEST(lack_of_memory_is_an_error_and_no_other_result) {
    const struct increment increment = increment_whole(1);
    const struct ormap_change change = {ORMAP_INCREMENT, rig_key(rig, KIND_ZSET, "c"),
                                        resp_slice_text("87654321"), .increment = &increment};
    struct ormap_write write = {.changes = &change, .count = 1, .sets_expiry = true};
    uint64_t expected = 0, sum = 0;
    rig->shape = RIG_TINY;
    for (int letter = 'a'; letter < 'm'; letter++)
        put_member(one, (char)letter, letter % 4 == 0 ? 100 : 0);
    exchange();
    put_member(one, 'x', 0);
    put_member(two, 'y', 0);
    replica_prepare(one, &one->object, &write);
    const struct tree_access *access[] = {replica_access(one), replica_access(two)};
    MUST(use_everything(access, &write, &expected) == RD_OK);
    for (unsigned n = 1, has_failed = true; has_failed; n++) {
        oom_fail_at(n);
        const enum rd_err err = use_everything(access, &write, &sum);
        has_failed = oom_stop();
        MUST(err == RD_OK ? sum == expected : has_failed && err == RD_ENOMEM);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ormap");
    TCase *tcase = tcase_create("ormap");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_loop_test(tcase, concurrent_changes_of_a_counter, 0, 7);
    tcase_add_loop_test(tcase, of_concurrent_values_the_newer_is_shown, 0, 2);
    tcase_add_test(tcase, the_key_has_the_newest_expiry);
    tcase_add_test(tcase, the_digest_is_of_the_contents_and_not_of_the_tree);
    tcase_add_test(tcase, a_clock_covers_another_only_in_all_ranges);
    tcase_add_test(tcase, increments_that_all_have_are_folded);
    tcase_add_loop_test(tcase, increments_without_reports_are_limited, 0, 4);
    tcase_add_test(tcase, fractions_show_what_their_writer_has_replied);
    tcase_add_loop_test(tcase, an_increment_may_follow_a_change_of_the_same_write, 0, 2);
    tcase_add_test(tcase, increments_of_ended_actors_become_one);
    tcase_add_test(tcase, a_removal_takes_what_is_gathered_meanwhile);
    tcase_add_test(tcase, a_write_costs_a_path_and_a_short_delta);
    tcase_add_loop_test(tcase, what_is_removed_is_not_read, 0, 3);
    tcase_add_test(tcase, an_old_removal_that_comes_again_reads_nothing);
    tcase_add_test(tcase, summaries_lead_to_what_has_expired);
    tcase_add_test(tcase, a_repair_sends_what_differs);
    tcase_add_test(tcase, malformed_slices_are_refused);
    tcase_add_test(tcase, a_delta_beyond_the_vector_of_its_object_is_refused);
    tcase_add_test(tcase, lack_of_memory_is_an_error_and_no_other_result);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
