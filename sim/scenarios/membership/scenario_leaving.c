/* Scenarios: members that leave, and what the others still need of them; and what a node knows that
 * has just been told to leave or to join, or lets another join. */
#include <assert.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/workload/faults.h"
#include "sim/workload/resizing.h"

/* Runs until the key has so many homes. */
static void await_homes(struct cluster *c, const char *key, size_t count) {
    unsigned homes[16];
    for (unsigned tick = 0; cluster_homes(c, key, homes, 16) != count; tick++) {
        cluster_expect_true(c, tick < 6000, "places find their way within a minute");
        cluster_elapse_ms(c, 10);
    }
}

/* ---- damaged_beside_a_leaver ----------------------------------------------------------------- */

/* Of two nodes one leaves. When the other has become the only home its copy turns out to be
 * damaged: the one that leaves still has what it gave away. */
void scenario_damaged_beside_a_leaver(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    places_leave(c, 2);
    await_homes(c, "k", 1);
    cluster_expect_stored(c, 2, "k", "{v}");
    cluster_damage(c, 1, "k");
    (void)cluster_await(c, cluster_get_later(c, 1, "k")); /* finds the damage */
    cluster_elapse_ms(c, 500);
    cluster_expect(c, 1, "k", "v");
    cluster_expect_stored(c, 1, "k", "{v}");
}

/* ---- alone_between_leaver_and_newcomer ------------------------------------------------------- */

/* One of two nodes leaves, and a third comes when the first has become the only home: W is
 * capped at one then, also for who writes through the newcomer. That one is no home before it
 * has what was acknowledged so. */
void scenario_alone_between_leaver_and_newcomer(struct cluster *c) {
    unsigned homes[3];
    assert(c == NULL);
    c = places_begin(3, 2);
    cluster_set(c, 1, "other", "v"); /* founds the cluster */
    places_leave(c, 2);
    await_homes(c, "k", 1);
    cluster_restart(c, 3);
    struct op *op = cluster_set_later(c, 3, "k", "v");
    while (cluster_await(c, op)->err == RD_ECLUSTERDOWN || op->err == RD_EREFUSED) {
        cluster_elapse_ms(c, 1);
        op = cluster_set_later(c, 3, "k", "v");
    }
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_stored(c, 3, "k", "nothing");
    await_homes(c, "k", 2);
    cluster_homes(c, "k", homes, 3);
    cluster_expect_true(c, homes[0] == 3 || homes[1] == 3, "the newcomer is one of them");
    cluster_expect_stored(c, 3, "k", "{v}");
    cluster_stop(&c);
}

/* ---- left_when_others_know ------------------------------------------------------------------- */

static enum member_status own_status(struct cluster *c, unsigned node) {
    struct member_view view;
    node_member(world_node(cluster_world(c), node - 1), 0,
                world_instant(cluster_world(c), node - 1), &view);
    return view.status;
}

/* Runs until n4, which leaves, takes no more requests. */
static void await_closed(struct cluster *c) {
    struct op *op = cluster_get_later(c, 4, "k");
    for (unsigned tick = 0; cluster_await(c, op)->err != RD_ECLUSTERDOWN; tick++) {
        cluster_expect_true(c, tick < 600, "it has given away all within a minute");
        cluster_elapse_ms(c, 100);
        op = cluster_get_later(c, 4, "k");
    }
}

/* A node that leaves is cut off when it has given away all: it has not left before the others
 * can know, and when it says so it may be stopped at once. */
void scenario_left_when_others_know(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(5, 4);
    cluster_set(c, 1, "k", "v");
    places_leave(c, 4);
    await_closed(c);
    cluster_isolate(c, 4);
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, own_status(c, 4) == MEMBER_LEAVING,
                        "it has not left before anybody knows");
    cluster_heal_all(c);
    uint64_t until_us = world_now_us(cluster_world(c)) + 60000000;
    while (own_status(c, 4) != MEMBER_REMOVED) {
        cluster_expect_true(c, world_step(cluster_world(c), until_us), "it leaves within a minute");
    }
    cluster_crash(c, 4);
    cluster_elapse_ms(c, 5000);
    cluster_restart(c, 5);
    places_await(c, 5, MEMBER_MEMBER);
    cluster_stop(&c);
}

