/* BITOP. Its places are the destination, which may hold anything, and then the sources. */
#include <string.h>

#include "exec/types/value_kind.h"
#include "exec/types/values.h"

/* From BIT_DIFF on they are those of Redis 8.2. The first three of these compare the first source
 * with the union of the others; BIT_ONE keeps what exactly one source has. */
enum bit_operation { BIT_AND, BIT_OR, BIT_XOR, BIT_NOT, BIT_DIFF, BIT_DIFF1, BIT_ANDOR, BIT_ONE };

static bool parse_operation(struct value_op *op, enum bit_operation *out) {
    static const char *const words[] = {"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"};
    size_t i = 0;
    while (i <= BIT_ONE && !value_arg_is(op, 1, words[i])) {
        i++;
    }
    if (i > BIT_ONE) {
        value_error(op, "ERR syntax error");
    } else if (i == BIT_NOT && op->argc != 4) {
        value_error(op, "ERR BITOP NOT must be called with a single source key.");
    } else if (i >= BIT_DIFF && i != BIT_ONE && op->argc == 4) {
        value_errorf(op, "ERR BITOP %s must be called with at least two source keys.", words[i]);
    }
    *out = (enum bit_operation)i;
    return !op->replied;
}

/* Finds the length of the longest source, or writes the error. */
static bool measure_sources(struct value_op *op, size_t *len) {
    *len = 0;
    for (size_t i = 1; i < op->place_count; i++) {
        const struct blob *value = op->places[i]->value;
        if (value == NULL && value_collects(op->places[i]->elements)) {
            value_error(op, VALUE_WRONG_TYPE);
            return false;
        }
        *len = value != NULL && value->len > *len ? value->len : *len;
    }
    return true;
}

/* A key that is absent or short is continued with zeros. */
static void combine(enum bit_operation operation, struct blob *to, const struct blob *value) {
    size_t have = value != NULL ? value->len : 0, len = to->len;
    uint8_t *bytes = to->bytes;
    for (size_t i = 0; i < len; i++) {
        uint8_t byte = i < have ? value->bytes[i] : 0;
        bytes[i] = (uint8_t)(operation == BIT_AND   ? bytes[i] & byte
                             : operation == BIT_OR  ? bytes[i] | byte
                             : operation == BIT_XOR ? bytes[i] ^ byte
                                                    : ~byte);
    }
}

/* `to` is the union of all sources but the first, which is `first`. */
static void compare_with_first(enum bit_operation operation, struct blob *to,
                               const struct blob *first) {
    const size_t have = first != NULL ? first->len : 0;
    for (size_t i = 0; i < to->len; i++) {
        const uint8_t byte = i < have ? first->bytes[i] : 0, others = to->bytes[i];
        to->bytes[i] = (uint8_t)(operation == BIT_DIFF    ? byte & ~others
                                 : operation == BIT_DIFF1 ? others & ~byte
                                                          : byte & others);
    }
}

static void keep_single_bits(const struct value_op *op, struct blob *to) {
    for (size_t i = 0; i < to->len; i++) {
        uint8_t once = 0, twice = 0;
        for (size_t k = 1; k < op->place_count; k++) {
            const struct blob *value = op->places[k]->value;
            const uint8_t byte = value != NULL && i < value->len ? value->bytes[i] : 0;
            twice |= once & byte;
            once |= byte;
        }
        to->bytes[i] = (uint8_t)(once & ~twice);
    }
}

/* `to` is zeroed. */
static void compute(const struct value_op *op, enum bit_operation operation, struct blob *to) {
    const bool compares = operation >= BIT_DIFF;
    if (operation == BIT_ONE) {
        keep_single_bits(op, to);
        return;
    }
    if (!compares) {
        combine(operation == BIT_NOT ? BIT_NOT : BIT_OR, to, op->places[1]->value);
    }
    for (size_t i = 2; i < op->place_count; i++) {
        combine(compares ? BIT_OR : operation, to, op->places[i]->value);
    }
    if (compares) {
        compare_with_first(operation, to, op->places[1]->value);
    }
}

void value_bitop(struct value_op *op) {
    enum bit_operation operation;
    struct blob *result = NULL;
    size_t len;
    if (!parse_operation(op, &operation) || value_checked(op) || !measure_sources(op, &len) ||
        !value_may_work(op, (uint64_t)len * op->place_count)) {
        return;
    }
    if (len > 0) {
        op->err = blob_alloc(len, &result);
        if (op->err != RD_OK) {
            return;
        }
        memset(result->bytes, 0, len);
        compute(op, operation, result);
    }
    value_clear_place(op->places[0]);
    value_put(op->places[0], result, 0);
    resp_write_int(&op->w, (int64_t)len);
}
