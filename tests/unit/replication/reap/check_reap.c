/* replication/reap*: one node of three, N=3, that drives a round of reaping, or takes part in one; the test plays the others. */
#include <string.h>

#include "replication/node/node_private.h"
#include "replication/reap/reap_private.h"
#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

#define PEERS 2
#define TOMBSTONE "A1 | | deleted 9"

static struct rig rig;
static struct rig_leaves leaves;
static char key[16];     /* the node is its first home */
static unsigned turn_ms; /* between two looks at what the node wants */

/* What can go wrong at peer 2, or beside the round. */
enum trouble {
    NONE,
    OBJECTS_AT_WATCH,
    OBJECTS_AT_CHECK,
    STARTS_ANEW,
    FORGETS,      /* it begins a fresh incarnation */
    SENDS_NOTHING /* its fence does not come */
};
static enum trouble trouble;

static struct wire_msg node_fence;       /* the last one that the node has sent */
static unsigned asked[REAP_REPLACE + 1]; /* orders with something in them, by step; of peer 2 */

static void find_key(void) {
    for (unsigned i = 0;; i++) {
        uint16_t list[PEERS + 1];
        size_t homes;
        rig_key(&rig, true, i, key);
        uint16_t slot = slot_of_key(rig.conf.partitioner, key, strlen(key));
        node_preflist(rig.node, slot_partition(slot, rig.conf.partitions), list, PEERS + 1, &homes);
        if (list[0] == 0)
            return;
    }
}

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, PEERS, true);
    rig_show_leaves(&rig, &leaves);
    memset(asked, 0, sizeof(asked));
    memset(&node_fence, 0, sizeof(node_fence));
    trouble = NONE;
    turn_ms = 50;
    find_key();
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
}

/* ---- the others ------------------------------------------------------------------------------ */

static void add_fence(struct buf *out, unsigned member, uint64_t start, uint64_t number) {
    const struct reap_fence fence = {rig_id(member), start, number};
    ck_assert_int_eq(reap_pack_fence(out, &fence), RD_OK);
}

/* Peer `peer` agrees, unless it is in trouble: its process is 10 * peer, and its last fence had the number 5. */
static void answer_order(unsigned peer, const struct wire_msg *ask) {
    struct wire_msg msg = {.kind = WIRE_REAP_ANSWER};
    enum trouble its = peer == 2 ? trouble : NONE;
    enum reap_step step = ask->kind == WIRE_REAP_WATCH   ? REAP_WATCH
                          : ask->kind == WIRE_REAP_CHECK ? REAP_CHECK
                                                         : REAP_REPLACE;
    struct buf fences = {0};
    uint8_t state = !(its == OBJECTS_AT_WATCH && step == REAP_WATCH) &&
                    !(its == OBJECTS_AT_CHECK && step == REAP_CHECK);
    if (step == REAP_REPLACE && ask->reap.items.len == 0)
        return; /* the round is over */
    asked[step] += peer == 2;
    if (step == REAP_CHECK) {
        add_fence(&fences, 0, node_fence.fence.start, node_fence.fence.number);
        add_fence(&fences, 3 - peer, 10 * (3 - peer), 6);
    }
    msg.reap_answer.id = ask->reap.id;
    msg.reap_answer.step = step;
    msg.reap_answer.start = 10 * peer + (its == STARTS_ANEW && step == REAP_CHECK);
    msg.reap_answer.incarnation = 100 * peer + (its == FORGETS && step == REAP_CHECK);
    msg.reap_answer.mark = 5;
    msg.reap_answer.states = (struct resp_slice){&state, 1};
    msg.reap_answer.fences = resp_slice_of(&fences);
    rig_say(&rig, peer, &msg);
    buf_free(&fences);
    if (step == REAP_WATCH && its != SENDS_NOTHING) {
        msg = (struct wire_msg){.kind = WIRE_REAP_FENCE};
        msg.fence.start = 10 * peer;
        msg.fence.number = 6;
        rig_say(&rig, peer, &msg);
    }
}