/* ---- leaver_dies_with_nothing ---------------------------------------------------------------- */

static uint32_t places_of(struct cluster *c, unsigned node, const struct node_id *id) {
    struct member_view view;
    const struct node *at = world_node(cluster_world(c), node - 1);
    for (size_t i = 0; i < node_member_count(at); i++) {
        node_member(at, i, world_instant(cluster_world(c), node - 1), &view);
        if (node_id_compare(&view.id, id) == 0) {
            return view.partitions;
        }
    }
    return 0;
}

/* True if no running node has a row of the key. */
static bool is_forgotten(struct cluster *c, const char *key) {
    bool forgotten = true;
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        struct buf stored = {0};
        cluster_stored(c, node, key, &stored);
        forgotten &=
            !places_runs(c, node) || strcmp((const char *)buf_data(&stored), "nothing") == 0;
        buf_free(&stored);
    }
    return forgotten;
}

/* A node that leaves dies for good when it has given away all, and before it could say so: it
 * owns nothing, and keeps nobody from joining. An operator says that it is gone, as of any
 * other, and what was deleted is forgotten again. */
void scenario_leaver_dies_with_nothing(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(5, 4);
    cluster_set(c, 1, "k", "v");
    places_leave(c, 4);
    struct node_id self = node_self(world_node(cluster_world(c), 3));
    for (unsigned tick = 0; places_of(c, 1, &self) > 0; tick++) {
        cluster_expect_true(c, tick < 6000, "it has given away all within a minute");
        cluster_elapse_ms(c, 10);
    }
    cluster_crash(c, 4);
    cluster_elapse_ms(c, 10000);
    cluster_restart(c, 5);
    places_await(c, 5, MEMBER_MEMBER);
    places_remove(c, 2, &self, false);
    for (unsigned node = 1; node <= 5; node++) {
        if (places_runs(c, node)) {
            node_set_tombstone_grace(world_node(cluster_world(c), node - 1), 0);
        }
    }
    cluster_del(c, 1, "k");
    for (unsigned tick = 0; !is_forgotten(c, "k"); tick++) {
        cluster_expect_true(c, tick < 600, "what was deleted is forgotten within ten minutes");
        cluster_elapse_ms(c, 1000);
    }
    cluster_stop(&c);
}

/* ---- leave_is_stored_when_answered ----------------------------------------------------------- */

/* A node is told to leave, and loses power the moment it says OK. The others, cut off from it, have
 * not heard of that: it knows by its own disk that it leaves. */
void scenario_leave_is_stored_when_answered(struct cluster *c) {
    cluster_set(c, 1, "k", "v"); /* founds the cluster */
    cluster_elapse_ms(c, 1000);
    cluster_isolate(c, 3);
    struct op request = {.kind = CLIENT_LEAVE, .node = 2};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    cluster_crash_losing_unsynced(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, own_status(c, 3) == MEMBER_LEAVING, "it leaves, as it has said");
    cluster_heal_all(c);
    places_await(c, 3, MEMBER_REMOVED);
    cluster_expect(c, 1, "k", "v");
}

/* ---- join_is_stored_when_answered ------------------------------------------------------------ */

/* While a member is away a fresh node is told to join, and loses power the moment it says OK. It is
 * a member by its own disk, whether the others can be reached or not. */
