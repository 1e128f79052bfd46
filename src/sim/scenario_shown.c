/* sim/scenario_shown: see scenario_shown.h. */
#include "sim/scenario_shown.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/row_elements.h"
#include "sim/mem.h"
#include "sim/reply.h"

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

void shown_text(struct cluster *c, const struct object *object, struct buf *out) {
    const uint64_t wall_ms = shown_wall_ms(c);
    const struct sibling *winner = object_winner(object, wall_ms);
    struct elements elements;
    mem_must(row_elements_read(object, winner, wall_ms, 0, &elements));
    if (winner != NULL && winner->kind == KIND_STRING) {
        mem_append(out, winner->value->bytes, winner->value->len);
    }
    for (uint32_t i = 0; i < elements_count(&elements); i++) {
        const struct element *at = elements_at(&elements, i);
        mem_append(out, " ", i > 0);
        if (elements.kind != KIND_LIST) {
            mem_append(out, at->name.data, at->name.len);
            mem_append(out, "=", elements.kind != KIND_SET);
        }
        mem_append(out, at->value.data, at->value.len);
    }
    elements_free(&elements);
}

void shown_expect_by(struct cluster *c, unsigned node, const char *key, uint32_t r,
                     const char *text) {
    struct buf shown = {0};
    char what[400];
    struct op *read = cluster_await(c, cluster_get_r_later(c, node, key, r));
    cluster_expect_true(c, read->err == RD_OK, "the key can be read");
    shown_text(c, &read->object, &shown);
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

/* The command with `key` in it, as a string to be freed. */
static struct buf with_key(const char *key, const char *format, va_list args) {
    struct blob *text = mem_format(format, args);
    struct buf command = {0};
    const uint8_t *at = text->bytes, *end = at + text->len;
    for (const uint8_t *mark; (mark = memmem(at, (size_t)(end - at), "$k", 2)); at = mark + 2) {
        mem_append(&command, at, (size_t)(mark - at));
        mem_append(&command, key, strlen(key));
    }
    mem_append(&command, at, (size_t)(end - at));
    mem_append(&command, "", 1);
    blob_unref(text);
    return command;
}

struct op *shown_send(struct cluster *c, unsigned node, const char *key, const char *format, ...) {
    va_list args;
    va_start(args, format);
    struct buf command = with_key(key, format, args);
    va_end(args);
    struct op *op = cluster_command_later(c, node, "%s", (const char *)buf_data(&command));
    buf_free(&command);
    return op;
}

struct op *shown_run(struct cluster *c, unsigned node, const char *key, const char *format, ...) {
    va_list args;
    va_start(args, format);
    struct buf command = with_key(key, format, args);
    va_end(args);
    struct op *op = cluster_command(c, node, "%s", (const char *)buf_data(&command));
    buf_free(&command);
    return op;
}

void shown_ask(struct cluster *c, unsigned node, const char *key, const char *command,
               const char *reply) {
    cluster_expect_reply(c, shown_send(c, node, key, "%s", command), reply);
}

struct resp_slice shown_word(struct cluster *c, struct op *op) {
    struct resp_words words = {0};
    cluster_expect_outcome(c, op, RD_OK);
    reply_words(op->result, &words);
    cluster_expect_true(c, words.count > 0 && !reply_has_error(op->result), "it replies a value");
    const struct resp_slice first = words.items[0];
    resp_words_free(&words);
    return first;
}

void shown_expire_in(struct cluster *c, unsigned node, const char *key, uint64_t ms) {
    const unsigned long long at_ms = shown_wall_ms(c) + ms;
    cluster_expect_reply(c,
                         ms == 0 ? shown_send(c, node, key, "PERSIST $k")
                                 : shown_send(c, node, key, "PEXPIREAT $k %llu", at_ms),
                         "1");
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
