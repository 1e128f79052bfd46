/* Scenarios: regions and their members come and go (replication/rebalance/passage.h). */
#include <stdio.h>
#include <string.h>

#include "replication/node/node_testing.h"
#include "sim/cluster_strict.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/votes.h"

#define MOST_STEPS 3000 /* of 20 ms */

static struct node_id id_of(struct cluster *c, unsigned node) {
    return node_self(world_node(cluster_world(c), node - 1));
}

/* True if the nodes from `first` to `last` are homes of so many partitions in all, as each running
 * node up to `last` sees it. */
static bool have_places(struct cluster *c, unsigned first, unsigned last, uint32_t places) {
    for (unsigned viewer = 1; viewer <= last; viewer++) {
        uint32_t held = 0;
        for (unsigned node = first; node <= last && places_runs(c, viewer); node++) {
            held += places_runs(c, node) ? places_held(c, viewer, node) : 0;
        }
        if (places_runs(c, viewer) && held != places) {
            return false;
        }
    }
    return true;
}

/* Runs until these nodes have so many replicas of each partition. Meanwhile n1 counts in `sum`, and
 * never waits for another region. Returns how far. */
static unsigned await_replicas(struct cluster *c, unsigned first, unsigned last,
                               uint32_t replicas) {
    const uint32_t partitions = node_partitions(world_node(cluster_world(c), 0));
    unsigned steps = 0;
    for (; !have_places(c, first, last, replicas * partitions); steps++) {
        cluster_expect_true(c, steps < MOST_STEPS, "the places have moved within a minute");
        regions_quickly(c, cluster_command_later(c, 1, "INCR sum"));
        regions_quickly(c, cluster_set_later(c, 1, "last", "v"));
        cluster_elapse_ms(c, 20);
    }
    return steps;
}

static void await_status(struct cluster *c, unsigned viewer, unsigned node,
                         enum member_status status) {
    for (unsigned steps = 0; places_status(c, viewer, node) != status; steps++) {
        cluster_expect_true(c, steps < MOST_STEPS, "its status has changed within a minute");
        cluster_elapse_ms(c, 20);
    }
}

static void expect_sum(struct cluster *c, unsigned sum) {
    char text[16];
    (void)snprintf(text, sizeof text, "%u", sum);
    cluster_elapse_ms(c, 1000);
    regions_ask_all(c, "GET sum", text);
}

static void start_all(struct cluster *c, unsigned first, unsigned last) {
    for (unsigned node = first; node <= last; node++) {
        cluster_restart(c, node);
    }
}

static void tell_new_region(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, 3);
    places_write(c, 1, "v");
    start_all(c, 4, 6);
    expect_sum(c, await_replicas(c, 4, 6, 3));
    cluster_expect_true(c, have_places(c, 1, 3, 3 * conf.node.partitions),
                        "the old one has its own");
    regions_cut(c, 3, false);
    places_expect(c, 5, "v");
    cluster_stop(&c);
}

/* n4 writes through an owner of the old region, and always has a command under way. The first
 * replica of its own region comes from another node, so that owner has no reason to step down. */
static void tell_far_owner(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 4, 0);
    conf.node.tree_node_entries = 0; /* with short pieces a pull is slower than these writes */
    conf.node.databases = DATABASE_SCRIPTS; /* else a change of maps would end all terms */
    struct cluster *c = regions_begin(&conf, 3);
    unsigned near[PREFLIST_MAX_N];
    start_all(c, 4, 7);
    await_status(c, 4, 4, MEMBER_JOINING);
    struct op *last = cluster_command(c, 4, "HSET cart first 1");
    cluster_expect_true(c, last->answered_us - last->asked_us >= REGIONS_TRIP_MS * UINT64_C(1000),
                        "its region has no replica yet");
    for (unsigned i = 0; regions_near(c, 4, "cart", near) > 0 && near[0] <= 3; i++) {
        cluster_expect_true(c, i < MOST_STEPS, "a place has moved");
        struct op *next = cluster_command_later(c, 4, "HSET cart f%u 1", i);
        cluster_elapse_ms(c, REGIONS_TRIP_MS / 2);
        cluster_expect_reply(c, last, "1");
        last = next;
    }
    struct op *behind = cluster_command_later(c, 4, "HSET cart behind 1");
    cluster_expect_reply(c, last, "1");
    cluster_expect_reply(c, behind, "1");
    regions_ask(c, 4, "HSET cart last 1", "1");
    cluster_stop(&c);
}

