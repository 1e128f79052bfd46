/* replication/collection: the shortest history for each way in which slices, marks and folding can
 * go wrong. A test is named after the fault that it would show. Leaves have two elements. */
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define SIX "a=0 b=0 c=0 d=0 e=0 f=0"

static struct rig *rig;
static struct replica *one, *two, *three;

static void begin(void) {
    rig = rig_new(RIG_TINY);
    one = &rig->replicas[0];
    two = &rig->replicas[1];
    three = &rig->replicas[2];
}

static void end(void) {
    rig_free(rig);
}

static void repair_all(void) {
    for (unsigned i = 0; i < 2 * RIG_REPLICAS; i++)
        replica_repair(&rig->replicas[i % RIG_REPLICAS], &rig->replicas[(i + 1) % RIG_REPLICAS]);
}

static void all_come_to(const char *shown) {
    repair_all();
    for (unsigned i = 0; i < RIG_REPLICAS; i++) {
        ck_assert_str_eq(replica_show(&rig->replicas[i]), shown);
        replica_check(&rig->replicas[i]);
    }
}

static void put_each(struct replica *replica, const char *letters, const char *value) {
    for (; *letters != 0; letters++)
        replica_put(replica, (char[]){*letters, 0}, value);
}

static void begin_with_six(void) {
    put_each(one, "abcdef", "0");
    all_come_to(SIX);
}

static void send_to_both(struct resp_slice delta) {
    ck_assert(replica_take(two, delta) && replica_take(three, delta));
}

static void both_report(void) {
    replica_report(two, one);
    replica_report(three, one);
}

/* ---- gaps ------------------------------------------------------------------------------------ */

START_TEST(delta_over_a_gap) {
    replica_put(one, "a", "1"); /* it is lost */
    ck_assert(!replica_take(two, replica_put(one, "b", "2")));
    ck_assert_str_eq(replica_show(two), "b=2");
    replica_repair(two, one);
    all_come_to("a=1 b=2");
}
END_TEST

START_TEST(hint_over_a_gap) {
    const struct ormap_slices first = rig_decode(rig, replica_put(one, "a", "1"));
    const struct ormap_slices second = rig_decode(rig, replica_put(one, "b", "2"));
    const struct ormap_slices third = rig_decode(rig, replica_put(one, "c", "3"));
    struct ormap_slices hint = {0};
    ck_assert_int_eq(ormap_slices_merge(&rig->arena, &first, &third, &hint), RD_EAGAIN);
    ck_assert_int_eq(ormap_slices_merge(&rig->arena, &third, &second, &hint), RD_OK);
    ck_assert(!replica_take(two, rig_encode(rig, &hint)));
    ck_assert_int_eq(ormap_slices_merge(&rig->arena, &first, &hint, &hint), RD_OK);
    ck_assert(replica_take(three, rig_encode(rig, &hint)));
    ck_assert_str_eq(replica_show(three), "a=1 b=2 c=3");
    all_come_to("a=1 b=2 c=3");
}
END_TEST

START_TEST(repair_raises_the_whole_clock) {
    struct resp_slice name = {0};
    put_each(one, "abcdef", "0");
    replica_take(two, replica_diff(one, two, &name, 1));
    ck_assert(name.len > 0 && !replica_take(two, replica_head(one)));
    replica_repair(two, one);
    all_come_to(SIX);
}
END_TEST

START_TEST(expire_overtakes_a_removal) {
    send_to_both(replica_put(one, "a", "1"));
    send_to_both(replica_expire(one, 100));
    replica_remove(one, "a"); /* it is still on its way */
    ck_assert(!replica_take(two, replica_expire(one, 0)));
    replica_purge(two, 101);
    ck_assert_str_eq(replica_show(two), "");
}
END_TEST

/* ---- marks ----------------------------------------------------------------------------------- */

START_TEST(removal_leaves_no_mark) {
    begin_with_six();
    replica_remove(one, "c");
    replica_repair(one, two);
    ck_assert_str_eq(replica_show(two), "a=0 b=0 d=0 e=0 f=0");
}
END_TEST

