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

static struct node_health health_of(struct cluster *c, unsigned node) {
    const struct node *it = world_node(cluster_world(c), node - 1);
    struct node_health health;
    node_health(it, world_instant(cluster_world(c), node - 1), &health);
    return health;
}

static bool is_ready(struct cluster *c, unsigned node) {
    return health_of(c, node).readiness.err == RD_OK;
}

/* n3 loses its disk, is alone under the name, and takes a write. Then all run again. */
static struct cluster *found_second_cluster(const char *secret) {
    struct cluster *c = make_with_one_seed();
    set_seed(c, ADDRESSES, 3);
    for (unsigned node = 1; node <= 3; node++)
        cluster_restart(c, node);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, 1, "k", "old");
    for (unsigned node = 1; node <= 3; node++)
        cluster_crash(c, node);
    cluster_wipe(c, 3);
    if (secret != NULL)
        (void)snprintf(world_node_conf(cluster_world(c), 2)->secret, NODE_SECRET_BYTES, "%s",
                       secret);
    set_seed(c, &ADDRESSES[2], 1);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, 3, "other", "new");
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, is_ready(c, 3), "it knows of no other cluster");
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    return c;
}

static void expect_to_yield(struct cluster *c) {
    cluster_elapse_ms(c, 10000);
    cluster_expect_true(c, !is_ready(c, 3), "the younger cluster is not ready");
    cluster_expect_true(c, strcmp(health_of(c, 3).other_cluster_age, NODE_OLDER_CLUSTER) == 0,
                        "it says why");
    for (unsigned node = 1; node <= 2; node++)
        cluster_expect_true(c, is_ready(c, node) && health_of(c, node).other_cluster[0] != '\0',
                            "the older one is ready, and knows of the other");
}

static void second_cluster_under_a_name(struct cluster *c) {
    assert(c == NULL);
    c = found_second_cluster(NULL);
    set_seed(c, ADDRESSES, 3);
    expect_to_yield(c);
    cluster_crash(c, 3);
    set_seed(c, ADDRESSES, 1); /* DNS lists neither n3, which is not ready, nor n2 */
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_crash(c, 1);
    cluster_crash(c, 2);
    set_seed(c, &ADDRESSES[2], 1);
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, !is_ready(c, 3), "it yields also while the older one is offline");

    cluster_restart(c, 1);
    cluster_restart(c, 2);
    set_seed(c, ADDRESSES, 3);
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, is_ready(c, 3) && health_of(c, 1).other_cluster[0] == '\0',
                        "with an empty disk it joins the older one");
    cluster_expect(c, 3, "k", "old");
    cluster_stop(&c);
}

static void stranger_under_a_name(struct cluster *c) {
    assert(c == NULL);
    c = found_second_cluster("of another installation");
    set_seed(c, ADDRESSES, 3);
    cluster_elapse_ms(c, 10000);
    cluster_expect_true(c, is_ready(c, 1) && is_ready(c, 3), "both go on");
    cluster_expect_true(c, health_of(c, 3).other_cluster[0] != '\0', "it is reported");
    cluster_stop(&c);
}

/* Nodes that announce their names, and whose DNS records stay as they are now. */
static struct cluster *start_with_frozen_names(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    struct cluster *c = cluster_make(&conf);
    struct network *network = world_network(cluster_world(c));
    for (uint32_t i = 0; i < nodes; i++) {
        (void)snprintf(world_node_conf(cluster_world(c), i)->announce_host, NODE_HOST_BYTES, "%s",
                       network_name(network, i));
        network_set_record(network, network_name(network, i), &ADDRESSES[i], 1);
    }
    cluster_form(c);
    cluster_set(c, 1, "k", "v");
    return c;
}

static void move_node(struct cluster *c, unsigned node, const char *address) {
    char name[NETWORK_HOST_BYTES];
    (void)snprintf(name, sizeof name, "n%u", node);
    cluster_crash(c, node);
    network_rename(world_network(cluster_world(c)), node - 1, name, address);
    cluster_restart(c, node);
    cluster_elapse_ms(c, 500);
}

static void addresses_are_passed_on(struct cluster *c) {
    assert(c == NULL);
    c = start_with_frozen_names(3);
    move_node(c, 3, "10.0.0.13");
    move_node(c, 2, "10.0.0.12");
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 100);
    cluster_set(c, 2, "k", "without n1");
    cluster_expect(c, 3, "k", "without n1");
    cluster_stop(&c);
}

static void count_replacements(void *arg, uint32_t node, enum log_level level, const char *text) {
    unsigned *count = arg;
    (void)node;
    (void)level;
    *count += strstr(text, "replaces node") != NULL;
}

/* n1 still has a link with n3, and tells n2 of that address, where an empty node runs by now. */
static void detour_replaces_nobody(struct cluster *c) {
    unsigned replaced = 0;
    assert(c == NULL);
    c = start_with_frozen_names(3);
    world_set_hooks(cluster_world(c),
                    &(struct world_hooks){.arg = &replaced, .on_log = count_replacements});
    move_node(c, 3, "10.0.0.13");
    cluster_hold(c, 3, 1);
    cluster_hold(c, 1, 3);
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    world_node_conf(cluster_world(c), 2)->seed_count = 0;
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, replaced == 0, "the empty node is not taken for n3");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"seed_with_several_addresses", "nodes whose only seed names them all form one cluster", 0,
     seed_with_several_addresses},
    {"seed_gains_and_loses_addresses", "a node founds nothing alone once its seed has named others",
     0, seed_gains_and_loses_addresses},
    {"seed_with_two_families", "a node's further addresses are not waited for as other nodes", 0,
     seed_with_two_families},
    {"second_cluster_under_a_name", "the younger of two clusters under one name is not ready", 0,
     second_cluster_under_a_name},
    {"stranger_under_a_name", "a cluster with another secret stops nobody", 0,
     stranger_under_a_name},
    {"addresses_are_passed_on", "two nodes that have moved find each other before DNS knows", 0,
     addresses_are_passed_on},
    {"detour_replaces_nobody", "an empty node at an address from hearsay replaces no member", 0,
     detour_replaces_nobody},
};

const struct scenario *scenario_list_addresses(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
