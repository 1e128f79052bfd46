/* replication/collection: versions that are not stored yet, hints with a backlog, husks, forgotten
 * actors, and nodes that have to be waited for. Leaves have two elements. */
#include <stdio.h>

#include "base/prng.h"
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define SIX "a=0 b=0 c=0 d=0 e=0 f=0"
#define MOST_OPEN 4

static struct rig *rig;
static struct replica *one, *two, *three;

static void begin(void) {
    rig = rig_new(RIG_TINY);
    one = &rig->replicas[0];
    two = &rig->replicas[1];
    three = &rig->replicas[2];
}

static void end(void) {
    for (unsigned i = 0; i < RIG_REPLICAS; i++)
        replica_check(&rig->replicas[i]);
    rig_free(rig);
}

static void put_each(struct replica *replica, const char *letters) {
    for (; *letters != 0; letters++)
        replica_put(replica, (char[]){*letters, 0}, "0");
}

/* Two rounds, since a difference between equal clocks shows only once they are equal. */
static void both_come_to(const char *shown) {
    for (unsigned i = 0; i < 2; i++) {
        replica_repair(one, two);
        replica_repair(two, one);
    }
    ck_assert(object_equal(&one->object, &two->object));
    ck_assert_str_eq(replica_show(one), shown);
}

/* ---- versions -------------------------------------------------------------------------------- */

/* Adds or removes one of 20 members, or removes all. */
static void draft_anything(struct replica *replica, struct object *object, struct prng *prng) {
    const char name[] = {(char)('a' + prng_below(prng, 20)), 0};
    uint8_t score[SCORE_BYTES];
    score_put(score, (double)prng_below(prng, 5));
    const struct ormap_change change = {prng_chance(prng, 3, 4) ? ORMAP_PUT : ORMAP_REMOVE,
                                        rig_key(rig, KIND_ZSET, name),
                                        .value = {score, sizeof score}};
    replica_draft(
        replica, object, KIND_ZSET,
        (struct ormap_write){.changes = &change, .count = 1, .clears = prng_chance(prng, 1, 30)});
}

static struct resp_slice exported(const struct object *object, const struct collection *since) {
    struct object delta = {0};
    MUST(object_export(object, since, &delta) == RD_OK);
    const struct resp_slice frame = rig_frame(rig, &delta);
    object_free(&delta);
    return frame;
}

/* An owner computes several versions ahead, and stores some of them. One follower gets each delta
 * as it is made, the other all of a round as one. */
START_TEST(versions_are_stored_in_any_steps) {
    struct prng prng;
    prng_seed(&prng, _i);
    one->is_cold = _i % 2;
    for (unsigned round = 0; round < 40; round++) {
        struct object open[MOST_OPEN + 1];
        const unsigned count = 1 + prng_below(&prng, MOST_OPEN);
        MUST(object_copy(&one->object, &open[0]) == RD_OK);
        for (unsigned i = 1; i <= count; i++) {
            MUST(object_copy(&open[i - 1], &open[i]) == RD_OK);
            draft_anything(one, &open[i], &prng);
            MUST(replica_take(two, exported(&open[i], open[i - 1].collection)));
        }
        MUST(replica_take(three, exported(&open[count], open[0].collection)));
        for (unsigned i = 1; i <= count; i++) {
            if (i == count || prng_chance(&prng, 1, 2))
                replica_store(one, &open[i]);
            replica_check(one);
            object_free(&open[i - 1]);
        }
        object_free(&open[count]);
        MUST(replica_copy(one)->summary.digest == replica_copy(two)->summary.digest);
        MUST(object_equal(&two->object, &three->object));
        replica_check(three);
    }
}
END_TEST

START_TEST(a_version_that_a_repair_has_overtaken_is_joined_as_a_delta) {
    const struct ormap_change change = {ORMAP_REMOVE, .name = rig_key(rig, KIND_LIST, "b")};
    struct object open = {0};
    put_each(one, "abcdef");
    both_come_to(SIX);
    MUST(object_copy(&one->object, &open) == RD_OK);
    replica_draft(one, &open, KIND_LIST, (struct ormap_write){.changes = &change, .count = 1});
    ck_assert(collection_follows(open.collection, replica_copy(one)));
    replica_take(one, replica_put(two, "bb", "1"));
    ck_assert(!collection_follows(open.collection, replica_copy(one)));
    ck_assert(replica_take(one, exported(&open, NULL)));
    ck_assert(!replica_take(three, exported(&open, NULL)));
    both_come_to("a=0 bb=1 c=0 d=0 e=0 f=0");
    object_free(&open);
}
END_TEST

