/* Hashes: fields with values. Not here: fields with an expiry of their own
 * (value_hash_expiry.c). */
#include <math.h>

#include "base/digits.h"
#include "base/text.h"
#include "exec/types/collection_values.h"
#include "exec/types/collections.h"
#include "exec/types/shown_order.h"

static void write_slice(struct value_op *op, struct resp_slice bytes) {
    resp_write_bulk(&op->w, bytes.data, bytes.len);
}

static void write_value(struct value_op *op, const struct element *element) {
    write_slice(op, element->value);
}

/* ---- reading --------------------------------------------------------------------------------- */

void value_hget(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        collection_write_value(op, op->argv[2]);
    }
}

void value_hmget(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_HASH) ||
        !collection_values_fit(op, 2, op->argc - 2)) {
        return;
    }
    resp_write_array(&op->w, op->argc - 2);
    for (size_t i = 2; i < op->argc; i++) {
        collection_write_value(op, op->argv[i]);
    }
}

/* HGETALL, HKEYS and HVALS. */
void value_hgetall(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    bool names = op->name[1] != 'v', values = op->name[1] != 'k';
    struct shown_order order;
    shown_order_find(op->elements, false, &order);
    const uint32_t count = order.count;
    if (names && values) {
        resp_write_map(&op->w, count);
    } else {
        resp_write_array(&op->w, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct element *element = shown_order_at(&order, i);
        if (names) {
            write_slice(op, element->name);
        }
        if (values) {
            write_slice(op, element->value);
        }
    }
    shown_order_free(&order);
}

void value_hexists(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        resp_write_int(&op->w, elements_find(op->elements, op->argv[2]) != NULL);
    }
}

void value_hlen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

void value_hstrlen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        const struct element *element = elements_find(op->elements, op->argv[2]);
        resp_write_int(&op->w, element == NULL ? 0 : (int64_t)element->value.len);
    }
}

void value_hrandfield(struct value_op *op) {
    struct collection_draw draw;
    if (collection_parse_draw(op, "withvalues", &draw) && !value_checked(op) &&
        collection_is(op, KIND_HASH)) {
        collection_reply_draw(op, &draw, write_value);
    }
}

void value_hscan(struct value_op *op) {
    collection_scan(op, KIND_HASH, write_value);
}

/* ---- changing -------------------------------------------------------------------------------- */

/* HSET and HMSET. */
void value_hset(struct value_op *op) {
    if (op->argc % 2 != 0) {
        collection_arity(op);
    }
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    uint32_t before = elements_count(op->elements);
    for (size_t i = 2; i < op->argc; i += 2) {
        elements_put(op->elements, op->argv[i], op->argv[i + 1], 0);
    }
    if (op->name[1] == 'm') {
        resp_write_ok(&op->w);
    } else {
        resp_write_int(&op->w, elements_count(op->elements) - before);
    }
}

void value_hsetnx(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    bool absent = elements_find(op->elements, op->argv[2]) == NULL;
    if (absent) {
        elements_put(op->elements, op->argv[2], op->argv[3], 0);
    }
    resp_write_int(&op->w, absent);
}

void value_hdel(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    int64_t removed = 0;
    for (size_t i = 2; i < op->argc; i++) {
        removed += elements_remove(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, removed);
}

/* Writes what an increment has made of a field, which keeps its expiry. `old` may be NULL. */
static void replace(struct value_op *op, const struct element *old, const void *text, size_t len,
                    struct increment increment) {
    uint64_t expires_ms = old != NULL ? old->expires_ms : 0;
    elements_increment(op->elements, op->argv[2], elements_keep(op->elements, text, len),
                       expires_ms, &increment);
}

void value_hincrby(struct value_op *op) {
    int64_t step, number = 0, sum;
    if (!value_arg_i64(op, 3, NULL, &step) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    const struct element *old = elements_find(op->elements, op->argv[2]);
    if (old != NULL && text_i64((const char *)old->value.data, old->value.len, &number) != RD_OK) {
        value_error(op, "ERR hash value is not an integer");
        return;
    }
    if (__builtin_add_overflow(number, step, &sum)) {
        value_error(op, "ERR increment or decrement would overflow");
        return;
    }
    uint8_t text[DIGITS_SIGNED_MAX];
    replace(op, old, text, (size_t)(digits_put_signed(text, sum) - text), increment_whole(step));
    resp_write_int(&op->w, sum);
}

void value_hincrbyfloat(struct value_op *op) {
    long double number = 0, step = 0;
    if (!amount_parse_float(op->argv[3], &step)) {
        value_error(op, "ERR value is not a valid float");
    } else if (isinf(step)) {
        value_error(op, "ERR value is NaN or Infinity");
    }
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    const struct element *old = elements_find(op->elements, op->argv[2]);
    if (old != NULL && !amount_parse_float(old->value, &number)) {
        value_error(op, "ERR hash value is not a float");
        return;
    }
    number += step;
    if (isnan(number) || isinf(number)) {
        value_error(op, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[AMOUNT_TEXT_BYTES];
    size_t len = amount_print_float(number, text);
    replace(op, old, text, len, increment_real(step, number));
    resp_write_bulk(&op->w, text, len);
}
