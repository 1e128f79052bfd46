/* Scenarios: consumer groups of streams (sim/feeds.h has the orders). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/feeds.h"
#include "sim/mem.h"
#include "sim/scenario.h"

#define NODES 5
#define JOBS 30

/* A key whose home replicas are n1, n2 and n3. */
static void begin(struct cluster *c, char key[32]) {
    static const unsigned homes[] = {1, 2, 3};
    cluster_key_at(c, homes, 3, key);
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 10);
}

static void expect_text(struct cluster *c, struct resp_slice got, const char *text) {
    char what[300];
    snprintf(what, sizeof what, "it is \"%s\", and not \"%.*s\"", text, (int)got.len,
             got.len > 0 ? (const char *)got.data : "");
    cluster_expect_true(c, resp_slice_compare(got, resp_slice_text(text)) == 0, what);
}

/* Sends an order, a few milliseconds after the last one, and expects a reply. */
static void ask(struct cluster *c, unsigned node, const char *key, const char *order,
                const char *reply) {
    cluster_elapse_ms(c, 5);
    const struct blob *result = cluster_append(c, node, key, order)->result;
    expect_text(c,
                result == NULL ? (struct resp_slice){0}
                               : (struct resp_slice){result->bytes, result->len},
                reply);
}

/* Cuts the nodes `a` and `b` off from the others. */
static void part(struct cluster *c, unsigned a, unsigned b) {
    for (unsigned other = 1; other <= NODES; other++) {
        if (other != a && other != b) {
            cluster_cut(c, a, other);
            cluster_cut(c, b, other);
        }
    }
    cluster_elapse_ms(c, 100);
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= NODES; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
}

/* Each home replica has these entries: "1" is acknowledged, "2@7" pending for 7, "3?" due. */
static void expect_entries(struct cluster *c, const char *key, const char *text) {
    for (unsigned node = 1; node <= 3; node++) {
        struct buf shown = {0};
        uint32_t count;
        const struct op *read = cluster_await(c, cluster_get_r_later(c, node, key, 1));
        struct feed_entry *entries = feeds_entries(&read->object, &count);
        for (uint32_t i = 0; i < count; i++) {
            mem_printf(&shown, "%s%u%s", i > 0 ? " " : "", (unsigned)entries[i].number,
                       entries[i].due ? "?" : "");
            if (entries[i].consumer != 0) {
                mem_printf(&shown, "@%u", (unsigned)entries[i].consumer);
            }
        }
        expect_text(c, resp_slice_of(&shown), text);
        buf_free(&shown);
        free(entries);
    }
}

/* Consumers ask at all nodes at once. n4 cannot reach n1, so n2 computes for it while n1 computes
 * for the others. */
void scenario_group_delivers_once(struct cluster *c) {
    char key[32], order[16];
    struct op *reads[JOBS];
    unsigned delivered[JOBS + 1] = {0};
    begin(c, key);
    for (unsigned i = 1; i <= JOBS; i++) {
        snprintf(order, sizeof order, "~+%u", i);
        ask(c, 1 + i % NODES, key, order, "");
    }
    cluster_cut(c, 1, 4);
    cluster_elapse_ms(c, 100);
    for (unsigned i = 0; i < JOBS; i++) {
        reads[i] = cluster_append_later(c, i % 2 == 0 ? 4 : 1 + i % NODES, key, "~>1");
        cluster_elapse_ms(c, i % 3);
    }
    for (unsigned i = 0; i < JOBS; i++) {
        cluster_expect_outcome(c, reads[i], RD_OK);
        const struct blob *reply = reads[i]->result;
        for (size_t at = 0; reply != NULL && at < reply->len; at++) {
            const struct resp_slice rest = {reply->bytes + at, reply->len - at};
            delivered[at == 0 || reply->bytes[at - 1] == ',' ? feeds_number(rest) : 0]++;
        }
    }
    for (unsigned i = 1; i <= JOBS; i++) {
        cluster_expect_true(c, delivered[i] == 1, "each entry is delivered once");
    }
}

/* One side adds entries that nobody reads there, while the group goes on to greater ids on the
 * other. A cursor that is one id would never come back for them. */