START_TEST(a_write_removes_the_elements_of_other_kinds) {
    const struct ormap_change change = {ORMAP_PUT, rig_key(rig, KIND_HASH, "h"),
                                        .value = resp_slice_text("1")};
    struct collection_reader reader;
    struct collection_shown shown;
    put_each(one, "abcdef");
    two->clock_stamp = _i == 0 ? 0 : 100;
    replica_write(two, KIND_HASH, (struct ormap_write){.changes = &change, .count = 1});
    both_come_to("h=1 " SIX);
    collection_read(replica_copy(one), replica_access(one), &reader);
    ck_assert_int_eq(collection_show(&reader, &shown), RD_OK);
    ck_assert_int_eq(shown.kind, _i == 0 ? KIND_LIST : KIND_HASH);
    ck_assert(shown.first_rank == (_i == 0) && shown.count == (_i == 0 ? 6 : 1));
    replica_put(one, "a", "0");
    both_come_to(SIX);
}
END_TEST

/* Kinds from 8 on have a byte of their own in a summary. The empty name is a document's root. */
START_TEST(kind_eight_is_a_string) {
    const enum kind kind = _i == 0 ? KIND_JSON : KIND_BLOOM;
    const struct ormap_change change = {ORMAP_PUT, rig_key(rig, kind, ""),
                                        .value = resp_slice_text("1")};
    struct collection_reader reader;
    struct collection_shown shown;
    put_each(one, "abcdef");
    two->clock_stamp = 100;
    replica_write(two, kind, (struct ormap_write){.changes = &change, .count = 1});
    both_come_to(SIX " =1");
    ck_assert_uint_eq(replica_copy(one)->summary.kinds, 1U << KIND_LIST | 1U << kind);
    collection_read(replica_copy(one), replica_access(one), &reader);
    ck_assert_int_eq(collection_show(&reader, &shown), RD_OK);
    ck_assert(shown.kind == kind && shown.first_rank == 6 && shown.count == 1);
    ck_assert_int_eq(object_winner(&one->object, 1)->kind, kind);
    replica_put(one, "a", "0");
    both_come_to(SIX);
}
END_TEST

/* As objects of the older layout do, where a removal took no dot. */
START_TEST(a_tombstone_without_a_dot_removes_from_one_leaf) {
    struct object tombstone = {0};
    replica_put(one, "a", "1");
    MUST(version_copy(&one->object.version, &tombstone.version) == RD_OK);
    replica_put(one, "b", "2");
    ck_assert(replica_take(one, rig_frame(rig, &tombstone)));
    ck_assert_str_eq(replica_show(one), "b=2");
    object_free(&tombstone);
}
END_TEST

/* ---- hints ----------------------------------------------------------------------------------- */

/* `three` is the hint. It gets each delta, or each second one, so that none can be merged. */
START_TEST(a_hint_keeps_what_does_not_fit) {
    struct resp_slice between[8];
    put_each(one, "abcdef");
    both_come_to(SIX);
    for (unsigned i = 0; i < 8; i++) {
        const char name[] = {(char)('g' + i), 0};
        between[i] = _i == 0 ? (struct resp_slice){0} : replica_put(one, "a", "0");
        ck_assert_int_eq(replica_join(three, replica_put(one, name, "1"), GAP_IS_KEPT),
                         LACKS_WRITES);
    }
    const uint64_t kept = btree_top(replica_tree(three, TREE_BACKLOG)).count;
    ck_assert(kept == (_i == 0 ? 1 : 8) && object_has_gaps(&three->object));
    ck_assert_str_eq(replica_show(three), "");
    for (unsigned i = 0; i < (_i == 0 ? 1 : 8); i++) {
        ck_assert(replica_take(two, between[i]));
        replica_repair(three, two);
    }
    ck_assert(object_equal(&one->object, &two->object));
}
END_TEST

