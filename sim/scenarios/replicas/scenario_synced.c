/* Scenarios: WAITAOF, on disks that sync only when they are asked to. */
#include "sim/scenarios/scenario.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/disk.h"

#define NODES 4

static const unsigned n123[] = {1, 2, 3};

/* Four nodes; n4 is no home of `key`, whose value is "old". */
static struct cluster *begin(char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 4, key, "old");
    cluster_elapse_ms(c, 100);
    for (uint32_t i = 0; i < NODES; i++) {
        store_mem_set_fsync(world_disk(cluster_world(c), i)->store, STORE_FSYNC_NO);
    }
    return c;
}

/* How many synced copies n4 counts of `write`. */
static uint64_t synced(struct cluster *c, const struct op *write) {
    const struct op request = {.kind = CLIENT_SYNC,
                               .node = 3,
                               .key = write->key,
                               .waits_us = world_now_us(cluster_world(c)) - write->asked_us};
    struct op *op = cluster_ask(c, &request);
    cluster_expect_outcome(c, op, RD_OK);
    return op->number;
}

static const struct op *set(struct cluster *c, const char *key) {
    const struct op *write = cluster_set(c, 4, key, "new");
    cluster_elapse_ms(c, 10);
    return write;
}

static void power_fails(struct cluster *c, unsigned first, unsigned last) {
    for (unsigned node = first; node <= last; node++) {
        cluster_crash_losing_unsynced(c, node);
    }
}

/* The power fails everywhere after the reply. An earlier write to other homes is there, too. */
static void all_are_synced(void) {
    static const unsigned n423[] = {4, 2, 3};
    char key[32], other[32];
    struct cluster *c = begin(key);
    cluster_key_at(c, n423, 3, other);
    set(c, other);
    cluster_expect_true(c, synced(c, set(c, key)) == 3, "all homes count");
    cluster_set(c, 4, key, "not waited for");
    power_fails(c, 1, NODES);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_stored(c, node, key, "{new}");
        cluster_expect_stored(c, node + 1, other, "{new}");
    }
    cluster_stop(&c);
}

/* The homes have lost the write before they are asked, and agree on the old value. */
static void all_have_restarted(void) {
    char key[32];
    struct cluster *c = begin(key);
    const struct op *write = set(c, key);
    power_fails(c, 1, 3);
    cluster_form(c);
    cluster_expect_stored(c, 1, key, "{old}");
    cluster_expect_true(c, synced(c, write) == 0, "none counts");
    cluster_stop(&c);
}

/* n3 has missed the write; then its SYNC is lost; then it is offline. */
static void one_is_behind(void) {
    char key[32];
    struct cluster *c = begin(key);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    const struct op *write = cluster_set(c, 1, key, "new");
    cluster_expect_true(c, synced(c, write) == 2, "a home without the write does not count");
    write = set(c, key);
    cluster_lose(c, 4, 3, WIRE_SYNC, 1);
    cluster_expect_true(c, synced(c, write) == 2, "nor does one that has not synced");
    power_fails(c, 3, 3);
    cluster_expect_true(c, synced(c, write) == 2, "nor one that is offline");
    cluster_stop(&c);
}

/* n1 knows the members from its disk, and dials them only after its first commit. */
static void wait_at_a_node_that_starts(void) {
    char key[32];
    struct cluster *c = begin(key);
    const struct op *write = set(c, key);
    const struct client_request wait = {.op = CLIENT_SYNC,
                                        .key = write->key->bytes,
                                        .key_len = write->key->len,
                                        .wait.skips_sync = true};
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    struct op *op =
        cluster_ask(c, &(struct op){.kind = CLIENT_SYNC, .key = write->key, .given = &wait});
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_true(c, op->number <= 1, "no other home can be asked");
    cluster_stop(&c);
}

void scenario_power_fails_after_waitaof(struct cluster *c) {
    (void)c;
    all_are_synced();
    all_have_restarted();
    one_is_behind();
    wait_at_a_node_that_starts();
}
