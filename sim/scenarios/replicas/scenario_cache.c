/* Scenarios: nodes with maxmemory (replication/eviction). */
#include <stdio.h>
#include <string.h>

#include "replication/node/node_limits.h"
#include "replication/node/node_testing.h"
#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"

#define VALUE_BYTES 500
#define LIMIT 20000 /* some 36 keys */
#define MANY 120    /* keys: more than three times that */

static const unsigned n123[] = {1, 2, 3};

static const char *value_of(char letter, char value[VALUE_BYTES + 1]) {
    memset(value, letter, VALUE_BYTES);
    value[VALUE_BYTES] = '\0';
    return value;
}

static struct node *node_of(struct cluster *c, unsigned node) {
    return world_node(cluster_world(c), node - 1);
}

static uint64_t used_bytes(struct cluster *c, unsigned node) {
    return node_live(node_of(c, node))->limit->usage.others.bytes;
}

static void set_limits(struct cluster *c, unsigned last, uint64_t bytes,
                       enum eviction_policy policy) {
    for (unsigned node = 1; node <= last; node++) {
        node_set_limit(node_of(c, node), bytes, policy);
    }
    cluster_elapse_ms(c, 1200);
}

/* As the server does for each command that reads. */
static void note_read(struct cluster *c, unsigned node, const char *key) {
    cluster_expect_true(c, node_live(node_of(c, node))->limit->cluster_state != 0,
                        "the node knows of the limits");
    node_note_read(node_of(c, node), world_instant(cluster_world(c), node - 1),
                   resp_slice_text(key));
}

/* Writes MANY keys through n1. Meanwhile `reader`, unless it is 0, reads `hot`. */
static void churn(struct cluster *c, const char *prefix, unsigned reader, const char *hot) {
    char key[32];
    char value[VALUE_BYTES + 1];
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(key, sizeof key, "%s%u", prefix, i);
        cluster_set(c, 1, key, value_of('v', value));
        if (reader != 0) {
            note_read(c, reader, hot);
        }
        cluster_elapse_ms(c, 20);
    }
}

static void expect_nearly_full(struct cluster *c, unsigned node) {
    cluster_expect_true(c, used_bytes(c, node) <= LIMIT, "the node keeps to its limit");
    cluster_expect_true(c, used_bytes(c, node) >= LIMIT * 3 / 4, "and has not evicted much more");
}

/* n4 is no home replica of the key, and has no limit itself. */
static void key_is_read_elsewhere(struct cluster *c) {
    char hot[32];
    cluster_key_at(c, n123, 3, hot);
    cluster_set(c, 1, hot, "hot");
    cluster_set(c, 1, "cold", "cold");
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    churn(c, "a", 4, hot);
    cluster_expect_everywhere(c, hot, "hot");
    cluster_expect_everywhere(c, "cold", "");
    churn(c, "b", 0, NULL);
    cluster_expect_everywhere(c, hot, "");
}

/* n3 has the older value of a key whose newer one is evicted while it is down. No hints tell it. */
static void replica_misses_evictions(struct cluster *none) {
    struct world_conf conf;
    (void)none;
    cluster_conf(&conf, 3);
    struct cluster *c = cluster_make(&conf);
    for (unsigned node = 1; node <= 3; node++) {
        world_node_conf(cluster_world(c), node - 1)->hinted_handoff = false;
    }
    cluster_form(c);
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    churn(c, "a", 0, NULL);
    cluster_set(c, 1, "key", "old");
    cluster_elapse_ms(c, 100);
    cluster_crash(c, 3);
    cluster_set(c, 1, "key", "new");
    churn(c, "b", 0, NULL);
    cluster_elapse_ms(c, 30000);
    cluster_expect_stored(c, 1, "key", "{}");
    cluster_expect_stored(c, 3, "key", "{old}");

    cluster_restart(c, 3);
    node_set_limit(node_of(c, 3), LIMIT, POLICY_ALLKEYS_LRU);
    cluster_await_up(c, 3);
    cluster_repair(c);
    cluster_elapse_ms(c, 30000);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_stored(c, node, "key", "nothing");
        expect_nearly_full(c, node);
    }
    cluster_stop(&c);
}

#define SESSIONS 8