static void tell_lost_region(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    struct node_id lost[3];
    places_write(c, 4, "v");
    for (unsigned i = 0; i < 3; i++) {
        lost[i] = id_of(c, 4 + i);
        cluster_crash_losing_unsynced(c, 4 + i);
        cluster_wipe(c, 4 + i);
    }
    regions_ask(c, 1, "INCR sum", "1");
    cluster_elapse_ms(c, 7000);
    for (unsigned i = 0; i < 3; i++) {
        places_remove(c, 1, &lost[i], true);
    }
    cluster_elapse_ms(c, 5000);
    places_expect(c, 2, "v");
    start_all(c, 4, 6);
    expect_sum(c, 1 + await_replicas(c, 4, 6, 3));
    regions_cut(c, 3, false);
    places_expect(c, 6, "v");
    cluster_stop(&c);
}

/* A third region comes where replication-factor has no room for it, and goes again. */
static void tell_sharing(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 2);
    const struct op strict = {.database = 2};
    conf.node.n = 6;
    conf.node.partitions = 4;
    database_set_add(&conf.node.strict_databases, 2);
    struct cluster *c = regions_begin(&conf, 6);
    cluster_await_votes(c, 2);
    cluster_expect_reply(c, cluster_send_later(c, 1, &strict, "INCR id"), "1");
    places_write(c, 4, "v");
    start_all(c, 7, 8);
    unsigned sum = await_replicas(c, 7, 8, 2);
    sum += await_replicas(c, 1, 3, 2);
    places_expect(c, 7, "v");
    cluster_expect_reply(c, cluster_send_later(c, 7, &strict, "INCR id"), "2");
    places_leave(c, 7);
    places_leave(c, 8);
    sum += await_replicas(c, 1, 6, 6);
    for (unsigned node = 7; node <= 8; node++) {
        await_status(c, node, node, MEMBER_REMOVED);
        cluster_crash(c, node);
    }
    expect_sum(c, sum);
    cluster_expect_reply(c, cluster_send_later(c, 4, &strict, "INCR id"), "3");
    places_expect(c, 4, "v");
    cluster_stop(&c);
}

/* A write of the second region is on two of its replicas, and nowhere else. */
static void write_on_two(struct cluster *c, const unsigned *homes) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        if (node != homes[0] && node != homes[1]) {
            cluster_lose_writes(c, homes[1], node);
        }
    }
    cluster_set(c, homes[1], "k", "v");
    cluster_elapse_ms(c, 2000);
    cluster_release(c);
}

static struct world_conf forgetful_conf(unsigned second) {
    struct world_conf conf = regions_conf(3, second, 0);
    conf.node.hinted_handoff = conf.node.read_repair = false;
    return conf;
}

static void tell_rebuild(struct cluster *none) {
    (void)none;
    const struct world_conf conf = forgetful_conf(3);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    unsigned homes[PREFLIST_MAX_N];
    (void)regions_near(c, 4, "k", homes);
    write_on_two(c, homes);
    regions_cut(c, 3, false);
    cluster_crash(c, homes[0]);
    cluster_wipe(c, homes[0]);
    cluster_restart(c, homes[0]);
    await_status(c, homes[2], homes[0], MEMBER_MEMBER);
    cluster_expect_stored(c, homes[0], "k", "{v}");
    cluster_stop(&c);
}

/* With two replicas in a region, W is all of them. */
static void tell_rebuild_of_two(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 2, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    cluster_set(c, 4, "k", "v");
    cluster_crash(c, 4);
    cluster_wipe(c, 4);
    cluster_restart(c, 4);
    await_status(c, 5, 4, MEMBER_MEMBER);
    cluster_expect_stored(c, 4, "k", "{v}");
    cluster_stop(&c);
}

/* The heir is far, and the first of the region lacks what the removed member has acknowledged. */
static void tell_removal(struct cluster *none) {
    (void)none;
    const struct world_conf conf = forgetful_conf(6);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    unsigned homes[PREFLIST_MAX_N];
    (void)regions_near(c, 4, "k", homes);
    const unsigned order[] = {homes[1], homes[2], homes[0]};
    const struct node_id dead = id_of(c, order[0]);
    write_on_two(c, order);
    cluster_crash(c, order[0]);
    cluster_elapse_ms(c, 7000);
    places_remove(c, order[1], &dead, false);
    (void)await_replicas(c, 4, 9, 3);
    cluster_crash(c, order[1]);
    cluster_expect(c, order[2], "k", "v");
    cluster_stop(&c);
}

/* ---- quorums while places move --------------------------------------------------------------- */

