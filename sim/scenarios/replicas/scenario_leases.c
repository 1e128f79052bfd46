/* Scenarios: nodes use copies of the libraries of functions without reading them, while others
 * change those (replication/cluster/broadcast/leases.h). */
#include "base/prng.h"
#include "replication/cluster/broadcast/leases.h"
#include "replication/node/node_testing.h"
#include "replication/values/ring/database.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/parts/mem.h"

#define US_PER_MS 1000
#define LEASE_MS (LEASES_US / US_PER_MS)
#define MOST_NODES 5
#define RANDOM_ROUNDS 300

static uint64_t clock_us(struct cluster *c, unsigned node) {
    return world_instant(cluster_world(c), node - 1).mono_us;
}

/* False too of a node that is off. */
static bool covers(struct cluster *c, unsigned node, uint64_t read_us) {
    struct node *it = world_node(cluster_world(c), node - 1);
    return it != NULL && node_covers_copy(it, world_instant(cluster_world(c), node - 1), read_us);
}

/* Returns the time of a read that the node's leases cover. */
static uint64_t hold_copy(struct cluster *c, unsigned node) {
    (void)covers(c, node, 0);
    cluster_elapse_ms(c, LEASE_MS);
    const uint64_t read_us = clock_us(c, node);
    cluster_expect_true(c, covers(c, node, read_us), "a node that reaches all has its leases");
    return read_us;
}

/* Returns how long it took. */
static uint64_t revoke_ms(struct cluster *c, unsigned node) {
    const uint64_t begun_us = clock_us(c, node);
    cluster_expect_outcome(c, cluster_ask(c, &(struct op){.kind = CLIENT_REVOKE, .node = node - 1}),
                           RD_OK);
    return (clock_us(c, node) - begun_us) / US_PER_MS;
}

void scenario_lease_lasts_until_a_change(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    const uint64_t read_us = hold_copy(c, 3);
    for (unsigned i = 0; i < 1000; i++) {
        cluster_elapse_ms(c, 37);
        cluster_expect_true(c, covers(c, 3, read_us), "the lease is renewed without a gap");
    }
    cluster_expect_true(c, revoke_ms(c, 1) < LEASE_MS / 10, "a change waits for a round trip");
    cluster_elapse_ms(c, LEASE_MS);
    cluster_expect_true(c, !covers(c, 3, read_us), "the copy is out of date for good");
    cluster_elapse_ms(c, (LEASES_IDLE_US / US_PER_MS) + LEASE_MS);
    cluster_expect_true(c, !covers(c, 3, clock_us(c, 3)), "an idle node has stopped renewing");
}

/* As after a restore, or if the node that wrote them has died. Two nodes are no home replicas. */
void scenario_lease_ends_with_a_stored_change(struct cluster *c) {
    uint8_t key[DATABASE_HEAD_BYTES + 1];
    const size_t len = database_write_key(DATABASE_SCRIPTS, resp_slice_text("f"), key);
    struct op write = {.kind = CLIENT_WRITE, .key = mem_blob(key, len), .value = mem_blob("1", 1)};
    uint64_t read_us[MOST_NODES + 1];
    cluster_set(c, 1, "k", "v");
    for (unsigned node = 1; node <= MOST_NODES; node++) {
        read_us[node] = hold_copy(c, node);
    }
    cluster_expect_outcome(c, cluster_ask(c, &write), RD_OK);
    cluster_elapse_ms(c, LEASE_MS / 10);
    for (unsigned node = 1; node <= MOST_NODES; node++) {
        cluster_expect_true(c, !covers(c, node, read_us[node]), "each node soon knows of it");
    }
    blob_unref(write.key);
    blob_unref(write.value);
}

void scenario_lease_of_a_silent_node(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    uint64_t read_us = hold_copy(c, 3);
    cluster_silence(c, 1, 3); /* n1 goes on granting, and n3 hears none of it */
    cluster_expect_true(c, revoke_ms(c, 1) < LEASE_MS + (LEASE_MS / 4), "the wait is bounded");
    cluster_expect_true(c, !covers(c, 3, read_us), "the change has outlasted the lease");
    cluster_heal_all(c);
    cluster_form(c);
    read_us = hold_copy(c, 3);
    cluster_silence(c, 1, 3);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    (void)revoke_ms(c, 1);
    cluster_expect_true(c, !covers(c, 3, read_us), "also one that an earlier process has granted");
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 2ULL * LEASE_MS);
    cluster_expect_true(c, revoke_ms(c, 2) < LEASE_MS / 10, "nothing waits for a node long dead");
}

/* n3 uses its copy, and has no link to n4, which joins and changes the functions at once. */
void scenario_lease_beside_a_newcomer(struct cluster *none) {
    (void)none;
    for (unsigned after_ms = 0; after_ms <= 2 * LEASE_MS; after_ms += LEASE_MS / 4) {
        struct cluster *c = places_begin(4, 3);
        cluster_set(c, 1, "k", "v");
        (void)hold_copy(c, 3);
        cluster_cut(c, 3, 4);
        cluster_restart(c, 4);
        for (unsigned ms = 0; places_status(c, 1, 4) == MEMBER_REMOVED; ms++) {
            cluster_expect_true(c, ms < 30 * LEASE_MS, "n4 joins");
            cluster_elapse_ms(c, 1);
        }
        cluster_elapse_ms(c, after_ms);
        const uint64_t read_us = clock_us(c, 3);
        (void)revoke_ms(c, 4);
        cluster_expect_true(c, !covers(c, 3, read_us), "no older copy is in use");
        cluster_stop(&c);
    }
}

static void random_fault(struct cluster *c, struct prng *prng) {
    const unsigned a = 1 + (unsigned)prng_below(prng, MOST_NODES);
    const unsigned b = 1 + ((a + (unsigned)prng_below(prng, MOST_NODES - 1)) % MOST_NODES);
    switch (prng_below(prng, 5)) {
    case 0:
        cluster_silence(c, a, b);
        break;
    case 1:
        cluster_hold(c, a, b);
        break;
    case 2:
        cluster_cut(c, a, b);
        break;
    case 3:
        cluster_crash(c, a);
        cluster_restart(c, a);
        break;
    default:
        cluster_heal_all(c);
        break;
    }
}

void scenario_leases_at_random(struct cluster *c) {
    struct prng prng;
    unsigned covered = 0;
    prng_seed(&prng, 1);
    cluster_set(c, 1, "k", "v");
    for (unsigned round = 0; round < RANDOM_ROUNDS; round++) {
        uint64_t read_us[MOST_NODES + 1];
        cluster_heal_all(c);
        cluster_elapse_ms(c, prng_below(&prng, 2ULL * LEASE_MS));
        for (unsigned node = 1; node <= MOST_NODES; node++) {
            read_us[node] = clock_us(c, node);
            covered += covers(c, node, read_us[node]);
        }
        for (uint64_t faults = prng_below(&prng, 4); faults > 0; faults--) {
            random_fault(c, &prng);
            cluster_elapse_ms(c, prng_below(&prng, LEASE_MS / 4));
        }
        (void)revoke_ms(c, 1 + (unsigned)prng_below(&prng, MOST_NODES));
        for (unsigned node = 1; node <= MOST_NODES; node++) {
            cluster_expect_true(c, !covers(c, node, read_us[node]), "no older copy is in use");
        }
    }
    cluster_heal_all(c);
    cluster_expect_true(c, covered > RANDOM_ROUNDS, "many copies were in use before");
}
