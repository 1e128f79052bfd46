/* The commands on hashes: their functions, and at the end their rows. value_hash_expiry.c has
 * fields with an expiry of their own. */
#include "exec/types/hash/hash_commands.h"

#include <math.h>
#include <stdckdint.h>

#include "base/digits.h"
#include "base/extended.h"
#include "base/text.h"
#include "exec/types/bitmap/bitmap_commands.h"
#include "exec/types/collections.h"
#include "exec/types/row_words.h"
#include "exec/types/shown_order.h"

static void write_slice(struct value_op *op, struct resp_slice bytes) {
    resp_write_bulk(&op->w, bytes.data, bytes.len);
}

static void write_value(struct value_op *op, const struct element *element) {
    write_slice(op, element->value);
}

/* ---- reading --------------------------------------------------------------------------------- */

static void value_hget(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        collection_write_value(op, op->argv[2]);
    }
}

static void value_hmget(struct value_op *op) {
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

static void value_hexists(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        resp_write_int(&op->w, elements_find(op->elements, op->argv[2]) != NULL);
    }
}

static void value_hlen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

static void value_hstrlen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_HASH)) {
        const struct element *element = elements_find(op->elements, op->argv[2]);
        resp_write_int(&op->w, element == NULL ? 0 : (int64_t)element->value.len);
    }
}

static void value_hrandfield(struct value_op *op) {
    struct collection_draw draw;
    if (collection_parse_draw(op, "withvalues", &draw) && !value_checked(op) &&
        collection_is(op, KIND_HASH)) {
        collection_reply_draw(op, &draw, write_value);
    }
}

static void value_hscan(struct value_op *op) {
    collection_scan(op, KIND_HASH, write_value);
}

/* ---- changing -------------------------------------------------------------------------------- */