/* The only cut from now on is between the nodes in `side`, such as "45", and all others. */
static void part(struct cluster *c, const char *side) {
    cluster_heal_all(c);
    for (const char *inside = side; *inside != 0; inside++) {
        for (unsigned other = 1; other <= world_nodes(cluster_world(c)); other++) {
            if (strchr(side, (int)('0' + other)) == NULL) {
                cluster_cut(c, (unsigned)(*inside - '0'), other);
            }
        }
    }
}

static bool draws_id(struct cluster *c, unsigned node, unsigned number) {
    return cluster_await(c, cluster_command_later(c, node, "INCR id%u", number))->err == RD_OK;
}

/* n7 joins in the zone of n4, and only the other region hears of it. n4 loses its disk, and is
 * rebuilt from n5 and n6. Then {n4, n5} are cut from {n6, n7}. */
static void tell_hidden_move(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 4, 0);
    conf.node.sloppy_quorum = false;
    struct cluster *c = regions_begin(&conf, 6);
    part(c, "56");
    world_node_conf(cluster_world(c), 6)->joins = true;
    cluster_restart(c, 7);
    cluster_elapse_ms(c, 15000);
    cluster_expect_true(c, places_status(c, 1, 7) != MEMBER_REMOVED, "the other region knows n7");
    cluster_crash(c, 4);
    cluster_wipe(c, 4);
    part(c, "456");
    cluster_restart(c, 4);
    await_status(c, 5, 4, MEMBER_MEMBER);
    part(c, "45");
    cluster_elapse_ms(c, 7000);
    for (unsigned i = 0; i < 2 * conf.node.partitions; i++) {
        cluster_expect_true(c, draws_id(c, 5, i), "n4 and n5 are a majority");
        cluster_expect_true(c, !draws_id(c, 6, i), "no id is given twice");
    }
    regions_heal(c);
    await_status(c, 7, 7, MEMBER_MEMBER);
    regions_ask(c, 7, "INCR id0", "2");
    cluster_stop(&c);
}

/* n4 is a region, and leaves. After `delay_ms` it draws an id, which of the other region only the
 * taker hears of. That node fails when n4 has begun to use the other region's replicas. */
static void lose_last_taker(unsigned delay_ms) {
    struct world_conf conf = forgetful_conf(1);
    struct place_move move = {0};
    conf.node.partitions = 1;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    places_leave(c, 4);
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, votes_find_move(cluster_world(c), 0, &move), "the place has a taker");
    cluster_elapse_ms(c, delay_ms);
    for (unsigned node = 1; node <= 3; node++) {
        if (node != move.taker + 1 && places_held(c, 4, 4) > 0) {
            cluster_lose(c, 4, node, WIRE_WRITE, UINT32_MAX);
        }
    }
    const bool was_drawn = draws_id(c, 4, 0);
    cluster_elapse_ms(c, 2000);
    cluster_release(c);
    for (unsigned steps = 0; places_held(c, 4, 4) > 0; steps++) {
        cluster_expect_true(c, steps < MOST_STEPS, "the place has ended within a minute");
        cluster_elapse_ms(c, 20);
    }
    cluster_crash(c, move.taker + 1);
    cluster_elapse_ms(c, 500);
    if (was_drawn) {
        cluster_expect_reply(c, cluster_command_later(c, 4, "INCR id0"), "2");
    }
    cluster_stop(&c);
}

static void tell_last_place(struct cluster *none) {
    (void)none;
    for (unsigned delay_ms = 0; delay_ms <= 2000; delay_ms += 200) {
        lose_last_taker(delay_ms);
    }
}

/* ---- what operators do, and are shown -------------------------------------------------------- */

static void tell_only_node(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    const struct node_id only = id_of(c, 4);
    regions_cut(c, 3, false);
    cluster_set(c, 4, "k", "v");
    cluster_elapse_ms(c, 7000);
    cluster_expect_outcome(c, places_remove_later(c, 1, &only, false), RD_EREFUSED);
    regions_heal(c);
    cluster_expect(c, 1, "k", "v");
    cluster_crash(c, 4);
    cluster_elapse_ms(c, 7000);
    places_remove(c, 1, &only, true);
    cluster_stop(&c);
}