START_TEST(each_piece_of_a_backlog_has_something) {
    struct resp_slice position = {0};
    unsigned pieces = 0;
    for (unsigned i = 0; i < 5; i++) {
        replica_put(one, "a", "0");
        replica_join(three, replica_put(one, (char[]){(char)('b' + i), 0}, "1"), GAP_IS_KEPT);
    }
    do
        replica_diff(three, two, &position, 0);
    while (++pieces < 10 && position.len > 0);
    ck_assert_uint_eq(pieces, 1 + 5);
}
END_TEST

/* ---- expiry ---------------------------------------------------------------------------------- */

static void make_husk(struct replica *replica) {
    struct collection *husk = NULL;
    const uint64_t digest = object_digest(&replica->object);
    MUST(collection_reduce(replica_copy(replica), COLLECTION_HUSK, &husk) == RD_OK);
    replica_store_version(replica, husk);
    ck_assert(object_digest(&replica->object) == digest && replica->row_count == 0);
}

static void begin_with_an_expiry(void) {
    put_each(one, "abcdef");
    replica_expire(one, 100);
    both_come_to(SIX);
}

START_TEST(a_husk_yields_to_an_expire_that_it_has_not_seen) {
    begin_with_an_expiry();
    make_husk(one);
    const struct resp_slice delta = replica_expire(two, 0);
    if (_i == 1)
        ck_assert_int_eq(replica_join(one, delta, GAP_STOPS), LACKS_WRITES);
    replica_repair(one, two);
    replica_repair(two, one);
    ck_assert_str_eq(replica_show(one), SIX);
    both_come_to(SIX);
}
END_TEST

/* The husk meets another change first: as a delta, in a repair, or from a second husk. */
START_TEST(a_husk_removes_nothing_that_is_prolonged_later) {
    begin_with_an_expiry();
    replica_repair(one, three);
    make_husk(one);
    const struct resp_slice addition = replica_put(two, "g", "0");
    replica_repair(two, three);
    replica_expire(three, 0);
    if (_i == 0)
        ck_assert_int_eq(replica_join(one, addition, GAP_STOPS), LACKS_NOTHING);
    if (_i == 2)
        make_husk(two);
    if (_i > 0) {
        replica_repair(one, two);
        replica_repair(two, one);
    }
    ck_assert_int_eq(replica_copy(one)->form, COLLECTION_HUSK);
    replica_repair(one, three);
    replica_repair(three, one);
    both_come_to(SIX " g=0");
}
END_TEST

START_TEST(husks_with_concurrent_expires_become_equal) {
    begin_with_an_expiry();
    replica_expire(one, 110);
    replica_expire(two, 120);
    make_husk(one);
    make_husk(two);
    both_come_to("");
}
END_TEST

START_TEST(a_write_to_a_husk_begins_anew) {
    begin_with_an_expiry();
    make_husk(one);
    const struct ormap_change change = {ORMAP_PUT, rig_key(rig, KIND_LIST, "x"),
                                        .value = resp_slice_text("1")};
    ck_assert(replica_take(
        two, replica_write(one, KIND_LIST, (struct ormap_write){.changes = &change, .count = 1})));
    ck_assert(object_equal(&one->object, &two->object));
    ck_assert_uint_eq(replica_copy(two)->expiry.first_ms, UINT64_MAX);
}
END_TEST

/* The removal leaves no element that the EXPIRE has not seen. Each name in turn, so that its leaf
 * also becomes empty. */
START_TEST(a_head_knows_when_all_expire_after_a_concurrent_removal) {
    put_each(one, "abcdefghijkl");
    replica_repair(one, two);
    replica_remove(two, (char[]){(char)('a' + _i), 0});
    ck_assert(replica_take(two, replica_expire(one, 100)));
    ck_assert(replica_copy(two)->expiry.first_ms == 100 &&
              replica_copy(two)->expiry.last_ms == 100);
}
END_TEST

/* ---- forgetting ------------------------------------------------------------------------------ */

/* One replica has forgotten an actor that an EXPIRE has seen, and the other has not. */
START_TEST(replicas_become_equal_after_half_a_round_of_forgetting) {
    struct collection *shorter = NULL;
    struct vector_room room;
    put_each(one, "abcdef");
    replica_take(one, replica_remove(three, "x"));
    replica_expire(one, 100);
    both_come_to(SIX);
    version_retreat(&one->object.version, &(struct dot){three->actor, 1});
    MUST(vector_of(&one->object.version, &room) == RD_OK);
    MUST(collection_set_vector(replica_copy(one), room.vector, &shorter) == RD_OK);
    replica_store_version(one, shorter);
    vector_room_free(&room);
    ck_assert(!object_equal(&one->object, &two->object));
    both_come_to(SIX);
}
END_TEST