/* The sessions are the keys that were written first. */
static void fill_with_sessions(struct cluster *c) {
    char key[32];
    char value[VALUE_BYTES + 1];
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    for (unsigned i = 0; i < 34; i++) {
        snprintf(key, sizeof key, "key%u", i);
        cluster_set(c, 1, key, value_of('s', value));
        cluster_elapse_ms(c, 20);
    }
    cluster_elapse_ms(c, 10000);
}

static void read_sessions(struct cluster *c, unsigned node) {
    char key[32];
    for (unsigned i = 0; i < SESSIONS; i++) {
        snprintf(key, sizeof key, "key%u", i);
        note_read(c, node, key);
    }
    cluster_elapse_ms(c, 100);
}

/* Some keys have to go for them. */
static void add_keys(struct cluster *c) {
    char key[32];
    char value[VALUE_BYTES + 1];
    for (unsigned i = 0; i < 10; i++) {
        snprintf(key, sizeof key, "new%u", i);
        cluster_set(c, 3, key, value_of('n', value));
        cluster_elapse_ms(c, 200);
    }
}

static void expect_sessions(struct cluster *c) {
    char key[32];
    char value[VALUE_BYTES + 1];
    for (unsigned i = 0; i < SESSIONS; i++) {
        snprintf(key, sizeof key, "key%u", i);
        cluster_expect_everywhere(c, key, value_of('s', value));
    }
    for (unsigned node = 1; node <= 3; node++) {
        expect_nearly_full(c, node);
    }
}

static void restart_with_limit(struct cluster *c, unsigned node) {
    cluster_restart(c, node);
    node_set_limit(node_of(c, node), LIMIT, POLICY_ALLKEYS_LRU);
}

static void restarts_keep_keys_in_use(struct cluster *c) {
    fill_with_sessions(c);
    read_sessions(c, 1);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_crash(c, node);
        restart_with_limit(c, node);
        cluster_await_up(c, node);
        cluster_elapse_ms(c, 3000);
    }
    add_keys(c);
    expect_sessions(c);
}

static void cut_off_cache_keeps_keys_in_use(struct cluster *c) {
    fill_with_sessions(c);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 15000);
    read_sessions(c, 1);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    add_keys(c);
    expect_sessions(c);
}

static void restarted_cluster_watches_reads(struct cluster *c) {
    fill_with_sessions(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_crash(c, node);
    }
    for (unsigned node = 1; node <= 3; node++) {
        restart_with_limit(c, node);
    }
    cluster_elapse_ms(c, 5000);
    add_keys(c);
    read_sessions(c, 1);
    cluster_elapse_ms(c, 30000);
    expect_sessions(c);
}

/* n3 has not heard that the key has lost its TTL, and chooses it. */
static void eviction_by_a_stale_replica(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_command(c, 1, "SET %s v EX 1000", key);
    cluster_elapse_ms(c, 100);
    cluster_lose(c, 1, 3, WIRE_WRITE, UINT32_MAX);
    cluster_set(c, 1, key, "lasting");
    node_set_limit(node_of(c, 3), 1, POLICY_VOLATILE_LRU);
    cluster_elapse_ms(c, 1500);
    cluster_release(c);
    cluster_expect_everywhere(c, key, "lasting");
}

static void evicted_keys_count_once(struct cluster *c) {
    uint64_t evicted = 0;
    struct node_stats stats;
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRM); /* a small cache: all choose the same keys */
    churn(c, "a", 0, NULL);
    cluster_elapse_ms(c, 30000);
    world_stats(cluster_world(c), &stats);
    for (unsigned node = 1; node <= 3; node++) {
        evicted += world_notices(cluster_world(c), node - 1).evicted;
        expect_nearly_full(c, node);
    }
    const uint64_t left = node_live(node_of(c, 1))->limit->usage.table.count;
    cluster_expect_true(c, evicted + left == MANY, "each key is there, or was announced once");
    cluster_expect_true(c, stats.tombstones_reaped == evicted, "and has left no row behind");
}

static void eviction_without_owners(struct cluster *none) {
    struct world_conf conf;
    (void)none;
    cluster_conf(&conf, 3);
    conf.node.has_no_owners = true;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    set_limits(c, 2, LIMIT, POLICY_ALLKEYS_LRU);
    churn(c, "a", 0, NULL);
    cluster_expect_everywhere(c, "a0", "");
    expect_nearly_full(c, 1);
    expect_nearly_full(c, 2);
    cluster_stop(&c);
}

