/* Sets of one key. Not here: what joins several (value_set_algebra.c). */
#include <stdlib.h>

#include "exec/types/collection_values.h"
#include "exec/types/collections.h"

static void write_member(struct value_op *op, struct resp_slice member) {
    resp_write_bulk(&op->w, member.data, member.len);
}

/* ---- reading --------------------------------------------------------------------------------- */

void value_scard(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_SET)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

/* SISMEMBER and SMISMEMBER. */
void value_sismember(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    if (op->name[1] == 'm') {
        resp_write_array(&op->w, op->argc - 2);
    }
    for (size_t i = 2; i < op->argc; i++) {
        resp_write_int(&op->w, elements_find(op->elements, op->argv[i]) != NULL);
    }
}

void value_smembers(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    collection_write_members(op, op->elements, true);
}

void value_srandmember(struct value_op *op) {
    struct collection_draw draw;
    if (collection_parse_draw(op, NULL, &draw) && !value_checked(op) &&
        collection_is(op, KIND_SET)) {
        collection_reply_draw(op, &draw, NULL);
    }
}

void value_sscan(struct value_op *op) {
    collection_scan(op, KIND_SET, NULL);
}

/* ---- changing -------------------------------------------------------------------------------- */

void value_sadd(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    uint32_t before = elements_count(op->elements);
    for (size_t i = 2; i < op->argc; i++) {
        elements_put_member(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, elements_count(op->elements) - before);
}

void value_srem(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    int64_t removed = 0;
    for (size_t i = 2; i < op->argc; i++) {
        removed += elements_remove(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, removed);
}

/* Removes members by chance and writes them as a set. */
static void pop(struct value_op *op, struct prng *prng, uint32_t count) {
    uint32_t *drawn = collection_draw(prng, elements_count(op->elements), false, count);
    struct resp_slice *members = calloc(count, sizeof *members);
    if (drawn == NULL || members == NULL) {
        free(drawn);
        free(members);
        op->err = RD_ENOMEM;
        return;
    }
    for (uint32_t i = 0; i < count; i++) { /* each removal moves the others */
        members[i] = elements_at(op->elements, drawn[i])->name;
    }
    resp_write_set(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_member(op, members[i]);
        elements_remove(op->elements, members[i]);
    }
    free(drawn);
    free(members);
}

void value_spop(struct value_op *op) {
    int64_t count = 1;
    if (op->argc > 3) {
        value_error(op, "ERR syntax error");
    } else if (op->argc == 3 && !collection_arg_count(op, 2, &count)) {
        return;
    }
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    struct prng prng;
    collection_chance(op, &prng);
    uint32_t total = elements_count(op->elements);
    count = count < total ? count : total;
    if (op->argc == 3) {
        if (count == total) {
            collection_write_members(op, op->elements, false);
            elements_remove_range(op->elements, 0, elements_count(op->elements));
        } else if (count > 0) {
            pop(op, &prng, (uint32_t)count);
        } else {
            resp_write_set(&op->w, 0);
        }
    } else if (total == 0) {
        resp_write_null(&op->w);
    } else {
        struct resp_slice member = collection_draw_one(op);
        write_member(op, member);
        elements_remove(op->elements, member);
    }
}
