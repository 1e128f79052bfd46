/* Scenarios: a slot of many keys. Anti-entropy goes below the store's leaves there, and scans do
 * not list its tombstones. */
#include <assert.h>
#include <stdio.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"

static const char *name_of(unsigned number, char key[32]) {
    snprintf(key, 32, "{s}%u", number);
    return key;
}

static struct node_stats totals(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats;
}

/* Two nodes with `rows` keys in one slot. */
static struct cluster *make_slot(struct world_conf *conf, unsigned rows) {
    struct op *last[64] = {0};
    char key[32];
    conf->node.trace = false;
    conf->node.hinted_handoff = false;
    conf->node.n = 2;
    conf->check_every = 0;
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    for (unsigned i = 0; i < rows; i++) {
        if (last[i % 64] != NULL) {
            cluster_await(c, last[i % 64]);
        }
        last[i % 64] = cluster_set_later(c, 1, name_of(i, key), "v");
    }
    cluster_elapse_ms(c, 1000);
    return c;
}

/* `node` loses `count` keys, evenly spread. Returns the bytes that an exchange which n1 drives
 * takes to bring them back. */
static uint64_t cost(struct cluster *c, unsigned rows, unsigned node, unsigned count) {
    char key[32];
    for (unsigned i = 0; i < count; i++) {
        cluster_erase(c, node, name_of((unsigned)((uint64_t)i * rows / count), key));
    }
    const struct node_stats before = totals(c);
    struct node *driver = world_node(cluster_world(c), 0);
    node_repair(driver, UINT32_MAX);
    for (unsigned seconds = 0; seconds < 600 && !node_background_idle(driver); seconds++) {
        cluster_elapse_ms(c, 1000);
    }
    const struct node_stats after = totals(c);
    cluster_expect_true(c,
                        after.antientropy_keys_repaired - before.antientropy_keys_repaired == count,
                        "all that was lost is there again");
    return after.antientropy_bytes - before.antientropy_bytes;
}

/* To list the leaf of one key would take 25 KB here. */
void scenario_cost_in_a_large_slot(struct cluster *c) {
    enum { ROWS = 20000 };
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, 2);
    c = make_slot(&conf, ROWS);
    for (unsigned node = 1; node <= 2; node++) {
        cluster_expect_true(c, cost(c, ROWS, node, 1) < 4000, "one key costs a few KB");
        cluster_expect_true(c, cost(c, ROWS, node, 10) < 20000,
                            "ten cost less than ten times that");
    }
    cluster_stop(&c);
}

/* With a budget so small that the sums of the slot take many answers: few keys differ, then many,
 * then a fifth. At last the link breaks every few seconds. */
void scenario_large_slot_repaired_slowly(struct cluster *c) {
    enum { ROWS = 3000 };
    static const unsigned counts[] = {1, 60, ROWS / 5};
    struct world_conf conf;
    char key[32];
    assert(c == NULL);
    cluster_conf(&conf, 2);
    conf.node.handoff_rate = 40000;
    c = make_slot(&conf, ROWS);
    for (unsigned i = 0; i < 6; i++) {
        (void)cost(c, ROWS, 1 + i % 2, counts[i / 2]);
    }
    const uint64_t wanted = totals(c).antientropy_keys_repaired + 2;
    cluster_erase(c, 1, name_of(7, key));
    cluster_erase(c, 2, name_of(8, key));
    node_repair(world_node(cluster_world(c), 0), UINT32_MAX);
    for (unsigned cuts = 0; cuts < 60 && totals(c).antientropy_keys_repaired < wanted; cuts++) {
        cluster_elapse_ms(c, 2900);
        cluster_isolate(c, 2);
        cluster_elapse_ms(c, 100);
        cluster_heal_all(c);
    }
    cluster_expect_true(c, totals(c).antientropy_keys_repaired == wanted, "between the cuts too");
    cluster_stop(&c);
}

/* n2 has missed the last deletions, so each of these keys is disputed. */
void scenario_scan_among_tombstones(struct cluster *c) {
    enum { ROWS = 3000, LIVE = 2, MISSED = 3 };
    struct world_conf conf;
    char key[32];
    assert(c == NULL);
    cluster_conf(&conf, 2);
    conf.node.r = conf.node.w = 1;
    conf.node.anti_entropy = false;
    struct tree_stage s = {.c = make_slot(&conf, ROWS)};
    for (unsigned i = ROWS - 1; i >= LIVE; i--) {
        if (i == LIVE + MISSED - 1) {
            cluster_elapse_ms(s.c, 1000);
            tree_isolate(&s, 2);
        }
        struct op *op = cluster_del_later(s.c, 1, name_of(i, key));
        if (i % 64 == 0 || i < LIVE + MISSED) {
            cluster_await(s.c, op);
        }
    }
    cluster_elapse_ms(s.c, 3000);
    cluster_heal_all(s.c);
    cluster_await_up(s.c, 2);
    cluster_elapse_ms(s.c, 3000);
    for (unsigned node = 0; node < 2; node++) {
        const struct op request = {.kind = CLIENT_SCAN, .node = node, .count = 10, .r = 2};
        const uint64_t before = tree_bytes_sent(&s);
        struct op *scan = cluster_ask(s.c, &request);
        cluster_expect_outcome(s.c, scan, RD_OK);
        unsigned count = 0;
        struct resp_slice name;
        for (size_t at = 0; client_reply_next_key(&scan->keys, &at, &name);) {
            count++;
        }
        const uint64_t bytes = tree_bytes_sent(&s) - before;
        cluster_expect_true(s.c, count == LIVE && scan->next_cursor == 0, "they are hidden");
        cluster_expect_true(s.c, bytes > 2000 && bytes < 20000, "only a few tombstones are sent");
    }
    cluster_stop(&s.c);
}