static void answer(unsigned peer, struct wire_msg *ask) {
    if (ask->kind == WIRE_REAP_FENCE) {
        node_fence = *ask;
    } else if (ask->kind == WIRE_REAP_WATCH || ask->kind == WIRE_REAP_CHECK ||
               ask->kind == WIRE_REAP_REPLACE) {
        answer_order(peer, ask);
    } else if (ask->kind == WIRE_PING || ask->kind == WIRE_PROBE) {
        ask->kind = ask->kind == WIRE_PING ? WIRE_PONG : WIRE_PROBE_ANSWER;
        rig_say(&rig, peer, ask);
    }
}

/* Lets time pass; all are there, and disks are quick. */
static void play(unsigned ms) {
    for (unsigned passed = 0; passed < ms; passed += turn_ms) {
        rig_elapse(&rig, turn_ms);
        for (unsigned peer = 1; peer <= PEERS; peer++)
            while (rig_waiting(&rig, peer, WIRE_PROBE) + rig_waiting(&rig, peer, WIRE_KINDS) > 0) {
                size_t at = 0;
                while (rig.frames[at].link != rig.peers[peer])
                    at++;
                struct wire_msg ask = rig_take_on(&rig, rig.peers[peer], rig.frames[at].msg.kind);
                answer(peer, &ask);
            }
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
        rig_settle(&rig);
    }
}

/* ---- rounds that the node drives ------------------------------------------------------------- */

START_TEST(what_all_have_agreed_to_is_forgotten) {
    rig_put_object(&rig, key, TOMBSTONE);
    play(20000);
    ck_assert_ptr_null(rig_row(&rig, 0, key));
    ck_assert_uint_eq(rig_stats(&rig).tombstones_reaped, 1);
    ck_assert_uint_eq(asked[REAP_WATCH], 1);
    ck_assert_uint_ge(asked[REAP_CHECK], 1);
    ck_assert_uint_eq(asked[REAP_REPLACE], 1);
}
END_TEST

/* Other work has used up the background budget for hours. */
START_TEST(the_budget_holds_only_while_tombstones_do_not_grow) {
    struct core *core = &rig.node->core;
    play(10000);
    ck_assert(core->tombstones.known);
    core->conf.handoff_rate = 1 << 20;
    budget_set_rate(core->budget, core->conf.handoff_rate);
    budget_spend(core->budget, (uint64_t)1 << 40);
    rig_put_object(&rig, key, TOMBSTONE);
    core->tombstones.count += REAP_GROWTH / 2;
    play(20000);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, key));

    core->tombstones.count += 4 * REAP_GROWTH;
    play(20000);
    ck_assert_ptr_null(rig_row(&rig, 0, key));

    core->tombstones.count -= REAP_GROWTH; /* the rest of that burst can wait */
    rig_put_object(&rig, key, TOMBSTONE);
    play(20000);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, key));
}
END_TEST

START_TEST(one_objection_is_enough) {
    trouble = (enum trouble)_i;
    rig_put_object(&rig, key, TOMBSTONE);
    play(20000);
    ck_assert_uint_ge(asked[REAP_WATCH], 1);
    ck_assert_uint_eq(asked[REAP_CHECK] > 0, trouble != OBJECTS_AT_WATCH);
    ck_assert_uint_eq(asked[REAP_REPLACE], 0);
    rig_check_stored(&rig, key, "A1 |");
    trouble = NONE; /* and a later round finds nothing in its way */
    play(60000);
    ck_assert_ptr_null(rig_row(&rig, 0, key));
}
END_TEST