void scenario_join_is_stored_when_answered(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 3);
    cluster_set(c, 1, "k", "v"); /* founds the cluster */
    cluster_crash(c, 3);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, places_status(c, 1, 4) == MEMBER_REMOVED, "it waits to be told");
    struct node_address seed = *world_node_conf(cluster_world(c), 3)->seeds;
    cluster_expect_true(c, node_join(world_node(cluster_world(c), 3), &seed) == RD_OK,
                        "it belongs to no cluster yet");
    struct op request = {.kind = CLIENT_JOIN, .node = 3};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    cluster_expect_true(c, places_status(c, 1, 4) != MEMBER_REMOVED, "a member knows it");
    cluster_crash_losing_unsynced(c, 4);
    cluster_isolate(c, 4);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, node_join(world_node(cluster_world(c), 3), &seed) == RD_EREFUSED,
                        "it belongs to the cluster, as it has said");
    cluster_heal_all(c);
    cluster_restart(c, 3);
    places_await(c, 4, MEMBER_MEMBER);
    cluster_expect_everywhere(c, "k", "v");
    cluster_stop(&c);
}

/* ---- leaver_restarts_after_its_word, leaver_keeps_no_hint ------------------------------------ */

/* Of four members n4 leaves, whose disk syncs only when it is asked to. It has said that it has
 * left, and nobody has heard it yet: those frames are kept. */
static struct cluster *leave_unheard(void) {
    struct cluster *c = places_begin(4, 4);
    cluster_set(c, 1, "other", "v");
    cluster_elapse_ms(c, 100);
    store_mem_set_fsync(world_disk(cluster_world(c), 3)->store, STORE_FSYNC_NO);
    places_leave(c, 4);
    await_closed(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_keep(c, 4, node, WIRE_LAYOUT, UINT32_MAX);
    }
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, places_all_say(c, 4, MEMBER_LEAVING), "nobody knows that it has left");
    return c;
}

/* The others hear that it has left, and it loses power before it hears so. Started again, and
 * cut off, it must not take a write as a fallback: nobody would take the hint from it. */
void scenario_leaver_restarts_after_its_word(struct cluster *c) {
    assert(c == NULL);
    c = leave_unheard();
    cluster_release(c);
    cluster_crash_losing_unsynced(c, 4);
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 4);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 1000);
    cluster_expect_true(c, places_status(c, 1, 4) == MEMBER_REMOVED, "n1 has heard it");
    cluster_expect_true(c, own_status(c, 4) == MEMBER_LEAVING, "its own disk has not");
    struct op *op = cluster_set_later(c, 4, "k", "v");
    op->w = 1;
    cluster_expect_outcome(c, op, RD_ECLUSTERDOWN);
    cluster_heal_all(c);
    places_await(c, 4, MEMBER_REMOVED);
    cluster_stop(&c);
}

/* Two homes go offline while its word is on the way. It must not count for W in their place. */
void scenario_leaver_keeps_no_hint(struct cluster *c) {
    assert(c == NULL);
    c = leave_unheard();
    cluster_crash(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 1000);
    cluster_expect_outcome(c, cluster_set_later(c, 1, "k", "v"), RD_EUNKNOWN);
    cluster_release(c);
    places_await(c, 4, MEMBER_REMOVED);
    cluster_stop(&c);
}

/* ---- leaver_is_stopped_at_once
 * ---------------------------------------------------------------- */

/* Only n1 hears that n4 has left. n4 is stopped as soon as it answers -REMOVED, and the other
 * members must not list it as a failed node, not even until the next round of gossip. */
void scenario_leaver_is_stopped_at_once(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 4);
    cluster_set(c, 1, "k", "v");
    places_leave(c, 4);
    await_closed(c);
    cluster_lose(c, 4, 2, WIRE_LAYOUT, UINT32_MAX);
    cluster_lose(c, 4, 3, WIRE_LAYOUT, UINT32_MAX);
    for (unsigned ms = 0; cluster_await(c, cluster_get_later(c, 4, "k"))->err != RD_EREMOVED;
         ms++) {
        cluster_expect_true(c, ms < 60000, "it leaves within a minute");
        cluster_elapse_ms(c, 1);
    }
    cluster_crash(c, 4);
    cluster_elapse_ms(c, 5);
    for (unsigned node = 1; node <= 3; node++) {
        struct node_stats stats;
        node_stats(world_node(cluster_world(c), node - 1), &stats);
        cluster_expect_true(c, stats.members == 3, "each member knows that it has left");
    }
    cluster_stop(&c);
}