/* Only n3 has a limit. It is not the key's owner, and n4 is no replica. */
static void full_replica_refuses_everywhere(struct cluster *c) {
    char key[32];
    char value[VALUE_BYTES + 1];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, value_of('v', value));
    node_set_limit(node_of(c, 3), VALUE_BYTES, POLICY_NOEVICTION);
    cluster_elapse_ms(c, 200);
    for (unsigned node = 1; node <= 4; node++) {
        cluster_expect_outcome(c, cluster_set_later(c, node, key, "new"), RD_EMAXMEMORY);
        cluster_expect_outcome(c, cluster_append_later(c, node, key, "+"), RD_EMAXMEMORY);
    }
    cluster_expect_everywhere(c, key, value);
    cluster_del(c, 4, key);
    cluster_elapse_ms(c, 200);
    cluster_set(c, 4, key, value);
    cluster_elapse_ms(c, 200);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 5000);
    cluster_set(c, 1, key, "a node that is down refuses nothing");
}

/* The lock is the key that was used longest ago, and is there before its database is strict. */
static void strict_keys_stay(struct cluster *c) {
    const struct op strict = {.database = 1};
    char value[VALUE_BYTES + 1];
    enum rd_err err = RD_OK;
    cluster_expect_reply(c, cluster_send_later(c, 1, &strict, "SET lock a PX 600000"), "OK");
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    cluster_expect_outcome(c, cluster_make_strict_later(c, 1, 1), RD_OK);
    churn(c, "a", 0, NULL);
    cluster_expect_everywhere(c, "a0", "");
    for (unsigned i = 0; i < MANY && err == RD_OK; i++) {
        struct op *set = cluster_send_later(c, 1, &strict, "SET s%u %s", i, value_of('s', value));
        err = cluster_await(c, set)->err;
        cluster_elapse_ms(c, 20);
    }
    cluster_expect_true(c, err == RD_EMAXMEMORY, "with only strict keys left, writes are refused");
    cluster_expect_reply(c, cluster_send_later(c, 3, &strict, "EXISTS s0"), "1");
    for (unsigned node = 1; node <= 3; node++) {
        const struct key_usage *usage = &node_live(node_of(c, node))->limit->usage;
        cluster_expect_true(c, usage->others.listed[KEYS_SPARED] == 1, "the lock is still stored");
    }
}

/* ---- limits of databases --------------------------------------------------------------------- */

static const struct op in_1 = {.database = 1}, in_2 = {.database = 2};

static void limit_database_1(struct cluster *c, unsigned node, uint64_t bytes,
                             enum eviction_policy policy) {
    const struct database_limits limits = {bytes != 0, {{bytes, policy, 1}}};
    node_limit_databases(node_of(c, node), &limits);
}

static uint64_t size_of(struct cluster *c, unsigned node, uint32_t database) {
    uint64_t bytes = 0;
    (void)node_measure_sizes(node_of(c, node), world_instant(cluster_world(c), node - 1).mono_us);
    cluster_elapse_ms(c, 300);
    cluster_expect_true(c, node_database_size(node_of(c, node), database, &bytes),
                        "the size is known");
    return bytes;
}

/* Returns the error of the first write that has failed. */
static enum rd_err fill(struct cluster *c, const struct op *in, unsigned count) {
    char value[VALUE_BYTES + 1];
    enum rd_err err = RD_OK;
    for (unsigned i = 0; i < count && err == RD_OK; i++) {
        struct op *set = cluster_send_later(c, 1, in, "SET k%u %s", i, value_of('v', value));
        err = cluster_await(c, set)->err;
        cluster_elapse_ms(c, 20);
    }
    return err;
}

static void expect_keys(struct cluster *c, const struct op *in, unsigned count) {
    for (unsigned i = 0; i < count; i++) {
        cluster_expect_reply(c, cluster_send_later(c, 2, in, "EXISTS k%u", i), "1");
    }
}

