/* Scenarios: FLUSHALL while a hint is on its way to the home replica, or a counter is busy. */
#include <assert.h>
#include <string.h>

#include "replication/values/counting.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

#define KEY "k"

struct flushing {
    struct cluster *c;
    unsigned home, fallback;
};

/* The only home replica of KEY is back. The delivery of the hint is kept until cluster_release. */
static struct flushing begin(void) {
    struct world_conf conf;
    cluster_conf(&conf, 2);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 1;
    conf.node.request_timeout_ms = 4000;
    struct flushing f = {.c = places_begin_with(&conf, 2)};
    cluster_set(f.c, 1, "first", "v");
    (void)cluster_homes(f.c, KEY, &f.home, 1);
    f.fallback = 3 - f.home;
    cluster_isolate(f.c, f.home);
    cluster_elapse_ms(f.c, 1000);
    cluster_set(f.c, f.fallback, KEY, "v");
    cluster_keep(f.c, f.fallback, f.home, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(f.c);
    cluster_elapse_ms(f.c, 3000);
    return f;
}

static struct op *flush(const struct flushing *f) {
    const struct op request = {.kind = CLIENT_FLUSH, .node = f->home - 1, .count = 1000};
    return cluster_ask(f->c, &request);
}

static void expect_flushed(struct flushing *f, struct op *op) {
    cluster_expect_outcome(f->c, op, RD_OK);
    (void)cluster_release(f->c);
    cluster_elapse_ms(f->c, 3000);
    cluster_expect_everywhere(f->c, KEY, "");
    cluster_stop(&f->c);
}

void scenario_flush_beside_a_silent_fallback(struct cluster *c) {
    assert(c == NULL);
    struct flushing f = begin();
    cluster_lose(f.c, f.home, f.fallback, WIRE_SCAN, 1);
    expect_flushed(&f, flush(&f));
}

/* The fallback replica gets the question when it has delivered the hint, and erased it. */
void scenario_hint_slips_past_a_flush(struct cluster *c) {
    assert(c == NULL);
    struct flushing f = begin();
    (void)cluster_release(f.c);
    cluster_keep(f.c, f.home, f.fallback, WIRE_SCAN, 1);
    struct op *op = flush(&f);
    cluster_elapse_ms(f.c, 700);
    (void)cluster_release(f.c);
    expect_flushed(&f, op);
}

/* Each answer takes longer than the coordinator waits before it asks again. */
void scenario_flush_beside_a_slow_fallback(struct cluster *c) {
    assert(c == NULL);
    struct flushing f = begin();
    cluster_keep(f.c, f.fallback, f.home, WIRE_SCAN_ANSWER, 1);
    struct op *op = flush(&f);
    cluster_elapse_ms(f.c, 100);
    cluster_lose(f.c, f.home, f.fallback, WIRE_SCAN, UINT32_MAX);
    cluster_elapse_ms(f.c, 1400);
    (void)cluster_release(f.c);
    cluster_elapse_ms(f.c, 100);
    cluster_expect_true(f.c, op->answered, "the first answer is used");
    expect_flushed(&f, op);
}

void scenario_flush_beside_a_failing_fallback(struct cluster *c) {
    assert(c == NULL);
    struct flushing f = begin();
    struct store *store = world_disk(cluster_world(f.c), f.fallback - 1)->store;
    store_mem_fail(store, STORE_MEM_SCAN, RD_EIO, UINT64_MAX);
    struct op *op = flush(&f);
    cluster_elapse_ms(f.c, 5000);
    cluster_expect_true(f.c, strstr(op->text, "cannot list its hints") != NULL,
                        "it says why it fails");
    store_mem_fail(store, STORE_MEM_SCAN, RD_EIO, 1);
    expect_flushed(&f, flush(&f));
}

/* The tombstone is late. Meanwhile the owner makes one number of what the flush has read and of
 * later increments: it folds those of a field, and gathers those of a string's many actors. */
static void flush_busy_counter(uint32_t replicas, bool is_field) {
    const char *increment = is_field ? "HINCRBY " KEY " n" : "INCRBY " KEY;
    struct world_conf conf;
    unsigned homes[3];
    cluster_conf(&conf, replicas + 1);
    conf.node.n = replicas;
    conf.node.r = conf.node.w = replicas / 2 + 1;
    conf.node.partitions = 1;
    struct cluster *c = places_begin_with(&conf, conf.nodes);
    cluster_set(c, 1, "first", "v");
    unsigned other = conf.nodes * (conf.nodes + 1) / 2; /* the one that is no home replica */
    for (size_t i = cluster_homes(c, KEY, homes, replicas); i-- > 0;) {
        other -= homes[i];
    }
    cluster_expect_reply(c, cluster_command(c, homes[0], "%s 1000", increment), "1000");
    cluster_elapse_ms(c, 20);
    cluster_keep(c, other, CLUSTER_ANY, WIRE_WRITE, UINT32_MAX);
    struct op *op =
        cluster_ask(c, &(struct op){.kind = CLIENT_FLUSH, .node = other - 1, .count = 1000});
    for (unsigned i = 0; i < COUNTING_PARTS + 3; i++) {
        cluster_elapse_ms(c, 20);
        if (!is_field) {
            node_renew_actor(world_node(cluster_world(c), homes[0] - 1));
        }
        cluster_expect_outcome(c, cluster_command(c, homes[0], "%s 1", increment), RD_OK);
    }
    cluster_expect_true(c, cluster_release(c) > 0, "the flush has read the counter");
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_reply(c, cluster_command(c, other, "%s 1", increment), "1");
    cluster_stop(&c);
}

void scenario_flush_beside_a_busy_counter(struct cluster *c) {
    assert(c == NULL);
    for (uint32_t replicas = 1; replicas <= 3; replicas += 2) {
        flush_busy_counter(replicas, true);
        flush_busy_counter(replicas, false);
    }
}
