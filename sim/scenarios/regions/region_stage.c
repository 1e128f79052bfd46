/* See region_stage.h. */
#include "sim/scenarios/regions/region_stage.h"

#include <string.h>

#include "sim/scenarios/scenario_places.h"

#define ZONES 3

struct world_conf regions_conf(unsigned first, unsigned second, unsigned third) {
    struct world_conf conf;
    cluster_conf(&conf, first + second + third);
    conf.region_sizes[0] = first;
    conf.region_sizes[1] = second;
    conf.region_sizes[2] = third;
    conf.zones = ZONES;
    conf.network.far_us = REGIONS_TRIP_MS * UINT64_C(500);
    conf.memory = conf.resident = true;
    conf.check_every = 16;
    conf.node.partitions = 8;
    conf.node.n = (uint32_t)(least(first, ZONES) + least(second, ZONES) + least(third, ZONES));
    return conf;
}

struct cluster *regions_begin(const struct world_conf *conf, unsigned count) {
    struct cluster *c = places_begin_with(conf, count);
    cluster_set(c, 1, "founded", "yes");
    cluster_elapse_ms(c, 4000); /* until then each node counts as just back */
    return c;
}

void regions_cut(struct cluster *c, unsigned last, bool is_silent) {
    for (unsigned a = 1; a <= last; a++) {
        for (unsigned b = last + 1; b <= world_nodes(cluster_world(c)); b++) {
            cluster_silence(c, a, b);
            cluster_silence(c, b, a);
        }
    }
    for (unsigned a = 1; a <= last && !is_silent; a++) {
        for (unsigned b = last + 1; b <= world_nodes(cluster_world(c)); b++) {
            cluster_cut(c, a, b);
        }
    }
}

void regions_heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        if (places_runs(c, node)) {
            cluster_await_up(c, node);
        }
    }
    cluster_elapse_ms(c, 4000);
}

struct op *regions_quickly(struct cluster *c, struct op *op) {
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_true(c, op->answered_us - op->asked_us < REGIONS_TRIP_MS * UINT64_C(500),
                        "no other region is waited for");
    return op;
}

void regions_ask(struct cluster *c, unsigned node, const char *command, const char *reply) {
    cluster_expect_reply(c, regions_quickly(c, cluster_command_later(c, node, "%s", command)),
                         reply);
}

void regions_ask_all(struct cluster *c, const char *command, const char *reply) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        if (places_runs(c, node)) {
            regions_ask(c, node, command, reply);
        }
    }
}

static unsigned machine_of(struct world *world, const struct node_id *id) {
    for (unsigned i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        const struct node_id self = node != NULL ? node_self(node) : (struct node_id){{0}};
        if (node_id_compare(&self, id) == 0) {
            return i + 1;
        }
    }
    return 0;
}

size_t regions_near(struct cluster *c, unsigned node, const char *key, unsigned *nodes) {
    struct world *world = cluster_world(c);
    const struct node *at = world_node(world, node - 1);
    uint16_t list[PREFLIST_MAX_N];
    size_t count = 0;
    (void)node_preflist(at, slot_partition(node_slot(at, key, strlen(key)), node_partitions(at)),
                        list, PREFLIST_MAX_N, &count);
    for (size_t i = 0; i < count; i++) {
        struct member_view view;
        node_member(at, list[i], world_instant(world, node - 1), &view);
        nodes[i] = machine_of(world, &view.id);
    }
    return count;
}
