/* Scenarios: disks that have only their reserve left, and disks that are slow (node_disk.c). */
#include "sim/scenarios/scenario.h"

#define MS UINT64_C(1000)

static const unsigned n123[] = {1, 2, 3};

/* The node notices at its next tick, and tells the others. */
static void set_disk(struct cluster *c, unsigned node, enum disk_state state) {
    store_mem_set_disk_state(world_disk(cluster_world(c), node - 1)->store, state);
    cluster_elapse_ms(c, 100);
}

static void expect_on_all(struct cluster *c, const char *key, const char *text) {
    cluster_elapse_ms(c, 100);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_stored(c, node, key, text);
    }
}

void scenario_full_disks_take_deletions(struct cluster *c) {
    char key[32];
    const char *const keys[] = {key};
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "old");
    for (unsigned node = 1; node <= 3; node++) {
        set_disk(c, node, DISK_FULL);
    }
    cluster_elapse_ms(c, 10000);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_outcome(c, cluster_set_later(c, node, key, "new"), RD_ENOSPACE);
        cluster_expect_outcome(c, cluster_append_later(c, node, key, "+"), RD_ENOSPACE);
        cluster_expect_outcome(c, cluster_append_all_later(c, node, keys, 1, "+"), RD_ENOSPACE);
    }
    expect_on_all(c, key, "{old}");
    cluster_del(c, 2, key);
    expect_on_all(c, key, "{}");
    for (unsigned node = 1; node <= 3; node++) {
        set_disk(c, node, DISK_LOW);
    }
    cluster_set(c, 3, key, "new");
    expect_on_all(c, key, "{new}");
}

void scenario_full_disks_one_by_one(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "a");
    set_disk(c, 1, DISK_FULL);
    cluster_set(c, 1, key, "bb");
    for (unsigned node = 1; node <= 3; node++) {
        cluster_append(c, node, key, "+");
    }
    cluster_elapse_ms(c, 3000); /* neither hints nor read repair use up the reserve */
    cluster_expect_everywhere(c, key, "bb+++");
    cluster_expect_stored(c, 1, key, "{a}");

    cluster_set(c, 3, key, "z"); /* no longer than what n1 has, but for its vector */
    expect_on_all(c, key, "{z}");

    set_disk(c, 2, DISK_FULL);
    cluster_expect_outcome(c, cluster_set_later(c, 3, key, "lonely"), RD_ENOSPACE);
    cluster_expect_stored(c, 3, key, "{z}");

    set_disk(c, 2, DISK_OK);
    cluster_del(c, 1, key);
    expect_on_all(c, key, "{}");
    cluster_set(c, 1, key, "c");
    set_disk(c, 1, DISK_OK);
    cluster_elapse_ms(c, 15000);
    expect_on_all(c, key, "{c}");
}

/* n3 is a home of the key and n4 is none. They have got no DISK frames. */
void scenario_full_disk_unknown_to_sender(struct cluster *none) {
    (void)none;
    char key[32];
    struct world_conf conf;
    cluster_conf(&conf, 4);
    struct cluster *c = cluster_make(&conf);
    for (unsigned node = 3; node <= 4; node++) {
        cluster_lose(c, 1, node, WIRE_DISK, 1000);
    }
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    set_disk(c, 1, DISK_FULL);
    cluster_set(c, 4, key, "a");
    cluster_append(c, 3, key, "+");
    cluster_append(c, 4, key, "+");
    cluster_expect(c, 2, key, "a++");

    set_disk(c, 2, DISK_FULL); /* no quorum has space: n1 coordinates again */
    cluster_expect_outcome(c, cluster_append_later(c, 4, key, "+"), RD_ENOSPACE);
    cluster_del(c, 4, key);
    expect_on_all(c, key, "{}");
    cluster_stop(&c);
}

/* The fourth node has no copy of the key, and a disk with nothing to do. */
void scenario_slow_disks_fail_nobody(struct cluster *none) {
    static const unsigned sizes[] = {1, 4};
    (void)none;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const unsigned last = sizes[i];
        char key[32] = "k";
        struct cluster *c = cluster_start(last);
        if (last > 1) {
            cluster_key_at(c, n123, 3, key);
        }
        cluster_set(c, last, key, "a");
        cluster_elapse_ms(c, 100);
        world_disk_conf(cluster_world(c))->commit_min_us = 1200 * MS;
        struct op *writes[] = {cluster_set_later(c, last, key, "b"), NULL, NULL};
        cluster_elapse_ms(c, 10000);
        writes[1] = cluster_append_later(c, last, key, "+");
        cluster_elapse_ms(c, 100);
        writes[2] = cluster_append_later(c, 1, key, "+"); /* waits for the one before it */
        cluster_elapse_ms(c, 15000);
        for (size_t k = 0; k < sizeof writes / sizeof(struct op *); k++) {
            cluster_expect_outcome(c, writes[k], RD_OK);
        }
        cluster_expect(c, last, key, "b++");
        cluster_stop(&c);
    }
}

void scenario_hanging_disks_time_out(struct cluster *c) {
    cluster_set(c, 1, "key", "a");
    world_disk_conf(cluster_world(c))->commit_min_us = 600000 * MS;
    struct op *write = cluster_set_later(c, 1, "key", "b");
    cluster_elapse_ms(c, 2 * world_node_conf(cluster_world(c), 0)->failure_timeout_ms + 1000);
    cluster_expect_true(c, write->answered && write->err == RD_EUNKNOWN, "the write has timed out");
}
