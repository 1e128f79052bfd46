/* Scenarios: regions and their members come and go (replication/rebalance/passage.h). */
#include <stdio.h>

#include "sim/cluster_strict.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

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

static void tell_new_region(struct cluster *model) {
    const struct world_conf conf = regions_conf(model, 3, 3, 0);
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
static void tell_far_owner(struct cluster *model) {
    struct world_conf conf = regions_conf(model, 3, 4, 0);
    conf.node.tree_node_entries = 0; /* with short pieces a pull is slower than these writes */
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

static void tell_lost_region(struct cluster *model) {
    const struct world_conf conf = regions_conf(model, 3, 3, 0);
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
static void tell_sharing(struct cluster *model) {
    struct world_conf conf = regions_conf(model, 3, 3, 2);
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

static struct world_conf forgetful_conf(struct cluster *model, unsigned second) {
    struct world_conf conf = regions_conf(model, 3, second, 0);
    conf.node.hinted_handoff = conf.node.read_repair = false;
    return conf;
}

static void tell_rebuild(struct cluster *model) {
    const struct world_conf conf = forgetful_conf(model, 3);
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
static void tell_rebuild_of_two(struct cluster *model) {
    const struct world_conf conf = regions_conf(model, 3, 2, 0);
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
static void tell_removal(struct cluster *model) {
    const struct world_conf conf = forgetful_conf(model, 6);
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

static const struct scenario scenarios[] = {
    {"new_region_slows_the_old", "it is filled while nobody waits for it", 0, tell_new_region},
    {"commands_stay_with_a_far_owner", "they come home with the first replica", 0, tell_far_owner},
    {"region_is_lost", "it is removed, and added again", 0, tell_lost_region},
    {"regions_share_replicas", "more zones than N, beside a strict database", 0, tell_sharing},
    {"rebuilt_from_far_homes", "a rebuild needs its own region, and no other", 0, tell_rebuild},
    {"region_of_two_is_rebuilt", "the other replica is enough", 0, tell_rebuild_of_two},
    {"removal_in_a_region", "its quorums go on meeting", 0, tell_removal},
};

const struct scenario *scenario_list_region_members(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