/* Peer 1 brings a newer state of the key between the two steps. */
START_TEST(what_is_touched_meanwhile_stays) {
    rig_put_object(&rig, key, TOMBSTONE);
    while (asked[REAP_WATCH] == 0)
        play(50);
    struct wire_msg write = {.kind = WIRE_WRITE};
    struct object object = object_of("A1 B1 | B1@20=new");
    struct buf bytes = {0};
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    write.write.id = 7;
    write.write.key = rig_slice(key);
    write.write.object = resp_slice_of(&bytes);
    rig_say(&rig, 1, &write);
    buf_free(&bytes);
    object_free(&object);
    play(20000);
    ck_assert_uint_eq(asked[REAP_REPLACE], 0);
    rig_check_stored(&rig, key, "A1 B1 | B1=new");
}
END_TEST

/* Entries of actors that will never write again go; the one with a living dot stays, and so does that of a home that may go on as it (incarnation 100
 * is peer 1's). */
START_TEST(a_crowded_vector_is_pruned) {
    struct object object = object_of("A1 B1 C1 D1 E1 | A1@5=a");
    const struct dot dot = {{100, 3}, 9};
    ck_assert_int_eq(version_advance(&object.version, &dot), RD_OK);
    rig_set_object(&rig, key, &object);
    object_free(&object);
    play(20000);
    object = rig_object(&rig, key);
    ck_assert_uint_eq(object.version.count, 2);
    ck_assert_uint_eq(version_get(&object.version, &dot.actor), 9);
    ck_assert_uint_eq(object.count, 1);
    object_free(&object);
    ck_assert_uint_eq(rig_stats(&rig).vectors_pruned, 1);
}
END_TEST

/* ---- rounds that it takes part in ------------------------------------------------------------ */

/* Peer 1 sends an order about the key; returns whether the node agrees. */
static bool agrees(enum wire_kind kind, const char *text) {
    struct wire_msg msg = {.kind = kind};
    struct buf items = {0};
    struct version nothing = {0};
    struct object object = object_of(text);
    const struct reap_wish wish = {rig_slice(key), object_digest(&object), true};
    if (kind == WIRE_REAP_WATCH)
        ck_assert_int_eq(reap_pack_wish(&items, &wish), RD_OK);
    else if (kind == WIRE_REAP_REPLACE)
        ck_assert_int_eq(reap_pack_vector(&items, 0, &nothing), RD_OK);
    object_free(&object);
    while (rig.scan_count > 0) /* a page of hints is waited for */
        rig_scanned(&rig, RD_OK);
    msg.reap.id = 3;
    msg.reap.items = resp_slice_of(&items);
    rig_say(&rig, 1, &msg);
    buf_free(&items);
    rig_settle(&rig);
    while (rig_waiting(&rig, 1, WIRE_REAP_ANSWER) == 0) { /* it is done in slices */
        rig_elapse(&rig, BUDGET_PULSE_US / 1000);
        rig_settle(&rig);
    }
    struct wire_msg answer = rig_take(&rig, 1, WIRE_REAP_ANSWER);
    ck_assert_int_eq(answer.reap_answer.err, RD_OK);
    ck_assert_uint_eq(answer.reap_answer.states.len, 1);
    return answer.reap_answer.states.data[0] == 1;
}

START_TEST(a_home_replaces_what_it_agreed_to) {
    rig_put_object(&rig, key, TOMBSTONE);
    ck_assert(!agrees(WIRE_REAP_WATCH, "A2 | | deleted 9")); /* another object */
    ck_assert(agrees(WIRE_REAP_WATCH, TOMBSTONE));
    ck_assert(agrees(WIRE_REAP_CHECK, TOMBSTONE));
    ck_assert(agrees(WIRE_REAP_REPLACE, TOMBSTONE));
    ck_assert_ptr_null(rig_row(&rig, 0, key));
}
END_TEST