/* The second replica never has the element, and must still pass its removal on. */
START_TEST(removal_of_nothing_leaves_no_mark) {
    begin_with_six();
    replica_take(three, replica_put(one, "cc", "1"));
    replica_remove(one, "cc");
    replica_repair(one, two);
    replica_repair(two, three);
    ck_assert_str_eq(replica_show(three), SIX);
}
END_TEST

/* Each element in turn: its leaf is merged with the left or the right one, or becomes empty. The
 * other removal is known to the receiver. */
START_TEST(merged_leaf_forgets_a_mark) {
    const char removed[] = {(char)('a' + _i / 6), 0}, known[] = {(char)('a' + _i % 6), 0};
    begin_with_six();
    replica_remove(one, removed);
    replica_take(one, replica_remove(two, known));
    replica_repair(one, two);
    ck_assert_str_eq(replica_show(two), replica_show(one));
}
END_TEST

/* A leaf has names with different vectors, also after it has merged with another. */
START_TEST(leaves_merge_across_vectors) {
    begin_with_six();
    replica_put(one, "d", "1"); /* it is lost */
    replica_take(two, replica_put(one, "c", "1"));
    const struct ormap_change trims[] = {
        {ORMAP_REMOVE_RANGE, .high = rig_key(rig, KIND_LIST, "c")},
        {ORMAP_REMOVE_RANGE, .name = rig_key(rig, KIND_LIST, "e")}};
    replica_write(two, KIND_LIST, (struct ormap_write){.changes = trims, .count = 2});
    replica_repair(two, three);
    ck_assert_str_eq(replica_show(three), "c=1 d=0");
    all_come_to("c=1 d=1");
}
END_TEST

/* ---- DEL ------------------------------------------------------------------------------------- */

static void delete_at_a_replica_that_has_only_b(void) {
    replica_put(one, "a", "1");
    replica_take(two, replica_put(one, "b", "2"));
    ck_assert(replica_take(one, replica_delete(two)));
}

START_TEST(del_takes_the_highest_vector) {
    delete_at_a_replica_that_has_only_b();
    ck_assert_ptr_nonnull(strstr(replica_show(one), "a=1"));
}
END_TEST

START_TEST(del_takes_the_lowest_vector) {
    delete_at_a_replica_that_has_only_b();
    all_come_to("a=1");
}
END_TEST

START_TEST(subtree_dropped_unseen) {
    begin_with_six();
    replica_put(two, "cc", "1");
    replica_put(two, "f", "1");
    ck_assert(replica_take(two, replica_delete(one)));
    ck_assert_str_eq(replica_show(two), "cc=1 f=1");
    all_come_to("cc=1 f=1");
}
END_TEST

/* ---- increments ------------------------------------------------------------------------------ */

START_TEST(fold_before_all_have_it) {
    send_to_both(replica_add(one, "n", 5));
    replica_take(three, replica_add(one, "n", 1));
    both_report();
    replica_add(one, "n", 10);
    replica_delete(two); /* it has seen only the 5 */
    all_come_to("n=11");
}
END_TEST

START_TEST(fold_misses_a_removal) {
    send_to_both(replica_add(one, "n", 5));
    replica_delete(two); /* it is still on its way when the node reports both increments */
    send_to_both(replica_add(one, "n", 1));
    both_report();
    replica_add(one, "n", 10);
    all_come_to("n=11");
}
END_TEST

START_TEST(fold_across_an_expire) {
    send_to_both(replica_add(one, "n", 5));
    replica_expire(two, 100);
    replica_add(one, "n", 1);
    repair_all();
    both_report();
    replica_add(one, "n", 10); /* it inherits that time */
    replica_purge(one, 101);
    all_come_to("n=1");
}
END_TEST

START_TEST(fold_by_the_own_expire) {
    send_to_both(replica_add(one, "n", 5));
    replica_expire(two, 100);
    replica_add(one, "n", 1);
    repair_all();
    both_report();
    replica_expire(one, 0); /* here both go by this one, which the others lack */
    replica_add(one, "n", 10);
    replica_purge(two, 101);
    all_come_to("n=11");
}
END_TEST

