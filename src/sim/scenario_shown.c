/* sim/scenario_shown: see scenario_shown.h. */
#include "sim/scenario_shown.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/bags.h"
#include "sim/mem.h"

#define NODES 5

static const unsigned n123[] = {1, 2, 3};

void shown_begin(struct cluster *c, char key[32]) {
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 10);
}

struct node_stats shown_stats(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats;
}

uint64_t shown_wall_ms(struct cluster *c) {
    return world_instant(cluster_world(c), 0).wall_us / 1000;
}

void shown_expect_by(struct cluster *c, unsigned node, const char *key, uint32_t r,
                     const char *text) {
    struct buf shown = {0};
    char what[400];
    struct op *read = cluster_await(c, cluster_get_r_later(c, node, key, r));
    cluster_expect_true(c, read->err == RD_OK, "the key can be read");
    bags_text(&read->object, shown_wall_ms(c), &shown);
    mem_append(&shown, "", 1);
    snprintf(what, sizeof what, "the key holds \"%s\", and not \"%s\"", text,
             (const char *)buf_data(&shown));
    cluster_expect_true(c, strcmp(text, (const char *)buf_data(&shown)) == 0, what);
    buf_free(&shown);
}

void shown_expect_in_the_end(struct cluster *c, const char *key, const char *text) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    for (unsigned node = 1; node <= 3; node++) {
        shown_expect_by(c, node, key, 3, text);
    }
}

void shown_part(struct cluster *c) {
    static const int side[NODES] = {1, 2, 2, 1, 2};
    for (unsigned a = 1; a <= NODES; a++) {
        for (unsigned b = a + 1; b <= NODES; b++) {
            if (side[a - 1] != side[b - 1]) {
                cluster_cut(c, a, b);
            }
        }
    }
    cluster_elapse_ms(c, 100);
}

void shown_expect_reply(struct cluster *c, struct op *op, const char *text) {
    char what[200];
    const struct blob *result = cluster_await(c, op)->result;
    size_t len = result == NULL ? 0 : result->len;
    const char *got = result == NULL ? "" : (const char *)result->bytes;
    snprintf(what, sizeof what, "the reply is \"%s\", and not \"%.*s\"", text, (int)len, got);
    cluster_expect_true(c, op->err == RD_OK && len == strlen(text) && memcmp(got, text, len) == 0,
                        what);
}

void shown_expire_in(struct cluster *c, unsigned node, const char *key, enum kind kind,
                     uint64_t ms) {
    char order[40];
    snprintf(order, sizeof order, "*%d@%llu", (int)kind,
             (unsigned long long)(ms == 0 ? 0 : shown_wall_ms(c) + ms));
    cluster_append(c, node, key, order);
}

static void count_row(void *arg, enum store_space space, const struct store_row *row) {
    (void)row;
    *(uint64_t *)arg += space == STORE_OBJECTS || space == STORE_HINTS;
}

uint64_t shown_traces_left(struct cluster *c) {
    uint64_t left = 0;
    size_t leaves = (size_t)SLOT_COUNT * STORE_LEAVES_PER_SLOT;
    uint64_t *leaf = mem_zero(leaves * sizeof *leaf);
    for (uint32_t i = 0; i < world_nodes(cluster_world(c)); i++) {
        struct store *store = world_disk(cluster_world(c), i)->store;
        store_mem_each(store, count_row, &left);
        store_leaves(store, 0, SLOT_COUNT - 1, leaf);
        for (size_t k = 0; k < leaves; k++) {
            left += leaf[k] != 0;
        }
    }
    free(leaf);
    return left;
}