void scenario_entries_behind_the_cursor(struct cluster *c) {
    char key[32];
    begin(c, key);
    ask(c, 1, key, "~+1", "");
    ask(c, 1, key, "~>7", "1,");
    part(c, 1, 4);
    ask(c, 1, key, "~+2", "");
    ask(c, 1, key, "~>7", "2,");
    ask(c, 2, key, "~+3", "");
    ask(c, 1, key, "~+4", "");
    ask(c, 2, key, "~+5", "");
    ask(c, 2, key, "~>8", "3,5,");
    heal(c);
    expect_entries(c, key, "1@7 2@7 3@8 4? 5@8");
    ask(c, 3, key, "~+6", "");
    ask(c, 5, key, "~>9", "4,6,");
    ask(c, 5, key, "~>9", "");
}

/* The same where one side has no home replica: n4 goes on from the copy that it keeps as a hint. */
void scenario_entries_of_fallbacks(struct cluster *c) {
    char key[32];
    begin(c, key);
    part(c, 1, 4);
    ask(c, 1, key, "~+1", "");
    cluster_cut(c, 1, 4);
    part(c, 4, 5);
    cluster_heal(c, 4, 5);
    cluster_heal(c, 1, 2);
    cluster_heal(c, 1, 3);
    cluster_elapse_ms(c, 10000);
    ask(c, 4, key, "~+2", "");
    ask(c, 4, key, "~+3", "");
    ask(c, 4, key, "~+4", "");
    ask(c, 4, key, "~>8", "1,2,3,");
    ask(c, 1, key, "~+5", "");
    ask(c, 1, key, "~>7", "1,5,");
    heal(c);
    ask(c, 2, key, "~>9", "4,");
}

/* What either side has acknowledged stays so. An entry that both have delivered stays pending until
 * both consumers have acknowledged it, or one does after the partition. */
void scenario_acknowledgements_converge(struct cluster *c) {
    char key[32], order[16];
    begin(c, key);
    for (unsigned i = 1; i <= 5; i++) {
        snprintf(order, sizeof order, "~+%u", i);
        ask(c, 1, key, order, "");
    }
    ask(c, 1, key, "~>7", "1,2,3,");
    part(c, 1, 4);
    ask(c, 1, key, "~!1", "7,");
    ask(c, 2, key, "~!2", "7,");
    ask(c, 1, key, "~>8", "4,5,");
    ask(c, 2, key, "~>9", "4,5,");
    ask(c, 1, key, "~!4", "8,");
    ask(c, 2, key, "~!4", "9,");
    ask(c, 2, key, "~!5", "9,");
    heal(c);
    expect_entries(c, key, "1 2 3@7 4 5@8");
    ask(c, 3, key, "~!5", "8,");
    ask(c, 3, key, "~>7", "");
}

/* XGROUP SETID on one side is not undone by the other side's greater marks. */
void scenario_rewind_beside_a_reader(struct cluster *c) {
    char key[32];
    begin(c, key);
    ask(c, 1, key, "~+1", "");
    ask(c, 1, key, "~>7", "1,");
    ask(c, 1, key, "~!1", "7,");
    part(c, 1, 4);
    ask(c, 1, key, "~<0", "");
    ask(c, 2, key, "~+2", "");
    ask(c, 2, key, "~>8", "2,");
    heal(c);
    expect_entries(c, key, "1? 2?@8");
}

/* Asks for entries as a client does that waits for them. */
static void wait_at(struct cluster *c, unsigned node, const char *key) {
    struct op op = {.kind = CLIENT_RMW,
                    .node = node - 1,
                    .key = mem_blob(key, strlen(key)),
                    .value = mem_blob("~!0", 3), /* changes nothing */
                    .waits_us = 1};
    cluster_expect_outcome(c, cluster_ask(c, &op), RD_OK);
    blob_unref(op.key);
    blob_unref(op.value);
}

static void expect_told(struct cluster *c, uint64_t times) {
    cluster_elapse_ms(c, 50);
    for (unsigned node = 1; node <= NODES; node++) {
        cluster_expect_true(c, world_filled(cluster_world(c), node - 1) == times,
                            "each node is told of a new entry, and of nothing else");
    }
}

/* An element of a list wakes one node. An entry is for all readers, and a delivery for none. */
void scenario_an_entry_wakes_all(struct cluster *c) {
    char key[32];
    begin(c, key);
    ask(c, 1, key, "~+1", "");
    for (unsigned node = 1; node <= NODES; node++) {
        wait_at(c, node, key);
    }
    ask(c, 2, key, "~>7", "1,");
    expect_told(c, 0);
    ask(c, 3, key, "~+2", "");
    expect_told(c, 1);
}
