/* The commands on HyperLogLogs: their functions, and at the end their rows. Concurrent values of a
 * key have been joined before any of them sees it (replication/values/hll.h). */
#include "exec/types/hll/hll_commands.h"

#include <stdlib.h>
#include <string.h>

#include "exec/types/hll/hll_count.h"
#include "exec/types/row_words.h"
#include "exec/types/sort/sort_commands.h"
#include "exec/types/value_kind.h"

#define SELFTEST_ELEMENTS 100000
#define SELFTEST_ERROR 0.05 /* six standard errors */

/* Merges what a key holds into `hll`, or writes the error. */
static bool take(struct value_op *op, const struct blob *value, const struct elements *elements,
                 struct hll *hll) {
    if (value == NULL && value_collects(elements)) {
        value_error(op, VALUE_WRONG_TYPE);
    } else if (value != NULL && !hll_is(value)) {
        value_error(op, "WRONGTYPE Key is not a valid HyperLogLog string value.");
    } else if (value != NULL && !hll_merge(hll, value)) {
        value_error(op, "INVALIDOBJ Corrupted HLL object detected");
    }
    return !op->replied;
}

/* The same for all keys of the command. */
static bool take_all(struct value_op *op, struct hll *hll) {
    size_t i = 0;
    if (op->places == NULL) {
        return take(op, op->value, op->elements, hll);
    }
    if (!value_may_work(op, (uint64_t)(op->place_count - 1) * HLL_REGISTERS)) { /* the unions */
        return false;
    }
    while (i < op->place_count && take(op, op->places[i]->value, op->places[i]->elements, hll)) {
        i++;
    }
    return i == op->place_count;
}

static void store(struct value_op *op, const struct hll *hll) {
    struct blob *value = NULL;
    (void)hll_encode(hll, &value);
    value_set(op, value, op->expires_ms);
}

/* Most additions to a large HyperLogLog change nothing, so it is not unpacked, and copied only when
 * one does. */
static void add_to_dense(struct value_op *op) {
    struct blob *copy = NULL;
    for (size_t i = 2, index; i < op->argc; i++) {
        uint8_t rank = hll_rank(op->argv[i], &index);
        if (rank <= hll_dense_get(copy != NULL ? copy : op->value, index)) {
            continue;
        }
        if (copy == NULL && (copy = value_grown(op, 0)) == NULL) {
            return;
        }
        hll_dense_set(copy, index, rank);
    }
    if (copy != NULL) {
        value_set(op, copy, op->expires_ms);
    }
    resp_write_int(&op->w, copy != NULL);
}

static void value_pfadd(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    if (op->value != NULL && hll_is(op->value) && hll_is_dense(op->value)) {
        add_to_dense(op);
        return;
    }
    struct hll hll = {0};
    bool changed = op->value == NULL;
    if (!take_all(op, &hll)) {
        return;
    }
    for (size_t i = 2; i < op->argc; i++) {
        changed |= hll_add(&hll, op->argv[i]);
    }
    if (changed) {
        store(op, &hll);
    }
    resp_write_int(&op->w, changed);
}

static void value_pfcount(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    const struct blob *only = op->argc > 2         ? NULL
                              : op->places != NULL ? op->places[0]->value
                                                   : op->value;
    struct hll hll = {0};
    uint64_t cached;
    if (only != NULL && hll_is(only) && hll_cached_count(only, &cached)) { /* Redis has made it */
        resp_write_int(&op->w, (int64_t)cached);
    } else if (take_all(op, &hll)) {
        resp_write_int(&op->w, hll_count(&hll));
    }
}

static void value_pfmerge(struct value_op *op) {
    struct hll hll = {0};
    struct blob *value = NULL;
    if (value_checked(op) || !take_all(op, &hll)) {
        return;
    }
    op->err = hll_encode(&hll, &value);
    if (op->err == RD_OK) {
        const bool was_replaced = op->places[0]->is_replaced;
        value_put(op->places[0], value, op->places[0]->expires_ms);
        op->places[0]->is_replaced = was_replaced; /* it only adds to the key */
        resp_write_ok(&op->w);
    }
}

/* ---- PFDEBUG, PFSELFTEST ------------------------------ */

/* The runs of the sparse form, in Redis's notation. */
static void write_runs(struct value_op *op, const struct hll *hll) {
    struct buf text = {0};
    for (size_t index = 0, run; index < HLL_REGISTERS && op->err == RD_OK; index += run) {
        unsigned value = hll->registers[index];
        run = hll_run(hll, index);
        op->err = value > 0 ? buf_printf(&text, " v:%u,%zu", value, run)
                            : buf_printf(&text, " %c:%zu", run > HLL_SHORT_ZEROS ? 'Z' : 'z', run);
    }
    if (op->err == RD_OK) {
        resp_write_bulk(&op->w, buf_data(&text) + 1, buf_len(&text) - 1);
    }
    buf_free(&text);
}

