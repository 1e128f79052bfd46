/* sim/scenario_shown: see scenario_shown.h. */
#include "sim/scenarios/scenario_shown.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/object_elements.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"
#include "sim/world/trees.h"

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

static void object_text(struct cluster *c, const struct object *object,
                        const struct tree_access *access, struct buf *out) {
    const struct sibling *winner = object_winner(object, shown_wall_ms(c));
    if (winner != NULL && winner->kind == KIND_STRING) {
        mem_append(out, winner->value->bytes, winner->value->len);
    } else if (object->collection != NULL) {
        trees_text(object->collection, access, shown_wall_ms(c), out);
    }
}

struct look {
    struct cluster *cluster;
    const char *key;
    struct trees trees;
    struct buf *text;
};

static void look_at_row(void *arg, enum store_space space, const struct store_row *row) {
    struct look *look = arg;
    struct object object;
    if (space != STORE_OBJECTS || row->value == NULL ||
        !resp_slice_equal((struct resp_slice){row->key, row->key_len},
                          resp_slice_text(look->key))) {
        return;
    }
    const struct tree_access access =
        trees_access(&look->trees, &(struct stored_head){.slot = row->slot});
    mem_must(object_decode(row->value->bytes, row->value->len, &object));
    object_text(look->cluster, &object, &access, look->text);
    object_free(&object);
}

void shown_stored(struct cluster *c, unsigned node, const char *key, struct buf *out) {
    const struct disk *disk = world_disk(cluster_world(c), node - 1);
    struct look look = {.cluster = c, .key = key, .text = out};
    trees_read(disk, &look.trees);
    store_mem_each(disk->store, look_at_row, &look);
    trees_free(&look.trees);
}

/* Frees `shown`. */
static void expect_text(struct cluster *c, unsigned node, struct buf *shown, const char *text) {
    char what[600];
    mem_append(shown, "", 1);
    snprintf(what, sizeof what, "at n%u the key holds \"%s\", and not \"%s\"", node, text,
             (const char *)buf_data(shown));
    cluster_expect_true(c, strcmp(text, (const char *)buf_data(shown)) == 0, what);
    buf_free(shown);
}

void shown_expect_stored(struct cluster *c, unsigned node, const char *key, const char *text) {
    struct buf shown = {0};
    shown_stored(c, node, key, &shown);
    expect_text(c, node, &shown, text);
}

size_t shown_count_nodes(struct cluster *c, unsigned node) {
    struct trees trees;
    trees_read(world_disk(cluster_world(c), node - 1), &trees);
    const size_t count = trees.node_count;
    trees_free(&trees);
    return count;
}

/* Asks for the elements of a collection that a read has brought only the head of. */
static void list_elements(struct cluster *c, unsigned node, const char *key, uint32_t r,
                          enum kind kind, struct buf *out) {
    struct resp_words words = {0};
    struct op *op = shown_send(c, node, key,
                               kind == KIND_HASH  ? "HGETALL $k"
                               : kind == KIND_SET ? "SMEMBERS $k"
                                                  : "LRANGE $k 0 -1");
    op->r = r;
    cluster_expect_outcome(c, op, RD_OK);
    reply_words(op->result, &words);
    for (size_t i = 0; i < words.count; i++) {
        mem_append(out, kind == KIND_HASH && i % 2 == 1 ? "=" : " ", i > 0);
        mem_append(out, words.items[i].data, words.items[i].len);
    }
    resp_words_free(&words);
}

void shown_expect_by(struct cluster *c, unsigned node, const char *key, uint32_t r,
                     const char *text) {
    const struct tree_access no_store = TREE_ACCESS_ONE_LEAF;
    struct buf shown = {0};
    struct op *read = cluster_await(c, cluster_get_r_later(c, node, key, r));
    cluster_expect_outcome(c, read, RD_OK);
    if (object_has_nodes(&read->object)) {
        list_elements(c, node, key, r, read->object.collection->summary.newest_kind, &shown);
    } else {
        object_text(c, &read->object, &no_store, &shown);
    }
    expect_text(c, node, &shown, text);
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
    *(uint64_t *)arg += space != STORE_META && space != STORE_LEAVES;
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