/* HSET and HMSET. */
static void value_hset(struct value_op *op) {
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

static void value_hsetnx(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    bool absent = elements_find(op->elements, op->argv[2]) == NULL;
    if (absent) {
        elements_put(op->elements, op->argv[2], op->argv[3], 0);
    }
    resp_write_int(&op->w, absent);
}

static void value_hdel(struct value_op *op) {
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

static void value_hincrby(struct value_op *op) {
    int64_t step, number = 0, sum;
    if (!value_arg_i64(op, 3, NULL, &step) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    const struct element *old = elements_find(op->elements, op->argv[2]);
    if (old != NULL && text_i64((const char *)old->value.data, old->value.len, &number) != RD_OK) {
        value_error(op, "ERR hash value is not an integer");
        return;
    }
    if (ckd_add(&sum, number, step)) {
        value_error(op, "ERR increment or decrement would overflow");
        return;
    }
    uint8_t text[DIGITS_SIGNED_MAX];
    replace(op, old, text, (size_t)(digits_put_signed(text, sum) - text), increment_whole(step));
    resp_write_int(&op->w, sum);
}

static void value_hincrbyfloat(struct value_op *op) {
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
    number = extended_add(number, step);
    if (isnan(number) || isinf(number)) {
        value_error(op, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[AMOUNT_TEXT_BYTES];
    size_t len = amount_print_float(number, text);
    replace(op, old, text, len, increment_real(step, number));
    resp_write_bulk(&op->w, text, len);
}

/* ---- rows ------------------------------------------------------------------------------------ */

static const struct command rows[] = {
    {"hdel", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Removes fields of a hash; replies how many there were.", .syntax = "key field...",
     .value = value_hdel, .element_at = 2, EVENTS(EVENT("hdel", HASH, IF_SHRANK))},
    {"hexists", ROUTE(READ), 3, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.0.0", .complexity = "O(1)",
     .summary = "Says whether a hash has a field.", .syntax = "key field", .value = value_hexists,
     .element_at = 2},
    {"hexpire", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Has fields of a hash expire in some seconds.",
     .syntax = "key seconds [condition: NX|XX|GT|LT] FIELDS numfields field...",
     .value = value_hexpire,
     EVENTS(EVENT("hexpire", HASH, IF_TOUCHED), EVENT("hdel", HASH, IF_SHRANK))},
    {"hexpireat", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Has fields of a hash expire at a time in seconds since 1970.",
     .syntax = "key unix-time-seconds [condition: NX|XX|GT|LT] FIELDS numfields field...",
     .value = value_hexpire,
     EVENTS(EVENT("hexpire", HASH, IF_TOUCHED), EVENT("hdel", HASH, IF_SHRANK))},
    {"hexpiretime", ROUTE(READ), -5, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Shows when fields expire, in seconds since 1970.",
     .syntax = "key FIELDS numfields field...", .value = value_httl},
    {"hget", ROUTE(READ), 3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
     .summary = "Replies the value of a field.", .syntax = "key field", .value = value_hget,
     .element_at = 2},
    {"hgetall", ROUTE(READ), 2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.0.0", .complexity = "O(N) where N is the size of the hash",
     .summary = "Replies all fields and their values.", .syntax = "key",
     .tips = "nondeterministic_output_order", .value = value_hgetall},
    {"hgetdel", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Replies the values of fields and removes them.",
     .syntax = "key FIELDS numfields field...", .value = value_hgetdel,
     EVENTS(EVENT("hdel", HASH, IF_SHRANK))},
    {"hgetex", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW access update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Replies the values of fields and gives them another expiry.",
     .syntax = "key [expiration: EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT "
               "unix-time-milliseconds|PERSIST] FIELDS numfields field...",
     .value = value_hgetex,
     EVENTS(EVENT("hexpire", HASH, IF_TOUCHED, .options = EXPIRY_OPTIONS, .option_at = 2),
            EVENT("hpersist", HASH, IF_TOUCHED, .options = "persist", .option_at = 2),
            EVENT("hdel", HASH, IF_SHRANK))},
    {"hincrby", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW access update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
     .summary = "Adds to the whole number that a field holds.", .syntax = "key field increment",
     .value = value_hincrby, .element_at = 2, EVENTS(EVENT("hincrby", HASH, IF_ANSWERED))},
    {"hincrbyfloat", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW access update"),
     .flags = WRITE | OOM | FAST, .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.6.0",
     .complexity = "O(1)", .summary = "Adds to the floating-point number that a field holds.",
     .syntax = "key field increment", .value = value_hincrbyfloat, .element_at = 2,
     EVENTS(EVENT("hincrbyfloat", HASH, IF_ANSWERED))},
    {"hkeys", ROUTE(READ), 2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.0.0", .complexity = "O(N) where N is the size of the hash",
     .summary = "Replies all fields, without their values.", .syntax = "key",
     .tips = "nondeterministic_output_order", .value = value_hgetall},
    {"hlen", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.0.0", .complexity = "O(1)",
     .summary = "Counts the fields of a hash.", .syntax = "key", .value = value_hlen},
    {"hmget", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Replies the values of several fields.", .syntax = "key field...",
     .value = value_hmget, .element_at = 2},
    {"hmset", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Sets fields, as HSET does; replies OK.", .syntax = "key <data: field value>...",
     .value = value_hset, .element_at = 2, EVENTS(EVENT("hset", HASH, IF_ANSWERED))},
    {"hpersist", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Has fields never expire.", .syntax = "key FIELDS numfields field...",
     .value = value_hpersist, EVENTS(EVENT("hpersist", HASH, IF_TOUCHED))},
    {"hpexpire", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Has fields of a hash expire in some milliseconds.",
     .syntax = "key milliseconds [condition: NX|XX|GT|LT] FIELDS numfields field...",
     .value = value_hexpire,
     EVENTS(EVENT("hexpire", HASH, IF_TOUCHED), EVENT("hdel", HASH, IF_SHRANK))},
    {"hpexpireat", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Has fields of a hash expire at a time in milliseconds since 1970.",
     .syntax = "key unix-time-milliseconds [condition: NX|XX|GT|LT] FIELDS numfields field...",
     .value = value_hexpire,
     EVENTS(EVENT("hexpire", HASH, IF_TOUCHED), EVENT("hdel", HASH, IF_SHRANK))},
    {"hpexpiretime", ROUTE(READ), -5, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Shows when fields expire, in milliseconds since 1970.",
     .syntax = "key FIELDS numfields field...", .value = value_httl},
    {"hpttl", ROUTE(READ), -5, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Shows in how many milliseconds fields expire.",
     .syntax = "key FIELDS numfields field...", .value = value_httl},
    {"hrandfield", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "6.2.0",
     .complexity = "O(N) where N is the number of fields replied",
     .summary = "Replies one field or more, chosen by chance.",
     .syntax = "key [options: count [WITHVALUES]]", .tips = "nondeterministic_output",
     .value = value_hrandfield},
    {"hscan", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.8.0", .complexity = "O(N) where N is the count",
     .summary = "Goes through the fields in pages.",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     .tips = "nondeterministic_output", .value = value_hscan},
    {"hset", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Sets fields; replies how many are new.", .syntax = "key <data: field value>...",
     .value = value_hset, .element_at = 2, EVENTS(EVENT("hset", HASH, IF_ANSWERED))},
    {"hsetex", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Sets fields and their expiry.",
     .syntax = "key [key-condition: NX|XX] [condition: FNX|FXX] [expiration: EX seconds|PX "
               "milliseconds|EXAT "
               "unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL] FIELDS numfields <data: "
               "field value>...",
     .value = value_hsetex,
     EVENTS(EVENT("hset", HASH, IF_POSITIVE),
            EVENT("hexpire", HASH, IF_REMAINS, .options = EXPIRY_OPTIONS, .option_at = -2))},
    {"hsetnx", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
     .summary = "Sets a field that the hash does not have yet.", .syntax = "key field value",
     .value = value_hsetnx, .element_at = 2, EVENTS(EVENT("hset", HASH, IF_POSITIVE))},
    {"hstrlen", ROUTE(READ), 3, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "3.2.0", .complexity = "O(1)",
     .summary = "Replies the length of the value of a field.", .syntax = "key field",
     .value = value_hstrlen, .element_at = 2},
    {"httl", ROUTE(READ), -5, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_HASH, .group = "hash", .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields given",
     .summary = "Shows in how many seconds fields expire.",
     .syntax = "key FIELDS numfields field...", .value = value_httl},
    {"hvals", ROUTE(READ), 2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_HASH,
     .group = "hash", .since = "2.0.0", .complexity = "O(N) where N is the size of the hash",
     .summary = "Replies all values, without their fields.", .syntax = "key",
     .tips = "nondeterministic_output_order", .value = value_hgetall},
};

const struct command_table hash_rows = {.rows = rows, .count = COUNT(rows), .next = &bitmap_rows};