/* A value that can be read is not forgotten, nor is anything while a request has the key open. */
START_TEST(a_home_objects) {
    rig_put_object(&rig, key, "A1 | A1@5=a");
    ck_assert(!agrees(WIRE_REAP_WATCH, "A1 | A1@5=a"));
    rig_put_object(&rig, key, TOMBSTONE);
    ck_assert(agrees(WIRE_REAP_WATCH, TOMBSTONE));
    uint64_t tag = rig_get(&rig, key, 2);
    rig_load_all(&rig);
    rig_drop_frames(&rig);
    ck_assert(!agrees(WIRE_REAP_CHECK, TOMBSTONE));
    ck_assert(!agrees(WIRE_REAP_REPLACE, TOMBSTONE));
    rig_check_stored(&rig, key, "A1 |");
    rig_elapse(&rig, 500);
    rig_expect(&rig, tag, RD_ENOQUORUM);
}
END_TEST

/* Peer 1 asks the node to keep an old value for peer 2. */
static void keep_old_value(void) {
    struct wire_msg write = {.kind = WIRE_WRITE};
    struct object object = object_of("A1 | A1@5=old");
    struct buf bytes = {0};
    const struct node_id target = rig_id(2);
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    write.write.id = 7;
    write.write.key = rig_slice(key);
    write.write.object = resp_slice_of(&bytes);
    write.write.targets = (struct resp_slice){target.bytes, sizeof target.bytes};
    rig_say(&rig, 1, &write);
    buf_free(&bytes);
    object_free(&object);
    rig_settle(&rig);
    rig_drop_frames(&rig);
}

/* The node is no home of the key. Were the deletion forgotten, the value would be back with the hint: whether that was there before, or comes when the
 * node has agreed already, or was written behind the back of the pass that counts them. */
START_TEST(a_hint_speaks_against_it) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    conf.n = 2;
    conf.sloppy_quorum = conf.hinted_handoff = true;
    conf.max_hint_bytes = 1 << 20;
    rig_start_born(&rig, &conf, PEERS, true);
    rig_show_leaves(&rig, &leaves);
    rig_key(&rig, false, 0, key);
    if (_i != 1)
        keep_old_value();
    if (_i == 2) {
        rig.node->hints.ledger.counted = true;
        rig.node->hints.ledger.rows = rig.node->hints.ledger.bytes = 0;
    }
    ck_assert(agrees(WIRE_REAP_WATCH, TOMBSTONE) == (_i == 1));
    if (_i == 1)
        keep_old_value();
    ck_assert(!agrees(WIRE_REAP_CHECK, TOMBSTONE));
}
END_TEST

/* ---- without memory -------------------------------------------------------------------------- */

static struct oom_steps oom;

static void live(unsigned long failing) {
    setup();
    rig_put_object(&rig, key, TOMBSTONE);
    turn_ms = 350;
    play(4900); /* the first walk begins after five seconds */
    oom = (struct oom_steps){.left = failing};
    oom_steps_watch(&oom, &rig);
    play(12000);
    oom.left = 0;
    for (unsigned i = 0; i < 40 && rig_row(&rig, 0, key) != NULL; i++)
        play(2000);
    ck_assert_ptr_null(rig_row(&rig, 0, key));
    teardown();
}

START_TEST(whatever_fails_it_is_forgotten_in_the_end) {
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++)
        live(n);
    oom_spare(0, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("reap");
    TCase *tcase = tcase_create("reap");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, what_all_have_agreed_to_is_forgotten);
    tcase_add_test(tcase, the_budget_holds_only_while_tombstones_do_not_grow);
    tcase_add_loop_test(tcase, one_objection_is_enough, OBJECTS_AT_WATCH, SENDS_NOTHING + 1);
    tcase_add_test(tcase, what_is_touched_meanwhile_stays);
    tcase_add_test(tcase, a_crowded_vector_is_pruned);
    tcase_add_test(tcase, a_home_replaces_what_it_agreed_to);
    tcase_add_test(tcase, a_home_objects);
    tcase_add_loop_test(tcase, a_hint_speaks_against_it, 0, 3);
    suite_add_tcase(suite, tcase);
    TCase *memory = tcase_create("without memory");
    tcase_set_timeout(memory, 60);
    tcase_add_test(memory, whatever_fails_it_is_forgotten_in_the_end);
    suite_add_tcase(suite, memory);
    return test_run(suite);
}
