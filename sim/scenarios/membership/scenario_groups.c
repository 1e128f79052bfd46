/* Scenarios: clusters with replica groups (preflist.h). */
#include <assert.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

enum { SIZE = 3, FOUNDERS = 2 * SIZE, NODES = 3 * SIZE, MOVED_MS = 15000 };

/* Two groups in three zones, with keys; the machines of a third group are off. */
static struct cluster *begin_with(struct world_conf *conf) {
    conf->group_size = conf->zones = SIZE;
    struct cluster *c = places_begin_with(conf, FOUNDERS);
    places_write(c, 1, "v");
    return c;
}

static struct cluster *begin(void) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    return begin_with(&conf);
}

/* Each key has all its home replicas in one group, and `groups` have keys. */
static void expect_groups(struct cluster *c, int groups) {
    unsigned homes[SIZE], used = 0;
    char key[16];
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        cluster_expect_true(c, cluster_homes(c, key, homes, SIZE) == SIZE, "it has all replicas");
        for (unsigned h = 1; h < SIZE; h++) {
            cluster_expect_true(c, (homes[h] - 1) / SIZE == (homes[0] - 1) / SIZE,
                                "they are in one group");
        }
        used |= 1U << (homes[0] - 1) / SIZE;
    }
    cluster_expect_true(c, __builtin_popcount(used) == groups, "each group has keys");
}

static void join(struct cluster *c, unsigned node) {
    cluster_restart(c, node);
    places_await(c, node, MEMBER_MEMBER);
    cluster_elapse_ms(c, MOVED_MS);
}

static void lose(struct cluster *c, unsigned node) {
    const struct node_id self = node_self(world_node(cluster_world(c), node - 1));
    cluster_crash(c, node);
    cluster_elapse_ms(c, 10000);
    places_remove(c, 2, &self, false);
    cluster_elapse_ms(c, MOVED_MS);
}

/* While a group lacks members its keys still have three replicas. */
void scenario_group_comes_and_goes(struct cluster *c) {
    assert(c == NULL);
    c = begin();
    expect_groups(c, 2);
    for (unsigned node = FOUNDERS + 1; node <= NODES; node++) {
        join(c, node);
        places_expect_whole(c, "v");
    }
    expect_groups(c, 3);
    lose(c, 4);
    places_expect_whole(c, "v");
    places_leave(c, 5);
    places_leave(c, 6);
    places_write(c, 1, "w");
    cluster_elapse_ms(c, MOVED_MS);
    expect_groups(c, 2);
    for (unsigned node = 5; node <= 6; node++) {
        if (places_runs(c, node)) {
            cluster_crash(c, node);
        }
    }
    places_expect_whole(c, "w");
    cluster_stop(&c);
}

void scenario_group_is_offline(struct cluster *c) {
    assert(c == NULL);
    c = begin();
    for (unsigned node = SIZE + 1; node <= FOUNDERS; node++) {
        cluster_crash(c, node);
    }
    cluster_elapse_ms(c, 1000);
    places_write(c, 1, "w");
    for (unsigned node = SIZE + 1; node <= FOUNDERS; node++) {
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, MOVED_MS);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        char key[16];
        unsigned first;
        places_key(i, key);
        cluster_homes(c, key, &first, 1);
        cluster_expect_stored(c, first, key, first <= SIZE ? "{w}" : "{w v}");
    }
    cluster_stop(&c);
}

/* A founder, and then its replacement, start with the number of another group. */
void scenario_group_is_mistyped(struct cluster *c) {
    struct member_view view;
    assert(c == NULL);
    c = begin();
    world_node_conf(cluster_world(c), 3)->group = 1;
    for (int wiped = 0; wiped < 2; wiped++) {
        cluster_crash(c, 4);
        if (wiped) {
            cluster_wipe(c, 4);
        }
        cluster_elapse_ms(c, 10000);
        join(c, 4);
        cluster_expect_true(c, places_view(c, 1, 4, &view) && view.group == 2,
                            "it is shown in the group whose keys it has");
        expect_groups(c, 2);
        places_expect_whole(c, "v");
    }
    cluster_stop(&c);
}

/* ---- places that move while a lost replica is made up for ------------------------------------ */

/* In the second group "w" is at n4 and n6 only, and nothing repairs that by itself. */
static struct cluster *begin_with_a_stale_replica(uint64_t seed) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.read_repair = false;
    conf.node.sloppy_quorum = false;
    conf.node.partitions = 64;
    conf.seed = seed;
    struct cluster *c = begin_with(&conf);
    cluster_crash(c, 5);
    cluster_elapse_ms(c, 1000);
    places_write(c, 1, "w");
    cluster_restart(c, 5);
    cluster_elapse_ms(c, 5000);
    return c;
}

static void expect_two_copies(struct cluster *c) {
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        unsigned homes[SIZE], copies = 0;
        char key[16];
        places_key(i, key);
        for (size_t h = cluster_homes(c, key, homes, SIZE); h > 0; h--) {
            struct buf stored = {0};
            cluster_stored(c, homes[h - 1], key, &stored);
            copies += strcmp((const char *)buf_data(&stored), "{w}") == 0;
            buf_free(&stored);
        }
        cluster_expect_true(c, copies >= 2, "what was acknowledged is on W home replicas again");
    }
}

/* n5 and n6 cannot compare, and give their places to the first group: some when n4 is removed, the
 * others when they leave. An exchange between the new holders says nothing about the later ones. */
void scenario_removal_while_places_move(struct cluster *c) {
    assert(c == NULL);
    for (uint64_t seed = 1; seed <= 6; seed++) {
        c = begin_with_a_stale_replica(seed);
        cluster_cut(c, 5, 6);
        lose(c, 4);
        places_leave(c, 5);
        places_leave(c, 6);
        cluster_elapse_ms(c, 2 * MOVED_MS);
        expect_two_copies(c);
        cluster_stop(&c);
    }
}

/* n4 is rebuilt, and cannot reach n6. That gives its places to nodes with which n4 has compared
 * before. `is_unheard`: n9 hears late that they are its own. */
static void rebuild_while_places_move(bool is_unheard) {
    struct cluster *c = begin_with_a_stale_replica(1);
    world_node_conf(cluster_world(c), 8)->group = 2;
    join(c, 9);
    cluster_crash(c, 4);
    cluster_wipe(c, 4);
    cluster_elapse_ms(c, 10000);
    cluster_cut(c, 4, 6);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 2 * MOVED_MS);
    places_leave(c, 6);
    for (int ms = 0; ms < MOVED_MS && places_status(c, 9, 6) != MEMBER_LEAVING; ms++) {
        cluster_elapse_ms(c, 1);
    }
    if (is_unheard) {
        places_keep_news_from(c, 9);
    }
    cluster_elapse_ms(c, MOVED_MS);
    (void)cluster_release(c);
    cluster_heal_all(c);
    cluster_elapse_ms(c, MOVED_MS);
    cluster_expect_true(c, places_status(c, 1, 4) == MEMBER_MEMBER, "it has been rebuilt");
    expect_two_copies(c);
    cluster_stop(&c);
}

void scenario_rebuild_while_places_move(struct cluster *c) {
    assert(c == NULL);
    rebuild_while_places_move(false);
}

/* n9 must neither forget what it was given, nor let n4 believe that it has compared that. */
void scenario_new_home_hears_late(struct cluster *c) {
    assert(c == NULL);
    rebuild_while_places_move(true);
}
