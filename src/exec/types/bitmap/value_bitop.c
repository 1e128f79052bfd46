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

/* Eight bytes from `at` on. A key that is absent or short is continued with zeros. */
static inline uint64_t word_at(const struct blob *value, size_t at) {
    uint64_t word = 0;
    if (value != NULL && at + sizeof word <= value->len) {
        memcpy(&word, value->bytes + at, sizeof word);
    } else if (value != NULL && at < value->len) {
        memcpy(&word, value->bytes + at, value->len - at);
    }
    return word;
}

static uint64_t combine(const struct value_op *op, enum bit_operation operation, size_t at) {
    const uint64_t first = word_at(op->places[1]->value, at);
    uint64_t others = 0, all = first, odd = first, twice = 0;
    for (size_t i = 2; i < op->place_count; i++) {
        const uint64_t word = word_at(op->places[i]->value, at);
        twice |= (first | others) & word;
        others |= word;
        all &= word;
        odd ^= word;
    }
    const uint64_t results[] = {[BIT_AND] = all,
                                [BIT_OR] = first | others,
                                [BIT_XOR] = odd,
                                [BIT_NOT] = ~first,
                                [BIT_DIFF] = first & ~others,
                                [BIT_DIFF1] = others & ~first,
                                [BIT_ANDOR] = first & others,
                                [BIT_ONE] = odd & ~twice};
    return results[operation];
}

static void compute(const struct value_op *op, enum bit_operation operation, struct blob *to) {
    for (size_t at = 0; at < to->len; at += sizeof(uint64_t)) {
        const uint64_t word = combine(op, operation, at);
        if (at + sizeof word <= to->len) {
            memcpy(to->bytes + at, &word, sizeof word);
        } else {
            memcpy(to->bytes + at, &word, to->len - at);
        }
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
        compute(op, operation, result);
    }
    value_clear_place(op->places[0]);
    value_put(op->places[0], result, 0);
    resp_write_int(&op->w, (int64_t)len);
}
