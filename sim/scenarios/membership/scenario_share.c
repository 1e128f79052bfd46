/* Scenarios: each member is the first home replica of its share of the partitions
 * (replication/cluster/placement.h). */
#include <assert.h>

#include "replication/values/ring/preflist.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

#define MACHINES 6

static const struct node *node_at(struct cluster *c, unsigned node) {
    return world_node(cluster_world(c), node - 1);
}

/* The id of home replica number `rank` of a partition, as `node` sees it; zeroed: there is none. */
static struct node_id home_of(struct cluster *c, unsigned node, uint32_t partition, size_t rank) {
    uint16_t list[PREFLIST_MAX_N];
    size_t homes = 0;
    struct member_view view = {0};
    (void)node_preflist(node_at(c, node), (uint16_t)partition, list, rank + 1, &homes);
    if (rank < homes) {
        node_member(node_at(c, node), list[rank], world_instant(cluster_world(c), node - 1), &view);
    }
    return view.id;
}

/* Nodes 1 to `count` see the same home replicas, in the same order. */
static void expect_one_order(struct cluster *c, unsigned count) {
    bool same = true;
    for (uint32_t p = 0; p < node_partitions(node_at(c, 1)); p++) {
        for (size_t rank = 0; rank < 3; rank++) {
            const struct node_id expected = home_of(c, 1, p, rank);
            for (unsigned node = 2; node <= count; node++) {
                const struct node_id seen = home_of(c, node, p, rank);
                same &= node_id_compare(&seen, &expected) == 0;
            }
        }
    }
    cluster_expect_true(c, same, "all nodes order the home replicas alike");
}

/* The partitions whose first home replica `node` is. */
static uint32_t count_firsts(struct cluster *c, unsigned node) {
    const struct node_id self = node_self(node_at(c, node));
    uint32_t count = 0;
    for (uint32_t p = 0; p < node_partitions(node_at(c, node)); p++) {
        const struct node_id first = home_of(c, node, p, 0);
        count += node_id_compare(&first, &self) == 0;
    }
    return count;
}

static void expect_fair_shares(struct cluster *c, unsigned count) {
    const uint32_t partitions = node_partitions(node_at(c, 1));
    expect_one_order(c, count);
    for (unsigned node = 1; node <= count; node++) {
        const uint32_t percent = 100 * count_firsts(c, node) * count / partitions;
        cluster_expect_true(c, percent >= 80 && percent <= 120,
                            "each node is first home replica of 0.8 to 1.2 of its share");
    }
}

/* ---- joiners_get_their_share ----------------------------------------------------------------- */

static void join(struct cluster *c, unsigned node) {
    cluster_restart(c, node);
    places_await(c, node, MEMBER_MEMBER);
    cluster_elapse_ms(c, 3000);
}

/* One node grows to three, and to six; then one leaves, and one is replaced. */
void scenario_joiners_get_their_share(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(MACHINES, 1);
    places_write(c, 1, "v");
    for (unsigned node = 2; node <= MACHINES; node++) {
        join(c, node);
        expect_fair_shares(c, node);
    }
    places_leave(c, MACHINES);
    places_await(c, MACHINES, MEMBER_REMOVED);
    cluster_crash(c, MACHINES);
    expect_fair_shares(c, MACHINES - 1);
    cluster_crash(c, 2);
    cluster_wipe(c, 2);
    join(c, 2);
    expect_fair_shares(c, MACHINES - 1);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}
