/* Scenarios: a large result travels in parts (replication/owner/execution/preview.h), and is stored
 * in portions (replication/replica/trees/staging.h). The stage is that of scenario_trees.h, with
 * majorities. */
#include "base/bounds.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/world/parts/mem.h"

enum { HOMES = 3, LONG_NODES = 4, FIELDS = 80, VALUE_DIGITS = 40 };
enum { FEW_ROWS = 8 }; /* two portions */

/* The rows of trees that each replica has put. */
struct rows_seen {
    struct world *world;
    uint64_t written[HOMES + 1];
    uint64_t step[HOMES + 1], in_step[HOMES + 1], most_in_a_step;
};

static void see_row(void *arg, uint32_t node, const struct effect *put) {
    struct rows_seen *seen = arg;
    if (put->store_put.at.space != SPACE_TREE_NODES || put->store_put.value == NULL)
        return;
    if (seen->step[node] != world_steps(seen->world))
        seen->in_step[node] = 0;
    seen->step[node] = world_steps(seen->world);
    seen->written[node]++;
    seen->in_step[node]++;
    seen->most_in_a_step = most(seen->most_in_a_step, seen->in_step[node]);
}

static struct tree_stage begin(struct rows_seen *seen) {
    struct world_conf conf = tree_conf(HOMES + 1);
    conf.node.r = conf.node.w = 2;
    conf.node.long_work_nodes = LONG_NODES;
    struct tree_stage s = tree_begin_with(&conf, "HSET $k other 1");
    *seen = (struct rows_seen){.world = cluster_world(s.c)};
    world_set_hooks(seen->world, &(struct world_hooks){.arg = seen, .on_row = see_row});
    return s;
}

/* Gives all fields the same value, through the node that has no copy. */
static struct op *send_fields(struct tree_stage *s, unsigned digits, unsigned value) {
    struct buf pairs = {0};
    for (unsigned i = 0; i < FIELDS; i++)
        mem_printf(&pairs, " f%u %0*u", i, (int)digits, value);
    struct op *op = shown_send(s->c, HOMES + 1, s->key, "HSET $k%.*s\nHINCRBY $k n 1",
                               (int)buf_len(&pairs), buf_data(&pairs));
    buf_free(&pairs);
    return op;
}

static void await_rows(struct tree_stage *s, const struct rows_seen *seen, unsigned node,
                       uint64_t count) {
    const uint64_t wanted = seen->written[node - 1] + count;
    const uint64_t until_us = world_now_us(seen->world) + 1000000;
    while (seen->written[node - 1] < wanted)
        cluster_expect_true(s->c, world_step(seen->world, until_us), "nodes are stored");
}

/* First a new tree is made, and then each of its nodes is changed. */
static void tell_portions(struct cluster *none) {
    (void)none;
    struct rows_seen seen;
    struct tree_stage s = begin(&seen);
    cluster_expect_reply(s.c, send_fields(&s, VALUE_DIGITS, 1), "80 1");
    cluster_expect_reply(s.c, send_fields(&s, VALUE_DIGITS, 2), "0 2");
    cluster_elapse_ms(s.c, 1000);
    for (unsigned i = 0; i < HOMES; i++)
        cluster_expect_true(s.c, seen.written[i] > FIELDS, "each replica has stored both trees");
    cluster_expect_true(s.c, seen.most_in_a_step <= FEW_ROWS, "no commit has many nodes");
    tree_end(&s, NULL);
}

/* At the owner or a follower, after the first portion or a later one. tree_end finds leaks. */
static void tell_crash(struct cluster *none) {
    (void)none;
    for (unsigned run = 0; run < 4; run++) {
        const unsigned node = 1 + run % 2;
        struct rows_seen seen;
        struct tree_stage s = begin(&seen);
        cluster_expect_reply(s.c, send_fields(&s, VALUE_DIGITS, 1), "80 1");
        struct op *op = send_fields(&s, VALUE_DIGITS, 2);
        await_rows(&s, &seen, node, run < 2 ? FEW_ROWS : FIELDS / 2);
        cluster_crash(s.c, node);
        cluster_expect_true(s.c, tree_is_readable(&s, node), "the stored tree is untouched");
        cluster_restart(s.c, node);
        cluster_expect_reply(s.c, op, "0 2");
        tree_end(&s, NULL);
    }
}

/* One portion fails. The rest goes with the head, which must also take the lists of the others. */
static void tell_failed_portion(struct cluster *none) {
    (void)none;
    struct rows_seen seen;
    struct tree_stage s = begin(&seen);
    cluster_expect_reply(s.c, send_fields(&s, VALUE_DIGITS, 1), "80 1");
    struct op *op = send_fields(&s, VALUE_DIGITS, 2);
    await_rows(&s, &seen, 2, FEW_ROWS);
    store_mem_fail(world_disk(seen.world, 1)->store, STORE_MEM_COMMIT, RD_EIO, 1);
    cluster_expect_reply(s.c, op, "0 2");
    tree_end(&s, NULL);
}

/* The eraser sees the lists for a second, while the owner waits for its followers. */
static void tell_late_head(struct cluster *none) {
    (void)none;
    struct rows_seen seen;
    struct tree_stage s = begin(&seen);
    struct op *op = send_fields(&s, VALUE_DIGITS, 1);
    await_rows(&s, &seen, 1, FEW_ROWS);
    world_set_job_us(seen.world, 500000);
    cluster_expect_reply(s.c, op, "80 1");
    cluster_expect_true(s.c, tree_is_readable(&s, 1), "no staged node was erased");
    tree_end(&s, NULL);
}

static void tell_parts(struct cluster *none) {
    (void)none;
    enum { LONG_DIGITS = 2000 };
    struct rows_seen seen;
    struct tree_stage s = begin(&seen);
    struct op *op = send_fields(&s, LONG_DIGITS, 1);
    await_rows(&s, &seen, 1, 1);
    const uint64_t before = tree_bytes_sent(&s);
    cluster_keep_messages(s.c, CLUSTER_ANY, 1, MESSAGE_PREVIEWED);
    cluster_elapse_ms(s.c, 50);
    const uint64_t sent = tree_bytes_sent(&s) - before;
    cluster_expect_true(s.c, sent < FIELDS * LONG_DIGITS / 4, "the owner waits for answers");
    cluster_expect_true(s.c, cluster_release(s.c) > 0, "the followers have answered");
    cluster_expect_reply(s.c, op, "80 1");
    struct node_stats stats;
    node_stats(world_node(seen.world, 0), &stats);
    cluster_expect_true(s.c, stats.entries_repeated == 0, "the entry has only named the preview");
    tree_end(&s, NULL);
}

static const struct scenario scenarios[] = {
    {"large_result_is_staged", "no commit has more than a portion of its nodes", 0, tell_portions},
    {"crash_while_staging", "the old tree is whole, and the staged nodes are erased", 0,
     tell_crash},
    {"staged_portion_fails", "no node is lost or left over", 0, tell_failed_portion},
    {"staged_nodes_await_their_head", "and are not erased meanwhile", 0, tell_late_head},
    {"preview_travels_in_parts", "of which only a few are unanswered", 0, tell_parts},
};

const struct scenario *scenario_list_staging(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