/* The keys that must stay are always the ones that were used longest ago. */
static void each_limit_evicts_its_own_keys(struct cluster *c) {
    cluster_expect_true(c, fill(c, &in_2, 20) == RD_OK, "database 2 takes keys");
    const uint64_t measured = size_of(c, 3, 2);
    for (unsigned node = 1; node <= 3; node++) {
        limit_database_1(c, node, LIMIT, POLICY_ALLKEYS_LRU);
    }
    cluster_expect_true(c, fill(c, &in_1, MANY) == RD_OK, "the cache takes keys");
    cluster_expect_true(c,
                        node_live(node_of(c, 3))->limit->usage.table.count <= LIMIT / VALUE_BYTES,
                        "keys without a limit have no records");
    set_limits(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    cluster_expect_true(c, measured > 0 && used_bytes(c, 3) == measured,
                        "maxmemory counts what was measured before, and nothing of the cache");
    cluster_crash(c, 3);
    cluster_restart(c, 3);
    limit_database_1(c, 3, LIMIT, POLICY_ALLKEYS_LRU);
    cluster_await_up(c, 3);
    cluster_expect_true(c, fill(c, &in_1, MANY) == RD_OK, "the cache takes keys again");
    cluster_elapse_ms(c, 1000);
    expect_keys(c, &in_2, 20);

    const uint64_t cached = size_of(c, 3, 1);
    cluster_expect_true(c, cached <= LIMIT && cached >= LIMIT * 3 / 4, "the cache is nearly full");
    churn(c, "a", 0, NULL);
    cluster_expect_reply(c, cluster_send_later(c, 2, &in_2, "EXISTS k0"), "0");
    cluster_expect_true(c, size_of(c, 3, 1) == cached, "maxmemory evicts nothing of the cache");
}

static void expect_set(struct cluster *c, const struct op *in, enum rd_err err) {
    cluster_elapse_ms(c, 200);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_outcome(c, cluster_send_later(c, node, in, "SET new 1"), err);
    }
}

/* Each node in turn is the only one with limits, so some are not the owner. */
static void each_limit_refuses_its_own_writes(struct cluster *c) {
    cluster_expect_true(c, fill(c, &in_1, 2) == RD_OK && fill(c, &in_2, 2) == RD_OK,
                        "both take keys");
    for (unsigned full = 1; full <= 3; full++) {
        limit_database_1(c, full, VALUE_BYTES, POLICY_NOEVICTION);
        expect_set(c, &in_1, RD_EMAXMEMORY);
        expect_set(c, &in_2, RD_OK);
        limit_database_1(c, full, 0, POLICY_NOEVICTION);
        expect_set(c, &in_1, RD_OK);
    }
    for (unsigned node = 1; node <= 3; node++) {
        limit_database_1(c, node, LIMIT, POLICY_NOEVICTION);
    }
    node_set_limit(node_of(c, 3), VALUE_BYTES, POLICY_NOEVICTION);
    expect_set(c, &in_2, RD_EMAXMEMORY);
    expect_set(c, &in_1, RD_OK);
}

static const struct scenario scenarios[] = {
    {"key_is_read_elsewhere", "a key that is read only at another node is not evicted", 4,
     key_is_read_elsewhere},
    {"replica_misses_evictions", "a replica that was down brings no evicted value back", 0,
     replica_misses_evictions},
    {"restarts_keep_keys_in_use", "nodes that restart in turn learn the reads from each other", 3,
     restarts_keep_keys_in_use},
    {"cut_off_cache_keeps_keys_in_use", "a node learns the reads that it has missed", 3,
     cut_off_cache_keeps_keys_in_use},
    {"restarted_cluster_watches_reads", "where nobody knows the reads, evictions wait for some", 3,
     restarted_cluster_watches_reads},
    {"eviction_by_a_stale_replica", "a key that has lost its TTL is not evicted as volatile", 3,
     eviction_by_a_stale_replica},
    {"evicted_keys_count_once", "replicas that choose the same keys announce each once", 3,
     evicted_keys_count_once},
    {"eviction_without_owners", "a cache keeps its size while commands run unfenced", 0,
     eviction_without_owners},
    {"strict_keys_stay", "nothing is evicted from a strict database", 3, strict_keys_stay},
    {"full_replica_refuses_everywhere", "no node adds to a replica that is above its limit", 4,
     full_replica_refuses_everywhere},
    {"each_limit_evicts_its_own_keys", "a cache and other databases cost each other no key", 3,
     each_limit_evicts_its_own_keys},
    {"each_limit_refuses_its_own_writes", "a full database is the only one that refuses", 3,
     each_limit_refuses_its_own_writes},
};

const struct scenario *scenario_list_cache(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
