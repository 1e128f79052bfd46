/* Scenarios: how long a cluster is one replica short, after a removal or with an empty disk. */
#include <assert.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

enum { NODES = 4, BUSY_KEYS = 24, EVERY_MS = 5, SOON_MS = 5000 };

static struct cluster *begin(uint32_t request_timeout_ms) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    conf.node.trace = false;
    conf.node.request_timeout_ms = request_timeout_ms;
    conf.check_every = 64;
    conf.network.delay_mean_us = 4000;
    conf.disk.commit_mean_us = 6000;
    struct cluster *c = places_begin_with(&conf, NODES);
    places_write(c, 1, "v");
    return c;
}

static uint32_t held_by_the_others(struct cluster *c) {
    return places_held(c, 1, 1) + places_held(c, 1, 2) + places_held(c, 1, 3);
}

/* Some key always differs between two replicas, and has changed on both when they look again. */
void scenario_removal_beside_busy_keys(struct cluster *c) {
    assert(c == NULL);
    c = begin(500);
    const uint32_t all = held_by_the_others(c) + places_held(c, 1, NODES);
    const struct node_id dead = node_self(world_node(cluster_world(c), NODES - 1));
    cluster_crash(c, NODES);
    cluster_elapse_ms(c, 10000);
    places_remove(c, 1, &dead, false);
    for (unsigned ms = 0; ms < 4 * SOON_MS && held_by_the_others(c) < all; ms += EVERY_MS) {
        for (unsigned i = 0; i < BUSY_KEYS; i++) {
            char key[16];
            places_key(i, key);
            cluster_set_later(c, 1 + i % 3, key, "v");
        }
        cluster_elapse_ms(c, EVERY_MS);
    }
    cluster_expect_true(c, held_by_the_others(c) == all,
                        "its partitions were taken over meanwhile");
    cluster_elapse_ms(c, SOON_MS);
    places_write(c, 1, "w");
    cluster_elapse_ms(c, SOON_MS);
    places_expect_whole(c, "w");
    cluster_stop(&c);
}

/* Other exchanges wait twice for writes in flight, for two request-timeouts each time. */
void scenario_rebuild_does_not_pause(struct cluster *c) {
    assert(c == NULL);
    c = begin(10000);
    cluster_crash(c, NODES);
    cluster_wipe(c, NODES);
    cluster_elapse_ms(c, 30000);
    cluster_restart(c, NODES);
    cluster_elapse_ms(c, 2 * SOON_MS);
    cluster_expect_true(c, places_all_say(c, NODES, MEMBER_MEMBER), "it has been rebuilt");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

static uint64_t exchange_messages(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats.antientropy_messages;
}

/* n3 lacks a few writes and cannot read its rows, so no exchange with it succeeds. */
void scenario_removal_beside_a_bad_disk(struct cluster *c) {
    assert(c == NULL);
    c = begin(500);
    const struct node_id dead = node_self(world_node(cluster_world(c), NODES - 1));
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 1000);
    places_write(c, 1, "w");
    store_mem_fail(world_disk(cluster_world(c), 2)->store, STORE_MEM_GET, RD_EIO, UINT64_MAX);
    cluster_heal_all(c);
    cluster_crash(c, NODES);
    cluster_elapse_ms(c, 10000);
    places_remove(c, 1, &dead, false);
    cluster_elapse_ms(c, SOON_MS);
    const uint64_t before = exchange_messages(c);
    cluster_elapse_ms(c, 2 * SOON_MS);
    cluster_expect_true(c, exchange_messages(c) - before < 6000, "they try about once a second");
    cluster_stop(&c);
}