/* ---- waiting for nodes ----------------------------------------------------------------------- */

static int by_name(const void *left, const void *right) {
    const struct ormap_change *a = left, *b = right;
    return resp_slice_compare(a->name, b->name);
}

/* Gives each `step`th of 3,000 members a score. */
static struct resp_slice put_members(unsigned step, double factor) {
    enum { MEMBERS = 3000 };
    struct ormap_change *changes = arena_calloc(&rig->arena, MEMBERS, sizeof *changes);
    uint8_t *scores = arena_calloc(&rig->arena, MEMBERS, SCORE_BYTES);
    size_t count = 0;
    char name[16];
    MUST(changes != NULL && scores != NULL);
    for (unsigned i = 0; i < MEMBERS; i += step, scores += SCORE_BYTES) {
        snprintf(name, sizeof name, "member %u", i);
        score_put(scores, i * factor);
        changes[count++] = (struct ormap_change){ORMAP_PUT, rig_key(rig, KIND_ZSET, name),
                                                 .value = {scores, SCORE_BYTES}};
    }
    qsort(changes, count, sizeof *changes, by_name);
    return replica_write(one, KIND_ZSET, (struct ormap_write){.changes = changes, .count = count});
}

START_TEST(one_attempt_asks_for_all_nodes_of_a_level) {
    rig->shape = RIG_USUAL;
    replica_take(two, put_members(1, 1));
    two->is_cold = true;
    ck_assert(replica_take(two, put_members(50, 0.5)));
    ck_assert_uint_gt(two->row_count, 40);
    ck_assert_uint_le(two->attempts, 4);
}
END_TEST

START_TEST(verifying_in_steps_finds_any_damaged_node) {
    rig->shape = (struct btree_shape){COLLECTION_NODE_BYTES, 8};
    put_members(30, 1);
    one->is_cold = true;
    for (one->damaged = 1; one->damaged <= replica_copy(one)->last_number; one->damaged++) {
        struct collection_position place = {0};
        struct collection_reader reader;
        enum rd_err err = RD_OK;
        collection_read(replica_copy(one), replica_access(one), &reader);
        one->computation++;
        while (place.tree < COLLECTION_TREES && err != RD_ECORRUPT)
            one->attempts += (err = collection_verify(&reader, 500, &place)) == RD_EAGAIN;
        ck_assert(err == RD_ECORRUPT && one->damaged_tree == place.tree);
        buf_free(&place.key);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("ormap_versions");
    TCase *tcase = tcase_create("versions");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_loop_test(tcase, versions_are_stored_in_any_steps, 0, test_long() ? 200 : 6);
    tcase_add_test(tcase, a_version_that_a_repair_has_overtaken_is_joined_as_a_delta);
    tcase_add_loop_test(tcase, a_write_removes_the_elements_of_other_kinds, 0, 2);
    tcase_add_loop_test(tcase, kind_eight_is_a_string, 0, 2);
    tcase_add_test(tcase, a_tombstone_without_a_dot_removes_from_one_leaf);
    tcase_add_loop_test(tcase, a_hint_keeps_what_does_not_fit, 0, 2);
    tcase_add_test(tcase, each_piece_of_a_backlog_has_something);
    tcase_add_loop_test(tcase, a_husk_yields_to_an_expire_that_it_has_not_seen, 0, 2);
    tcase_add_loop_test(tcase, a_husk_removes_nothing_that_is_prolonged_later, 0, 3);
    tcase_add_test(tcase, husks_with_concurrent_expires_become_equal);
    tcase_add_test(tcase, a_write_to_a_husk_begins_anew);
    tcase_add_loop_test(tcase, a_head_knows_when_all_expire_after_a_concurrent_removal, 0, 12);
    tcase_add_test(tcase, replicas_become_equal_after_half_a_round_of_forgetting);
    tcase_add_test(tcase, one_attempt_asks_for_all_nodes_of_a_level);
    tcase_add_test(tcase, verifying_in_steps_finds_any_damaged_node);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