/* ---- leaver_restarts_with_hints -------------------------------------------------------------- */

/* A node that leaves has given away its places, and has the only copy of a write as a hint. Started
 * again it is closed, but does not say that it was removed before the hint is delivered. */
void scenario_leaver_restarts_with_hints(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 4);
    cluster_set(c, 1, "other", "v");
    places_leave(c, 4);
    for (unsigned tick = 0; tick < 20 || places_held(c, 4, 4) > 0; tick++) {
        cluster_expect_true(c, tick < 6000, "it has given away all within a minute");
        cluster_elapse_ms(c, 10);
    }
    cluster_isolate(c, 4);
    cluster_elapse_ms(c, 100);
    struct op *op = cluster_set_later(c, 4, "k", "v");
    op->w = 1;
    cluster_expect_outcome(c, op, RD_OK);
    cluster_crash(c, 4);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 5000);
    cluster_expect_outcome(c, cluster_get_later(c, 4, "k"), RD_ECLUSTERDOWN);
    cluster_heal_all(c);
    places_await(c, 4, MEMBER_REMOVED);
    cluster_expect(c, 1, "k", "v");
    cluster_stop(&c);
}

/* ---- leaver_with_a_full_disk ----------------------------------------------------------------- */

/* A node joins and is told to leave, and all the while its disk is full. It has not left before it
 * has stored that it leaves: else it would come back as a fresh node that nobody ever accepts. */
void scenario_leaver_with_a_full_disk(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 3);
    struct store *store = world_disk(cluster_world(c), 3)->store;
    cluster_set(c, 1, "k", "v");
    cluster_isolate(c, 4);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 100); /* it has stored its name */
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    places_leave(c, 4);
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, places_all_say(c, 4, MEMBER_LEAVING), "it has not left yet");
    cluster_crash(c, 4);
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 1000);
    places_await(c, 4, MEMBER_REMOVED);
    cluster_expect_outcome(c, cluster_get_later(c, 4, "k"), RD_EREMOVED);
    cluster_stop(&c);
}

/* ---- late_handshake_of_the_dead -------------------------------------------------------------- */

/* A member's machine dies in the middle of a handshake, and a fresh node comes, perhaps to replace
 * it. The last frame of that handshake arrives only then. It does not show that the member lives,
 * so the fresh node is not let in beside it. */
void scenario_late_handshake_of_the_dead(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 3);
    cluster_set(c, 1, "k", "v"); /* founds the cluster */
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 2);
    cluster_keep(c, 2, 1, WIRE_PROOF, UINT32_MAX);
    cluster_keep(c, 2, 1, WIRE_WELCOME, UINT32_MAX);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 50);
    world_pause(cluster_world(c), 1); /* nobody hears that its connections have ended */
    cluster_elapse_ms(c, 10);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 50);
    cluster_expect_true(c, cluster_release(c) > 0, "the end of the handshake was on its way");
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, places_status(c, 1, 4) == MEMBER_REMOVED, "the fresh node waits");
    world_resume(cluster_world(c), 1);
    places_await(c, 4, MEMBER_MEMBER);
    cluster_stop(&c);
}

/* ---- member_with_places_to_come -------------------------------------------------------------- */

/* A node is a full member, and places are still to come to it. Faults within the promise empty no
 * other disk meanwhile: a partition might be left with too few replicas to rebuild that one. */