/* GETREG and TODENSE both make the value dense. */
static void make_dense(struct value_op *op, struct hll *hll) {
    bool changes = !hll->dense;
    hll->dense = true;
    if (changes) {
        store(op, hll);
    }
    if (value_arg_is(op, 1, "todense")) {
        resp_write_int(&op->w, changes);
        return;
    }
    resp_write_array(&op->w, HLL_REGISTERS);
    for (size_t i = 0; i < HLL_REGISTERS; i++) {
        resp_write_int(&op->w, hll->registers[i]);
    }
}

static void value_pfdebug(struct value_op *op) {
    struct hll hll = {0};
    if (value_checked(op) || !take_all(op, &hll)) {
        return;
    }
    if (op->value == NULL) {
        value_error(op, "ERR The specified key does not exist");
    } else if (value_arg_is(op, 1, "getreg") || value_arg_is(op, 1, "todense")) {
        make_dense(op, &hll);
    } else if (value_arg_is(op, 1, "encoding")) {
        resp_write_simple(&op->w, hll.dense ? "dense" : "sparse");
    } else if (!value_arg_is(op, 1, "decode")) {
        value_errorf(op, "ERR Unknown PFDEBUG subcommand '%.*s'", (int)op->argv[1].len,
                     op->argv[1].len > 0 ? (const char *)op->argv[1].data : "");
    } else if (hll.dense) {
        value_error(op, "ERR HLL encoding is not sparse");
    } else {
        write_runs(op, &hll);
    }
}

/* True if the registers come back from their stored form, and count about `added` elements. */
static bool is_sound(struct value_op *op, const struct hll *hll, int64_t added) {
    struct hll again = {0};
    struct blob *value = NULL;
    op->err = hll_encode(hll, &value);
    bool same = op->err == RD_OK && hll_merge(&again, value) &&
                memcmp(again.registers, hll->registers, HLL_REGISTERS) == 0;
    blob_unref(value);
    return same && (double)llabs(hll_count(hll) - added) <= 1 + SELFTEST_ERROR * (double)added;
}

static void value_pfselftest(struct value_op *op) {
    struct hll hll = {0};
    if (value_checked(op)) {
        return;
    }
    op->looks += UINT64_C(3) * SELFTEST_ELEMENTS; /* each is hashed, too */
    for (int64_t added = 1, checked_at = 1; added <= SELFTEST_ELEMENTS; added++) {
        hll_add(&hll, (struct resp_slice){(const uint8_t *)&added, sizeof added});
        if (added == checked_at && !is_sound(op, &hll, added)) {
            value_errorf(op, "TESTFAILED a HyperLogLog of %lld elements is wrong",
                         (long long)added);
            return;
        }
        checked_at *= added == checked_at ? 10 : 1;
    }
    resp_write_ok(&op->w);
}

/* ---- rows ------------------------------------------------------------------------------------ */

#define HLLS .acl = COMMAND_ACL_HYPERLOGLOG, .group = "hyperloglog"

static const struct command rows[] = {
    {"pfadd", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of elements given",
     .summary = "Adds elements to a HyperLogLog; replies 1 if that has changed it.",
     .syntax = "key [element...]", .value = value_pfadd,
     EVENTS(EVENT("pfadd", STRING, IF_POSITIVE))},
    {"pfcount", ROUTE(PFCOUNT), -2, KEYS(1, -1, 1, "RO access"), .flags = READS, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of keys",
     .summary = "Estimates how many distinct elements have been added to HyperLogLogs.",
     .syntax = "key...", .value = value_pfcount, .joint = VALUE_PLACES},
    {"pfdebug", ROUTE(CHANGE), 3, KEYS(2, 2, 1, "RW access"), .flags = WRITE | OOM | COMMAND_ADMIN,
     HLLS, .since = "2.8.9", .complexity = "O(1)",
     .summary = "Shows the registers or the encoding of a HyperLogLog, or makes it dense.",
     .syntax = "<subcommand: GETREG|DECODE|ENCODING|TODENSE> key", .value = value_pfdebug},
    {"pfmerge", ROUTE(KEYS_TOGETHER), -2, KEYS(1, -1, 1, "RW access insert"),
     .rest_flags = "RO access", .flags = WRITE | OOM, HLLS, .since = "2.8.9",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Adds the elements of HyperLogLogs to another one.",
     .syntax = "destkey [sourcekey...]", .value = value_pfmerge, .joint = VALUE_PLACES,
     EVENTS(EVENT("pfadd", STRING, IF_POSITIVE))},
    {"pfselftest", ROUTE(NO_KEY), 1, .flags = COMMAND_ADMIN, HLLS, .since = "2.8.9",
     .complexity = "O(1)", .summary = "Checks the encodings and the accuracy of HyperLogLogs.",
     .value = value_pfselftest},
};

const struct command_table hll_rows = {.rows = rows, .count = COUNT(rows), .next = &sort_rows};
