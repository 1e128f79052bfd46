/* Scenarios: DNS names with several addresses, or with old ones. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"

static const char *const ADDRESSES[] = {"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"};

/* Four machines that are off, whose only seed is the name "db". */
static struct cluster *make_with_one_seed(void) {
    static const struct node_address seed = {"db", WORLD_CLUSTER_PORT};
    struct world_conf conf;
    cluster_conf(&conf, 4);
    struct cluster *c = cluster_make(&conf);
    for (uint32_t i = 0; i < 4; i++) {
        world_node_conf(cluster_world(c), i)->seeds = &seed;
        world_node_conf(cluster_world(c), i)->seed_count = 1;
    }
    return c;
}

static void set_seed(struct cluster *c, const char *const *addresses, size_t count) {
    network_set_record(world_network(cluster_world(c)), "db", addresses, count);
}

static void expect_members(struct cluster *c, unsigned count) {
    for (uint32_t i = 0; i < count; i++) {
        struct node_stats stats;
        node_stats(world_node(cluster_world(c), i), &stats);
        cluster_expect_true(c, stats.born && stats.members == count, "all are in one cluster");
    }
}

static void expect_closed(struct cluster *c, unsigned node) {
    cluster_expect_outcome(c, cluster_set_later(c, node, "k", "alone"), RD_ECLUSTERDOWN);
}

static void seed_with_several_addresses(struct cluster *c) {
    assert(c == NULL);
    c = make_with_one_seed();
    set_seed(c, ADDRESSES, 3);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 15000);
    expect_closed(c, 1);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, 1, "k", "v");
    cluster_expect_everywhere(c, "k", "v");
    expect_members(c, 3);

    set_seed(c, ADDRESSES, 4);
    cluster_isolate(c, 4);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 15000);
    expect_closed(c, 4);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 30000);
    expect_members(c, 4);
    cluster_expect(c, 4, "k", "v");
    cluster_stop(&c);
}

static void seed_gains_and_loses_addresses(struct cluster *c) {
    assert(c == NULL);
    c = make_with_one_seed();
    set_seed(c, ADDRESSES, 1);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 15000);
    set_seed(c, ADDRESSES, 3);
    cluster_elapse_ms(c, 2000);
    expect_closed(c, 1);
    set_seed(c, ADDRESSES, 1); /* the others do not run, so DNS has dropped them */
    cluster_elapse_ms(c, 15000);
    expect_closed(c, 1);

    static const char *const with_a_stray[] = {"10.0.0.77", "10.0.0.1", "10.0.0.2"};
    set_seed(c, with_a_stray, 3);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 3000);
    set_seed(c, ADDRESSES, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, 2, "k", "v");
    cluster_expect_everywhere(c, "k", "v");
    expect_members(c, 3);
    cluster_stop(&c);
}

/* Nobody listens at the IPv6 addresses, nor at the one that a hosts file has added. */
static void seed_with_two_families(struct cluster *c) {
    static const char *const both[] = {"fd00::1",  "fd00::2",  "127.0.1.1",
                                       "10.0.0.1", "10.0.0.2", "10.0.0.2"};
    assert(c == NULL);
    c = make_with_one_seed();
    set_seed(c, both, sizeof both / sizeof *both);
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, 1, "k", "v");
    cluster_expect_everywhere(c, "k", "v");
    expect_members(c, 2);
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"seed_with_several_addresses", "nodes whose only seed names them all form one cluster", 0,
     seed_with_several_addresses},
    {"seed_gains_and_loses_addresses", "a node founds nothing alone once its seed has named others",
     0, seed_gains_and_loses_addresses},
    {"seed_with_two_families", "a node's further addresses are not waited for as other nodes", 0,
     seed_with_two_families},
};

const struct scenario *scenario_list_addresses(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