void scenario_member_with_places_to_come(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(4, 4);
    struct world *world = cluster_world(c);
    places_write(c, 1, "v");
    cluster_keep(c, 1, 4, WIRE_TRANSFER, UINT32_MAX);
    places_leave(c, 4);
    cluster_elapse_ms(c, 1000);
    cluster_expect_true(c, own_status(c, 1) == MEMBER_MEMBER, "n1 is a member");
    cluster_expect_true(c, !faults_is_filled(world_node(world, 0), world_instant(world, 0)),
                        "but it does not have all its places");
    cluster_release(c);
    places_await(c, 4, MEMBER_REMOVED);
    cluster_expect_true(c, faults_is_filled(world_node(world, 0), world_instant(world, 0)),
                        "now it has");
    cluster_stop(&c);
}

/* ---- given_up_and_knows_nobody --------------------------------------------------------------- */

/* n2 stops just after it has joined, and is given up. Then the only member that it knows leaves,
 * and a new member gets that address. Nobody dials n2, so it has to learn from a node that it has
 * never heard of that it must join again. */
void scenario_given_up_and_knows_nobody(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(3, 1);
    struct world *world = cluster_world(c);
    places_write(c, 1, "v");
    cluster_lose(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_JOINING);
    cluster_elapse_ms(c, 500);
    cluster_crash(c, 2);
    cluster_release(c);
    cluster_elapse_ms(c, 70000);
    cluster_restart(c, 3);
    places_await(c, 3, MEMBER_MEMBER);
    places_leave(c, 1);
    places_await(c, 1, MEMBER_REMOVED);
    cluster_crash(c, 1);
    cluster_wipe(c, 1);
    world_node_conf(world, 0)->seed_count = 3;
    cluster_restart(c, 1);
    places_await(c, 1, MEMBER_MEMBER);

    cluster_restart(c, 2);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, node_is_outdated(world_node(world, 1)), "n2 learns that it was removed");
    cluster_crash(c, 2);
    cluster_wipe(c, 2);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_MEMBER);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* ---- two_copies_end_at_one_node -------------------------------------------------------------- */

/* C has compared with A and B, and its place is about to end at A. Then A is cut off from B, so
 * that A and C acknowledge the writes. */
static void end_place_in_a_cut(bool leaves, unsigned first) {
    struct world_conf conf;
    unsigned homes[3];
    cluster_conf(&conf, 3);
    conf.node.partitions = 1;
    conf.node.anti_entropy = false;
    struct cluster *c = places_begin_with(&conf, 3);
    cluster_set(c, 1, "k", "old");
    cluster_elapse_ms(c, 4000);
    (void)cluster_homes(c, "k", homes, 3);
    const unsigned a = homes[first], b = homes[1 - first], giver = homes[2];
    cluster_lose(c, giver, CLUSTER_ANY, WIRE_TRANSFER, UINT32_MAX);
    if (leaves) {
        places_leave(c, giver);
    } else {
        cluster_expect_outcome(c, resizing_ask(cluster_world(c), 0, "2"), RD_OK);
    }
    cluster_elapse_ms(c, 10000);
    cluster_cut(c, a, b);
    cluster_set(c, a, "k", "new");
    cluster_expect_reply(c, cluster_command_later(c, a, "HSET h f v"), "1");
    cluster_release(c);
    await_homes(c, "k", 2);
    cluster_elapse_ms(c, 1000);
    const struct node_id lost = node_self(world_node(cluster_world(c), a - 1));
    cluster_crash(c, a);
    cluster_elapse_ms(c, 12000);
    places_remove(c, b, &lost, true);
    cluster_elapse_ms(c, 30000);
    cluster_expect(c, b, "k", "new");
    cluster_expect_reply(c, cluster_command_later(c, b, "HGET h f"), "v");
    cluster_stop(&c);
}

void scenario_two_copies_end_at_one_node(struct cluster *c) {
    assert(c == NULL);
    for (unsigned i = 0; i < 4; i++) {
        end_place_in_a_cut(i < 2, i % 2);
    }
}
