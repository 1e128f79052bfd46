/* Scenarios: a member that holds two places of one partition, or seems to. */
#include <assert.h>

#include "replication/values/ring/preflist.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

/* Nothing of a kind that `from` sends arrives, until cluster_release. */
static void lose_from(struct cluster *c, unsigned from, enum wire_kind kind) {
    for (unsigned to = 1; to <= world_nodes(cluster_world(c)); to++) {
        cluster_lose(c, from, to, kind, UINT32_MAX);
    }
}

/* True if `node` knows `count` different homes of each partition. */
static bool sees_homes(struct cluster *c, unsigned node, size_t count) {
    const struct node *at = world_node(cluster_world(c), node - 1);
    for (uint32_t p = 0; p < node_partitions(at); p++) {
        uint16_t list[PREFLIST_MAX_N];
        size_t homes;
        node_preflist(at, (uint16_t)p, list, PREFLIST_MAX_N, &homes);
        for (size_t i = 0; i < homes; i++) {
            cluster_expect_true(c, !preflist_contains(list, i, list[i]), "no home is listed twice");
        }
        if (homes != count) {
            return false;
        }
    }
    return true;
}

/* ---- two_places_for_one_member --------------------------------------------------------------- */

/* n1 gives places to n4, which joins, and dies before anybody has heard of that. n4 is started
 * again, and so has forgotten what it asked for. When n2 leaves, n4 gets its place in the same
 * partitions. Then n1 comes back, and all learn that n4 has two. */
static struct cluster *give_twice(bool first_leaves) {
    struct cluster *c = places_begin(4, 3);
    places_write(c, 1, "old");
    cluster_restart(c, 4);
    while (places_status(c, 1, 4) == MEMBER_REMOVED || places_status(c, 4, 1) == MEMBER_REMOVED) {
        cluster_elapse_ms(c, 1);
    }
    if (first_leaves) {
        places_leave(c, 1);
        while (!places_all_say(c, 1, MEMBER_LEAVING)) {
            cluster_elapse_ms(c, 1);
        }
    }
    lose_from(c, 1, WIRE_LAYOUT);
    lose_from(c, 1, WIRE_BORN); /* it has the places too */
    for (unsigned tick = 0; places_held(c, 1, 4) == places_held(c, 4, 4) || tick < 50; tick++) {
        cluster_expect_true(c, tick < 600, "n1 gives places away within a minute");
        cluster_elapse_ms(c, 100);
    }
    cluster_crash(c, 1);
    cluster_crash(c, 4);
    cluster_release(c);
    cluster_restart(c, 4);
    places_leave(c, 2);
    cluster_elapse_ms(c, 30000);
    places_write(c, 3, "new");
    cluster_restart(c, 1);
    return c;
}

/* Runs until nodes 3 and 4 know `count` homes of each partition. */
static void await_homes(struct cluster *c, size_t count) {
    for (unsigned tick = 0; !sees_homes(c, 3, count) || !sees_homes(c, 4, count); tick++) {
        cluster_expect_true(c, tick < 1200, "each partition has its homes within two minutes");
        cluster_elapse_ms(c, 100);
    }
}

/* Of two that leave, the first does not hear that the second has. */
static void await_left(struct cluster *c, unsigned node) {
    for (unsigned tick = 0; places_status(c, node, node) != MEMBER_REMOVED; tick++) {
        cluster_expect_true(c, tick < 600, "the node leaves within a minute");
        cluster_elapse_ms(c, 100);
    }
}

/* It counts once, and hands one of the two to the member that has none: n1, or, if that has left
 * too, one that joins later. */
void scenario_two_places_for_one_member(struct cluster *c) {
    assert(c == NULL);
    for (size_t staying = 3; staying >= 2; staying--) {
        c = give_twice(staying == 2);
        await_left(c, 2);
        cluster_crash(c, 2);
        await_homes(c, staying);
        if (staying == 2) {
            await_left(c, 1);
            cluster_crash(c, 1);
            cluster_elapse_ms(c, 30000);
            cluster_wipe(c, 2);
            world_node_conf(cluster_world(c), 1)->seed_count = 4;
            cluster_restart(c, 2);
            await_homes(c, 3);
        }
        cluster_repair(c);
        places_expect_whole(c, "new");
        cluster_stop(&c);
    }
}

/* ---- news_of_one_place_missed ---------------------------------------------------------------- */

/* n1 does not hear that others have given places to n5, which joins. Then n2 leaves, and gives its
 * places to those who had given theirs. What it tells n1 of that must not make one of them seem
 * to hold two, and the partition seem to have a home less: W would be lowered to that. */
void scenario_news_of_one_place_missed(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(5, 4);
    places_write(c, 1, "v");
    lose_from(c, 1, WIRE_GOSSIP); /* after which all places would be told */
    lose_from(c, 2, WIRE_GOSSIP);
    for (unsigned node = 3; node <= 5; node++) {
        cluster_lose(c, node, 1, WIRE_LAYOUT, UINT32_MAX);
    }
    cluster_restart(c, 5);
    cluster_elapse_ms(c, 10000);
    uint32_t before = places_held(c, 1, 2);
    places_leave(c, 2);
    for (unsigned tick = 0; tick < 500; tick++) {
        cluster_expect_true(c, sees_homes(c, 1, 3), "n1 knows three homes of each partition");
        cluster_elapse_ms(c, 10);
    }
    cluster_expect_true(c, places_held(c, 1, 2) < before, "it has heard of what n2 gave away");
    cluster_release(c);
    places_await(c, 2, MEMBER_REMOVED);
    cluster_crash(c, 2);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}