static void tell_small_w(struct cluster *model) {
    struct world_conf conf;
    (void)model;
    cluster_conf(&conf, 3);
    conf.node.w = 1;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    const struct node_id alone = id_of(c, 3);
    part(c, "3");
    cluster_set(c, 3, "k", "v");
    cluster_elapse_ms(c, 7000);
    cluster_expect_outcome(c, places_remove_later(c, 1, &alone, false), RD_EREFUSED);
    regions_heal(c);
    cluster_expect(c, 1, "k", "v");
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 7000);
    places_remove(c, 1, &alone, true);
    cluster_stop(&c);
}

/* Restarted nodes forget it. */
static void unset_quorums(struct cluster *c, unsigned node) {
    const enum rd_err err = node_set_quorum(world_node(cluster_world(c), node - 1), 0, 0);
    cluster_expect_true(c, err == RD_OK, "R and W need not be set");
}

/* The second region gets a fourth zone, so a write on n4 and n5 could be missed by a read of n6 and
 * n7. Then that zone leaves again. */
static void tell_fourth_zone(struct cluster *none) {
    (void)none;
    struct world_conf conf = forgetful_conf(4);
    conf.zones = 0;
    conf.node.n = 7;
    struct cluster *c = regions_begin(&conf, 6);
    cluster_restart(c, 7);
    for (unsigned node = 1; node <= 7; node++) {
        unset_quorums(c, node);
    }
    (void)await_replicas(c, 4, 7, 4);
    part(c, "45");
    cluster_expect_outcome(c, cluster_set_later(c, 4, "k", "v"), RD_ENOQUORUM);
    part(c, "14");
    cluster_elapse_ms(c, 3000);
    cluster_set(c, 2, "k", "two of three");
    cluster_set(c, 5, "k", "three of four");
    regions_heal(c);
    places_leave(c, 7);
    await_status(c, 7, 7, MEMBER_REMOVED);
    part(c, "45");
    cluster_set(c, 4, "k", "two of three");
    cluster_stop(&c);
}

/* The other one of two regions. */
static struct region_view far_region(struct cluster *c, unsigned node) {
    struct world *world = cluster_world(c);
    struct region_view view = {.is_own = true};
    for (size_t cursor = 0; view.is_own;) {
        cluster_expect_true(c,
                            node_next_region(world_node(world, node - 1),
                                             world_instant(world, node - 1), &cursor, &view),
                            "the node knows another region");
    }
    return view;
}

/* The highest figure of n1 to n3, as `redynamo-tools status` shows it. */
static uint64_t behind_ms(struct cluster *c) {
    uint64_t highest = 0;
    for (unsigned node = 1; node <= 3; node++) {
        highest = most(highest, places_runs(c, node) ? far_region(c, node).behind_ms : 0);
    }
    return highest;
}

static bool second_region_has_key(struct cluster *c) {
    bool all_have = true;
    for (unsigned node = 4; node <= 6; node++) {
        struct buf text = {0};
        cluster_stored(c, node, "k", &text);
        all_have &= strcmp((const char *)buf_data(&text), "{v}") == 0;
        buf_free(&text);
    }
    return all_have;
}

/* Runs until n4 to n6 have the key. Returns how long that has taken. */
static unsigned await_crossing_ms(struct cluster *c) {
    unsigned steps = 0;
    for (; !second_region_has_key(c); steps++) {
        cluster_expect_true(c, behind_ms(c) > 0, "a region that lacks a write is shown as behind");
        cluster_expect_true(c, steps < MOST_STEPS, "the write has crossed within a minute");
        cluster_elapse_ms(c, 20);
    }
    return 20 * steps;
}

enum hint_loss { HOLDER_IS_REBUILT, HOLDER_STAYS_AWAY, HOLDER_RESTARTS, NONE_IS_KEPT, HINT_LOSSES };

static void lose_hints(enum hint_loss loss) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.hinted_handoff = loss != NONE_IS_KEPT;
    conf.node.anti_entropy = loss == NONE_IS_KEPT;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    regions_cut(c, 3, true);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, loss == HOLDER_RESTARTS ? 100 : 7000); /* by then it is a hint */
    if (loss != NONE_IS_KEPT) {
        cluster_crash(c, 1);
    }
    if (loss == HOLDER_IS_REBUILT) {
        cluster_wipe(c, 1);
    }
    if (loss == HOLDER_IS_REBUILT || loss == HOLDER_RESTARTS) {
        cluster_restart(c, 1);
    }
    cluster_elapse_ms(c, 10000);
    cluster_heal_all(c);
    (void)await_crossing_ms(c);
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, behind_ms(c) == 0, "the region has caught up");
    cluster_stop(&c);
}

static void tell_lost_hints(struct cluster *none) {
    (void)none;
    for (enum hint_loss loss = 0; loss < HINT_LOSSES; loss++) {
        lose_hints(loss);
    }
}

