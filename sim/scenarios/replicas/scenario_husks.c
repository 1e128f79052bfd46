/* Scenarios: values that have expired take no room for long, whoever is away, and no clock that is wrong takes a value that others still show. The homes of the
 * story's key are n1 n2 n3. */
#include "sim/scenarios/scenario.h"

#include <assert.h>
#include <string.h>

#include "replication/node/node.h"
#include "sim/world/parts/mem.h"

#define SECOND_MS UINT64_C(1000)
#define MINUTE_MS (60 * SECOND_MS)
#define HOUR_MS (60 * MINUTE_MS)

static const unsigned n123[] = {1, 2, 3};

static struct cluster *begin(unsigned nodes, char key[32]) {
    struct cluster *c = cluster_start(nodes);
    cluster_key_at(c, n123, 3, key);
    cluster_elapse_ms(c, 10 * SECOND_MS); /* tombstones are counted first */
    return c;
}

static uint64_t wall_ms(struct cluster *c, unsigned node) {
    return world_instant(cluster_world(c), node - 1).wall_us / 1000;
}

/* Writes "x" at n3; it expires in `ttl_ms` by the clock of that one. */
static void set_expiring(struct cluster *c, const char *key, uint64_t ttl_ms) {
    struct op request = {.kind = CLIENT_WRITE,
                         .node = 2,
                         .key = mem_blob(key, strlen(key)),
                         .value = mem_blob("x", 1),
                         .expires_ms = wall_ms(c, 3) + ttl_ms};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    blob_unref(request.key);
    blob_unref(request.value);
    cluster_elapse_ms(c, 100);
}

static uint64_t live_keys(struct cluster *c, unsigned node) {
    return store_live_count(world_disk(cluster_world(c), node - 1)->store, 0, SLOT_COUNT - 1);
}

static uint64_t repaired(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats.antientropy_keys_repaired;
}

/* n4 is away, so nothing can be forgotten; the clock of n1 is a minute ahead, that of n2 a minute
 * behind, and both go by those in the middle. n3 misses it all, and comes back with the value. */
void scenario_expired_values_give_room(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(4, key);
    cluster_skew_ms(c, 1, MINUTE_MS);
    cluster_skew_ms(c, 2, -(int64_t)MINUTE_MS);
    cluster_isolate(c, 4);
    set_expiring(c, key, 10 * SECOND_MS);
    cluster_elapse_ms(c, 60 * SECOND_MS);
    cluster_expect_stored(c, 1, key, "{x}"); /* a minute by most clocks */
    cluster_expect_true(c, live_keys(c, 1) == 1, "until then it counts");
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 15 * SECOND_MS);
    cluster_expect_stored(c, 1, key, "{(husk)}");
    cluster_expect_true(c, live_keys(c, 1) == 0, "and then no more");
    cluster_expect_stored(c, 2, key, "{(husk)}");
    cluster_heal_all(c);
    cluster_expect_true(c, cluster_repair(c) == 0, "a husk is no difference");
    cluster_elapse_ms(c, 5 * SECOND_MS);
    cluster_expect_stored(c, 3, key, "{(husk)}");
    cluster_expect_true(c, repaired(c) == 0, "nobody has told it to");
    cluster_expect_everywhere(c, key, "");
    cluster_append(c, 2, key, "new");
    cluster_expect_everywhere(c, key, "new");
    cluster_stop(&c);
}

/* n1 starts with a clock that is two hours ahead, at first with nobody in reach, until somebody sets it right. */
void scenario_wrong_clock_costs_no_value(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    set_expiring(c, key, HOUR_MS);
    cluster_crash(c, 1);
    cluster_skew_ms(c, 1, 2 * HOUR_MS);
    cluster_restart(c, 1);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 5 * MINUTE_MS);
    cluster_expect_stored(c, 1, key, "{x}"); /* alone it cannot know */
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_elapse_ms(c, 5 * MINUTE_MS);
    cluster_expect_stored(c, 1, key, "{x}");
    cluster_skew_ms(c, 1, 0);
    cluster_expect_everywhere(c, key, "x");
    cluster_stop(&c);
}

