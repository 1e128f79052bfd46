/* Scenarios: what is promised of reads holds also for those that take a turn, and beside full
 * disks. */
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "store/port.h"

static const unsigned n123[] = {1, 2, 3};

/* A write that needs one replica only. */
static void write_to_one(struct cluster *c, unsigned node, const char *key, const char *command) {
    struct op *write = shown_send(c, node, key, "%s", command);
    write->r = write->w = 1;
    (void)shown_word(c, write);
}

/* In a transaction, so that it takes a turn at once. */
static struct op *count_later(struct cluster *c, unsigned node, const char *key) {
    return shown_send(c, node, key, "SCARD $k\n");
}

static void expect_monotonic_count(struct cluster *c, unsigned node, const char *key,
                                   const char *count) {
    struct op *read = count_later(c, node, key);
    read->monotonic = true;
    cluster_expect_reply(c, read, count);
}

/* A set of 8, whose homes are n1 n2 n3. `heals`: by hints and anti-entropy. */
static struct cluster *begin(unsigned nodes, bool heals, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.anti_entropy = conf.node.hinted_handoff = heals;
    conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    shown_run(c, 1, key, "SADD $k a b c d e f g h");
    cluster_elapse_ms(c, 1000);
    return c;
}

static void fail_commits(struct cluster *c, uint64_t count) {
    struct world *world = cluster_world(c);
    for (unsigned node = 0; node < world_nodes(world); node++) {
        store_mem_fail(world_disk(world, node)->store, STORE_MEM_COMMIT, RD_EFULL, count);
    }
}

/* `splits`: both sides of a partition have added to it. */
static void read_on_full_disks(unsigned nodes, bool splits) {
    char key[32];
    struct cluster *c = begin(nodes, true, key);
    if (splits) {
        cluster_isolate(c, 1);
        cluster_elapse_ms(c, 3000);
        write_to_one(c, 1, key, "SADD $k j k l m n o");
        shown_run(c, 2, key, "SADD $k p q r s t u");
        cluster_heal_all(c);
        cluster_elapse_ms(c, 3000);
        (void)cluster_repair(c);
    }
    fail_commits(c, UINT64_MAX);
    for (unsigned node = 1; node <= nodes; node++) {
        (void)cluster_await(c, cluster_set_later(c, node, key, "refused"));
    }
    for (unsigned node = 1; node <= nodes; node++) {
        cluster_expect_reply(c, count_later(c, node, key), splits ? "20" : "8");
        cluster_expect_outcome(c, shown_send(c, node, key, "SADD $k i"), RD_EFULL);
    }
    fail_commits(c, 0);
    cluster_elapse_ms(c, 5000);
    shown_ask(c, 1, key, "SADD $k i\nSCARD $k", splits ? "1 21" : "1 9");
    cluster_stop(&c);
}

void scenario_reads_on_full_disks(struct cluster *c) {
    (void)c;
    read_on_full_disks(3, false);
    read_on_full_disks(4, false);
    read_on_full_disks(3, true);
}

/* The disk of one home is full, and lacks the last write. */
void scenario_monotonic_beside_a_full_disk(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "old");
    cluster_elapse_ms(c, 100);
    store_mem_fail(world_disk(cluster_world(c), 0)->store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    const struct op *write = cluster_await(c, cluster_set_later(c, 2, key, "new"));
    for (unsigned node = 0; node < 3; node++) {
        const struct op request = {
            .kind = CLIENT_READ, .node = node, .key = write->key, .monotonic = true};
        struct op *read = cluster_ask(c, &request);
        cluster_expect_outcome(c, read, RD_OK);
        cluster_expect_true(
            c, read->object.count == 1 && read->object.siblings[0].value->bytes[0] == 'n',
            "it shows the new value");
    }
    store_mem_fail(world_disk(cluster_world(c), 0)->store, STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_elapse_ms(c, 5000);
}

/* A write has reached only n1, which dies after a read has shown it. */
void scenario_monotonic_in_a_turn(struct cluster *c) {
    for (unsigned node = 1; node <= 2; node++) {
        char key[32];
        c = begin(3, false, key);
        cluster_isolate(c, 1);
        cluster_elapse_ms(c, 3000);
        write_to_one(c, 1, key, "SREM $k a");
        cluster_heal_all(c);
        cluster_elapse_ms(c, 3000);
        expect_monotonic_count(c, node, key, "7");
        cluster_crash(c, 1);
        cluster_elapse_ms(c, 3000);
        expect_monotonic_count(c, 3, key, "7");
        cluster_stop(&c);
    }
}

void scenario_failed_transaction_counts_once(struct cluster *c) {
    static const char *const keys[] = {"{t}a", "{t}b", "{t}c"};
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.memory = conf.resident = true; /* then the keys are read side by side */
    conf.node.r = 3;
    c = cluster_make(&conf);
    cluster_form(c);
    cluster_append(c, 1, keys[0], "x");
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_expect_outcome(c, cluster_append_all_later(c, 1, keys, 3, "y"), RD_ENOQUORUM);
    const struct node_stats stats = shown_stats(c);
    cluster_expect_true(c, stats.quorum_failures_write == 1 && stats.quorum_failures_read == 0,
                        "one write has failed");
    cluster_stop(&c);
}

/* The first home dies, or falls silent, while it has the read of another node. */
void scenario_read_outlives_its_home(struct cluster *c) {
    for (unsigned i = 0; i < 4; i++) {
        char key[32];
        const unsigned node = i < 2 ? 2 : 4;
        c = begin(4, true, key);
        cluster_expect_reply(c, count_later(c, node, key), "8");
        for (unsigned other = 2; other <= 4; other++)
            cluster_silence(c, 1, other);
        struct op *read = count_later(c, node, key);
        cluster_elapse_ms(c, 10);
        if (i % 2 == 1) {
            cluster_heal_all(c);
            cluster_crash(c, 1);
        }
        cluster_expect_reply(c, read, "8");
        cluster_stop(&c);
    }
}