/* The round trip is `first_ms` when the cluster is founded. */
static void serve_at_distance(unsigned first_ms, unsigned trip_ms) {
    struct world_conf conf = regions_conf(3, 3, 0);
    const struct op strict = {.database = 2};
    database_set_add(&conf.node.strict_databases, 2);
    conf.network.far_us = first_ms * UINT64_C(500);
    conf.answer_us += trip_ms * UINT64_C(10000);
    struct cluster *c = places_begin_with(&conf, conf.nodes);
    cluster_elapse_ms(c, 10000);
    cluster_set(c, 1, "founded", "yes");
    world_network_conf(cluster_world(c))->far_us = trip_ms * UINT64_C(500);
    cluster_elapse_ms(c, 40000 + (20 * (uint64_t)trip_ms));
    for (unsigned steps = 0; steps < 100; steps++) {
        const struct region_view view = far_region(c, 1 + (steps % 6));
        cluster_expect_true(c, view.members_up == 3, "the other region is up");
        cluster_expect_true(c, view.round_trip_us >= trip_ms * UINT64_C(1000), "and far");
        regions_quickly(c, cluster_command_later(c, 1 + (steps % 3), "INCR sum"));
        cluster_elapse_ms(c, 100);
    }
    regions_quickly(c, cluster_set_later(c, 1, "k", "v"));
    cluster_expect_true(c, await_crossing_ms(c) < trip_ms, "a write crosses at once");
    cluster_expect_reply(c, cluster_send_later(c, 1, &strict, "INCR id"), "1");
    regions_cut(c, 3, false);
    regions_ask(c, 2, "INCR sum", "101");
    cluster_elapse_ms(c, 7000);
    regions_heal(c);
    cluster_elapse_ms(c, 10000);
    regions_ask_all(c, "GET sum", "101");
    cluster_stop(&c);
}

static void tell_long_distance(struct cluster *none) {
    (void)none;
    serve_at_distance(REGIONS_TRIP_MS, 600);
    serve_at_distance(REGIONS_TRIP_MS, 4000);
    serve_at_distance(2000, 2000);
}

static bool holds_all(struct cluster *c, unsigned node, uint32_t partitions) {
    return places_held(c, 1, node) == partitions && places_all_say(c, node, MEMBER_MEMBER);
}

static void tell_small_region(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.partitions = 1024;
    conf.node.trace = false;
    conf.check_every = 0;
    struct cluster *c = regions_begin(&conf, 3);
    places_write(c, 1, "v");
    for (unsigned node = 4; node <= 6; node++) {
        cluster_restart(c, node);
    }
    for (unsigned ms = 0, node = 4; node <= 6; ms += 50) {
        cluster_expect_true(c, ms < 15000, "the region has all partitions within 15 s");
        cluster_elapse_ms(c, 50);
        node += holds_all(c, node, conf.node.partitions);
    }
    places_expect(c, 4, "v");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"small_region_is_added_quickly", "a thousand nearly empty partitions move in seconds", 0,
     tell_small_region},
    {"new_region_slows_the_old", "it is filled while nobody waits for it", 0, tell_new_region},
    {"commands_stay_with_a_far_owner", "they come home with the first replica", 0, tell_far_owner},
    {"region_is_lost", "it is removed, and added again", 0, tell_lost_region},
    {"regions_share_replicas", "more zones than N, beside a strict database", 0, tell_sharing},
    {"rebuilt_from_far_homes", "a rebuild needs its own region, and no other", 0, tell_rebuild},
    {"region_of_two_is_rebuilt", "the other replica is enough", 0, tell_rebuild_of_two},
    {"removal_in_a_region", "its quorums go on meeting", 0, tell_removal},
    {"move_known_only_afar", "a place closes when its own region knows", 0, tell_hidden_move},
    {"last_place_of_a_region", "all who are asked next have its writes", 0, tell_last_place},
    {"only_node_of_a_region", "its removal needs FORCE", 0, tell_only_node},
    {"node_that_wrote_alone", "with W=1 a removal needs FORCE", 0, tell_small_w},
    {"region_gets_a_fourth_zone", "R and W follow its replicas", 0, tell_fourth_zone},
    {"hints_for_a_region_are_lost", "it is behind until it is repaired", 0, tell_lost_hints},
    {"region_is_seconds_away", "it is up, and gets writes at once", 0, tell_long_distance},
};

const struct scenario *scenario_list_region_members(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