/* n2 has been started again with a clock that is far behind, and has heard nobody since: it still shows, and keeps, what is a husk elsewhere. n1 has been away, and gets the value when it
 * has long expired. Where the two forms meet nobody takes a husk for an empty value. */
void scenario_husk_meets_value(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(4, key);
    cluster_isolate(c, 1);
    set_expiring(c, key, 10 * SECOND_MS);
    cluster_crash(c, 2);
    cluster_skew_ms(c, 2, -(int64_t)(10 * MINUTE_MS));
    cluster_restart(c, 2);
    cluster_isolate(c, 2);
    cluster_elapse_ms(c, 2 * MINUTE_MS);
    cluster_expect_stored(c, 3, key, "{(husk)}");
    cluster_expect_stored(c, 2, key, "{x}");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_await_up(c, 2);
    cluster_repair(c);
    cluster_expect_stored(c, 2, key, "{x}"); /* it has not heard the others for long enough */
    cluster_expect_everywhere(c, key, "");
    cluster_expect_true(c, cluster_repair(c) == 0, "a husk is no difference");
    struct op *op = cluster_append(c, 2, key, "y");
    cluster_expect_true(c, op->err == RD_OK, "the key can be changed");
    cluster_expect_everywhere(c, key, "y"); /* from nothing: it has expired */
    cluster_elapse_ms(c, MINUTE_MS + 5 * SECOND_MS);
    cluster_expect_stored(c, 1, key, "{y}");
    cluster_expect_true(c, cluster_repair(c) == 0, "and all have the same");
    cluster_stop(&c);
}

static void expect_counts(struct cluster *c, uint64_t count, const char *what) {
    for (unsigned node = 1; node <= 3; node++) {
        struct op *op = cluster_ask(c, &(struct op){.kind = CLIENT_COUNT, .node = node - 1});
        const struct expired_keys *expired =
            node_live(world_node(cluster_world(c), node - 1))->expired;
        cluster_expect_true(c, cluster_await(c, op)->number == count, what);
        cluster_expect_true(c, live_keys(c, node) - expired_keys_count(expired) == count, what);
    }
}

/* 300 keys are more than a page. n3 gets them when they have expired, and n2 restarts. */
static void count_around_an_expiry(bool is_in_memory) {
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.memory = conf.resident = is_in_memory;
    conf.node.partitioner = PARTITIONER_DATABASE;
    conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "stays", "x");
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3 * SECOND_MS);
    for (unsigned i = 0; i < 300; i++) {
        cluster_command(
            c, 1, i % 2 == 0 ? "APPEND k%u x\nEXPIRE k%u 5" : "SADD k%u x\nEXPIRE k%u 5", i, i);
    }
    cluster_command(c, 1, "SADD later x\nEXPIRE later 30");
    cluster_elapse_ms(c, 6 * SECOND_MS);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    (void)cluster_repair(c);
    cluster_expect_true(c, live_keys(c, 3) == 302, "the stores still have the values");
    expect_counts(c, 2, "expired keys do not count");
    cluster_command(c, 2, "APPEND k0 y\nSADD k1 y\nDEL k2");
    cluster_crash(c, 2);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 3 * SECOND_MS);
    expect_counts(c, 4, "those that are written anew do, also after a restart");
    cluster_elapse_ms(c, 30 * SECOND_MS);
    expect_counts(c, 3, "a later expiry is noticed");
    cluster_elapse_ms(c, 3 * MINUTE_MS);
    cluster_expect_true(c, live_keys(c, 2) == 3, "the values are husks");
    expect_counts(c, 3, "a husk is not subtracted");
    cluster_stop(&c);
}

void scenario_expired_keys_do_not_count(struct cluster *c) {
    assert(c == NULL);
    count_around_an_expiry(false);
    count_around_an_expiry(true);
}
