/* Scenarios: one machine loses power, and with it the commits that it has not synced. That must
 * not cost anything that had long been safe on other disks. */
#include <assert.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/parts/mem.h"

/* From now on its disk syncs only when it is asked to. */
static void restart_lazy(struct cluster *c, unsigned node) {
    cluster_restart(c, node);
    store_mem_set_fsync(world_disk(cluster_world(c), node - 1)->store, STORE_FSYNC_NO);
}

static void lose_power(struct cluster *c, unsigned node) {
    cluster_crash_losing_unsynced(c, node);
    cluster_restart(c, node);
    cluster_elapse_ms(c, 3000);
}

/* n2 joins, and gets its partitions when its disk knows who it is. */
static void join_lazily(struct cluster *c) {
    cluster_lose(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    restart_lazy(c, 2);
    cluster_elapse_ms(c, 3000);
    store_mem_sync(world_disk(cluster_world(c), 1)->store, SIZE_MAX);
    (void)cluster_release(c);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, places_held(c, 1, 2) > 0, "n2 has got partitions");
}

void scenario_taker_loses_power(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(2, 1);
    places_write(c, 1, "v");
    join_lazily(c);
    lose_power(c, 2);
    places_expect(c, 1, "v");
    cluster_stop(&c);
}

/* Else it would take writes as a home replica, and later erase them as leftovers. */
void scenario_giver_loses_power(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(2, 1);
    cluster_crash(c, 1);
    restart_lazy(c, 1);
    join_lazily(c);
    const uint32_t kept = places_held(c, 1, 1);
    cluster_isolate(c, 1);
    lose_power(c, 1);
    cluster_expect_true(c, places_held(c, 1, 1) == kept, "it knows what it has given away");
    cluster_stop(&c);
}

void scenario_hinted_home_loses_power(struct cluster *c) {
    struct node_stats stats;
    assert(c == NULL);
    for (unsigned lost = 0; lost <= 2; lost++) {
        c = places_begin_single(2, 2);
        cluster_crash(c, 2);
        cluster_elapse_ms(c, 3000);
        places_write(c, 1, "v");
        cluster_lose(c, 1, 2, WIRE_SYNC, lost == 2 ? UINT32_MAX : lost);
        restart_lazy(c, 2);
        cluster_elapse_ms(c, 10000);
        node_stats(world_node(cluster_world(c), 0), &stats);
        cluster_expect_true(c, (stats.hints_pending > 0) == (lost == 2), "only a sync frees hints");
        lose_power(c, 2);
        places_expect(c, 1, "v");
        cluster_stop(&c);
    }
}

void scenario_rebuilt_node_loses_power(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, 3);
    conf.node.anti_entropy = false;
    c = places_begin_with(&conf, 3);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_elapse_ms(c, 10000);
    restart_lazy(c, 3);
    cluster_elapse_ms(c, 1000);
    places_await(c, 3, MEMBER_MEMBER);
    cluster_crash_losing_unsynced(c, 3);
    cluster_expect_stored(c, 3, "k", "{v}");
    cluster_stop(&c);
}

/* n3 has the value on its disk, and the tombstone only in the system's cache. */
void scenario_tombstone_is_not_synced(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, 3);
    conf.node.tombstone_grace_ms = 0;
    c = places_begin_with(&conf, 3);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 3);
    cluster_del(c, 1, "k");
    restart_lazy(c, 3);
    cluster_elapse_ms(c, 20000);
    cluster_expect_stored(c, 1, "k", "nothing");
    lose_power(c, 3);
    (void)cluster_repair(c);
    cluster_expect_everywhere(c, "k", "");
    cluster_stop(&c);
}

/* Each of them would come back as a stranger, and the other would wait for it for ever. */
void scenario_founder_loses_power(struct cluster *c) {
    struct world_conf conf;
    struct node_stats stats;
    assert(c == NULL);
    cluster_conf(&conf, 2);
    conf.disk.sync_us = 60000000;
    c = places_begin_with(&conf, 2);
    const struct node_id before = node_self(world_node(cluster_world(c), 0));
    lose_power(c, 1);
    const struct node_id after = node_self(world_node(cluster_world(c), 0));
    cluster_expect_true(c, node_id_compare(&before, &after) == 0, "it has kept its id");
    cluster_set(c, 1, "k", "v");
    cluster_isolate(c, 2);
    lose_power(c, 2);
    node_stats(world_node(cluster_world(c), 1), &stats);
    cluster_expect_true(c, stats.born, "it knows its cluster");
    cluster_stop(&c);
}

/* Only the giver has said that the partitions are n2's, and it may never come back. */
void scenario_news_outlast_the_power(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(2, 2);
    cluster_crash(c, 2);
    restart_lazy(c, 2);
    cluster_elapse_ms(c, 3000);
    places_leave(c, 1);
    places_await(c, 1, MEMBER_REMOVED);
    cluster_elapse_ms(c, 200);
    cluster_crash(c, 1);
    lose_power(c, 2);
    cluster_expect_true(c, places_held(c, 2, 2) == PLACES_FEW_PARTITIONS, "it has them all");
    cluster_stop(&c);
}

/* n3 is filled and has synced. Then n2 gets a hint's delivery, passes it on, and hands over. */
void scenario_hint_follows_a_handover(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(3, 2);
    cluster_crash(c, 2);
    cluster_elapse_ms(c, 3000);
    places_write(c, 1, "v");
    cluster_lose(c, 1, 2, WIRE_WRITE, UINT32_MAX);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 1000);
    cluster_keep(c, 2, 3, WIRE_NODES_ANSWER, 1);
    restart_lazy(c, 3);
    cluster_elapse_ms(c, 2000);
    (void)cluster_release(c);
    cluster_lose(c, 1, 2, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 3, 2, WIRE_TRANSFER, UINT32_MAX);
    cluster_elapse_ms(c, 2000);
    (void)cluster_release(c);
    cluster_keep(c, 3, 2, WIRE_TRANSFER, UINT32_MAX);
    cluster_elapse_ms(c, 4000);
    const uint32_t held = places_held(c, 2, 2);
    (void)cluster_release(c);
    places_keep_news_from(c, 3);
    cluster_elapse_ms(c, 300);
    cluster_expect_true(c, places_held(c, 2, 2) < held, "n2 has handed over");
    lose_power(c, 3);
    (void)cluster_release(c);
    cluster_elapse_ms(c, 5000);
    places_expect(c, 1, "v");
    cluster_stop(&c);
}

/* The node keeps storing its time while keys expire. A sync for each would hold up its clients. */
void scenario_time_needs_no_sync(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(1, 1);
    struct world *world = cluster_world(c);
    struct store *store = world_disk(world, 0)->store;
    struct op set = {.kind = CLIENT_WRITE, .key = mem_blob("k", 1), .value = mem_blob("v", 1)};
    store_mem_set_fsync(store, STORE_FSYNC_NO);
    for (unsigned writes = 1; writes <= 5; writes++) {
        set.expires_ms = world_instant(world, 0).wall_us / 1000 + 500;
        cluster_expect_outcome(c, cluster_ask(c, &set), RD_OK);
        cluster_elapse_ms(c, 1000);
        cluster_expect_true(c, store_mem_unsynced(store) > writes, "nothing has been synced");
    }
    blob_unref(set.key);
    blob_unref(set.value);
    cluster_stop(&c);
}