/* The first EXPIRE has been replaced by one that sees both, but is on its way to the third node. */
START_TEST(fold_misses_an_expire_on_its_way) {
    send_to_both(replica_add(one, "n", 5));
    const struct resp_slice late = replica_expire(two, 100);
    send_to_both(replica_add(one, "n", 1));
    replica_expire(two, 0);
    replica_repair(two, one);
    both_report();
    replica_add(one, "n", 10);
    ck_assert(replica_take(three, late));
    replica_purge(three, 101);
    all_come_to("n=11");
}
END_TEST

/* A replica that has both of two increments gets them as one, and one that has that gets both. */
START_TEST(narrow_increment_wins) {
    send_to_both(replica_add(one, "n", 5));
    send_to_both(replica_add(one, "n", 1));
    both_report();
    const struct resp_slice wide = replica_add(one, "n", 10), narrow = replica_add(two, "n", 100);
    ck_assert(replica_take(two, wide) && replica_take(one, narrow));
    ck_assert_str_eq(replica_show(one), "n=116");
    ck_assert_str_eq(replica_show(two), "n=116");
}
END_TEST

/* ---- rows ------------------------------------------------------------------------------------ */

/* Each subtree in turn: inner nodes and leaves. */
START_TEST(damage_keeps_the_vector) {
    struct collection_reader reader;
    struct btree_walk walk;
    put_each(one, "abcdefghij", "0");
    repair_all();
    const char *before = replica_show(one);
    collection_read(replica_copy(one), replica_access(one), &reader);
    btree_walk_begin(&walk, &reader.trees[TREE_ELEMENTS], (struct btree_range){0});
    for (int i = 0; btree_walk_next(&walk) && i <= _i; i++)
        MUST(btree_walk_enter(&walk) == RD_OK);
    one->damaged = walk.child.number;
    ck_assert_int_eq(btree_walk_enter(&walk), RD_ECORRUPT);
    replica_discard(one);
    ck_assert_str_ne(replica_show(one), before);
    all_come_to(before);
}
END_TEST

/* Dropped rows may be erased at any later time. The rig refuses to write one of them again. */
START_TEST(row_number_used_again) {
    put_each(one, "abcdef", "0");
    const uint64_t old_id = replica_copy(one)->tree_id;
    replica_delete(one);
    ck_assert_uint_eq(one->row_count, 0);
    put_each(one, "abcdef", "0");
    ck_assert_uint_ne(replica_copy(one)->tree_id, old_id);
    all_come_to(SIX);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ormap_traps");
    TCase *tcase = tcase_create("traps");
    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_test(tcase, delta_over_a_gap);
    tcase_add_test(tcase, hint_over_a_gap);
    tcase_add_test(tcase, repair_raises_the_whole_clock);
    tcase_add_test(tcase, expire_overtakes_a_removal);
    tcase_add_test(tcase, removal_leaves_no_mark);
    tcase_add_test(tcase, removal_of_nothing_leaves_no_mark);
    tcase_add_loop_test(tcase, merged_leaf_forgets_a_mark, 0, 6 * 6);
    tcase_add_test(tcase, leaves_merge_across_vectors);
    tcase_add_test(tcase, del_takes_the_highest_vector);
    tcase_add_test(tcase, del_takes_the_lowest_vector);
    tcase_add_test(tcase, subtree_dropped_unseen);
    tcase_add_test(tcase, fold_before_all_have_it);
    tcase_add_test(tcase, fold_misses_a_removal);
    tcase_add_test(tcase, fold_across_an_expire);
    tcase_add_test(tcase, fold_by_the_own_expire);
    tcase_add_test(tcase, fold_misses_an_expire_on_its_way);
    tcase_add_test(tcase, narrow_increment_wins);
    tcase_add_loop_test(tcase, damage_keeps_the_vector, 0, 8);
    tcase_add_test(tcase, row_number_used_again);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
