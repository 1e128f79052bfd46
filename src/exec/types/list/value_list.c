/* Lists of one key. An element's name is its position (replication/values/elements/position.h), so
 * elements stand by name as they stand in the list. */
#include <stdlib.h>
#include <string.h>

#include "exec/types/collection_values.h"
#include "exec/types/collections.h"
#include "replication/values/elements/position.h"

static void write_value(struct value_op *op, struct resp_slice value) {
    resp_write_bulk(&op->w, value.data, value.len);
}

/* ---- the list -------------------------------------------------------------------------------- */

/* Puts `value` between the elements with the indexes `at` - 1 and `at`. */
static enum rd_err insert(struct elements *elements, uint32_t at, struct resp_slice value) {
    struct resp_slice after = {0}, before = {0};
    uint32_t count = elements_count(elements);
    if (!elements_have_range(elements, at - (at > 0), (uint32_t)(at > 0) + (at < count))) {
        return RD_OK;
    }
    if (at > 0) {
        after = elements_at(elements, at - 1)->name;
    }
    if (at < count) {
        before = elements_at(elements, at)->name;
    }
    uint8_t *name = arena_alloc(&elements->bytes, after.len + before.len + POSITION_PART_BYTES);
    if (name == NULL) {
        return RD_ENOMEM;
    }
    size_t len = position_between(after, before, elements->unique, name);
    return len == 0 ? RD_ECORRUPT
                    : elements_put(elements, (struct resp_slice){name, len}, value, 0);
}

enum rd_err list_push(struct elements *elements, bool left, struct resp_slice value) {
    return insert(elements, left ? 0 : elements_count(elements), value);
}

struct resp_slice list_pop(struct elements *elements, bool left) {
    if (!list_have_end(elements, left, 1)) {
        return resp_slice_text("");
    }
    const uint32_t index = left ? 0 : elements_count(elements) - 1;
    const struct resp_slice value = elements_at(elements, index)->value;
    elements_remove_range(elements, index, 1);
    return value;
}

bool list_have_end(const struct elements *elements, bool left, uint32_t count) {
    return elements_have_range(elements, left ? 0 : elements_count(elements) - count, count);
}

/* ---- pushing and popping --------------------------------------------------------------------- */

/* LPUSH, RPUSH, LPUSHX and RPUSHX. */
void value_push(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    bool left = op->name[0] == 'l', only_old = op->name[5] == 'x';
    if (!only_old || elements_count(op->elements) > 0) {
        for (size_t i = 2; i < op->argc && op->err == RD_OK; i++) {
            op->err = list_push(op->elements, left, op->argv[i]);
        }
    }
    resp_write_int(&op->w, elements_count(op->elements));
}

/* LPOP and RPOP. */
void value_pop(struct value_op *op) {
    int64_t count = 1;
    bool some = op->argc == 3, left = op->name[0] == 'l';
    if (op->argc > 3) {
        collection_arity(op);
    } else if (some && !collection_arg_count(op, 2, &count)) {
        return;
    }
    if (value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    uint32_t total = elements_count(op->elements);
    if (total == 0) {
        if (some) {
            resp_write_null_array(&op->w);
        } else {
            resp_write_null(&op->w);
        }
        return;
    }
    count = count < total ? count : total;
    if (!list_have_end(op->elements, left, (uint32_t)count)) {
        resp_write_null(&op->w);
        return;
    }
    if (some) {
        resp_write_array(&op->w, (size_t)count);
    }
    for (int64_t i = 0; i < count; i++) {
        write_value(op, list_pop(op->elements, left));
    }
}

/* ---- by index -------------------------------------------------------------------------------- */

void value_llen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_LIST)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

void value_lrange(struct value_op *op) {
    int64_t start, end;
    if (!value_arg_i64(op, 2, NULL, &start) || !value_arg_i64(op, 3, NULL, &end) ||
        value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    uint32_t first = 0;
    uint32_t count = collection_range(start, end, elements_count(op->elements), &first);
    count = elements_have_range(op->elements, first, count) ? count : 0;
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_value(op, elements_at(op->elements, first + i)->value);
    }
}

/* The element with the index that argument `index` names, or NULL. The argument must be good. */
static const struct element *find(struct value_op *op, int64_t index) {
    int64_t total = elements_count(op->elements);
    index = index < 0 ? index + total : index;
    if (index < 0 || index >= total || !elements_have_range(op->elements, (uint32_t)index, 1)) {
        return NULL;
    }
    return elements_at(op->elements, (uint32_t)index);
}

void value_lindex(struct value_op *op) {
    int64_t index;
    if (value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    if (elements_count(op->elements) == 0) { /* whatever the index says */
        resp_write_null(&op->w);
        return;
    }
    if (!value_arg_i64(op, 2, NULL, &index)) {
        return;
    }
    const struct element *element = find(op, index);
    if (element == NULL) {
        resp_write_null(&op->w);
    } else {
        write_value(op, element->value);
    }
}

void value_lset(struct value_op *op) {
    int64_t index;
    if (value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    if (elements_count(op->elements) == 0) {
        value_error(op, "ERR no such key");
        return;
    }
    if (!value_arg_i64(op, 2, NULL, &index)) {
        return;
    }
    const struct element *element = find(op, index);
    if (element == NULL) {
        value_error(op, "ERR index out of range");
        return;
    }
    elements_put(op->elements, element->name, op->argv[3], 0);
    resp_write_ok(&op->w);
}

void value_ltrim(struct value_op *op) {
    int64_t start, end;
    if (!value_arg_i64(op, 2, NULL, &start) || !value_arg_i64(op, 3, NULL, &end) ||
        value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    uint32_t total = elements_count(op->elements), first = 0;
    uint32_t count = collection_range(start, end, total, &first);
    elements_remove_range(op->elements, first + count, total - first - count);
    elements_remove_range(op->elements, 0, first);
    resp_write_ok(&op->w);
}

/* ---- by value -------------------------------------------------------------------------------- */

/* A search of a list for a value, from one of its ends. */
struct finder {
    struct resp_slice value;
    bool back;       /* from the last element */
    uint32_t passed; /* so many elements are behind it */
    uint32_t left;   /* it is to look at so many more */
};

/* Finds the next element that has the value, and passes it. */
static bool find_next(const struct elements *elements, struct finder *finder, uint32_t *index) {
    const uint32_t last = elements_count(elements) - 1;
    while (elements_error(elements) == RD_OK && finder->left > 0) {
        *index = finder->back ? last - finder->passed : finder->passed;
        finder->passed++;
        finder->left--;
        if (resp_slice_equal(elements_at(elements, *index)->value, finder->value)) {
            return true;
        }
    }
    return false;
}

void value_lrem(struct value_op *op) {
    int64_t count, removed = 0;
    if (!collection_arg_range(op, 2, -INT64_MAX, INT64_MAX, NULL, &count) || value_checked(op) ||
        !collection_is(op, KIND_LIST)) {
        return;
    }
    bool back = count < 0;
    int64_t most = count == 0 ? INT64_MAX : back ? -count : count;
    struct finder finder = {
        .value = op->argv[3], .back = back, .left = elements_count(op->elements)};
    for (uint32_t at; removed < most && find_next(op->elements, &finder, &at); removed++) {
        finder.passed -= elements_remove(op->elements, elements_at(op->elements, at)->name);
    }
    resp_write_int(&op->w, removed);
}

void value_linsert(struct value_op *op) {
    bool behind = value_arg_is(op, 2, "after");
    if (!behind && !value_arg_is(op, 2, "before")) {
        value_error(op, "ERR syntax error");
    }
    if (value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    uint32_t total = elements_count(op->elements), at = 0;
    struct finder finder = {.value = op->argv[3], .left = total};
    const bool found = find_next(op->elements, &finder, &at);
    if (found && elements_error(op->elements) == RD_OK) {
        op->err = insert(op->elements, at + behind, op->argv[4]);
    }
    resp_write_int(&op->w, total == 0 ? 0 : !found ? -1 : (int64_t)total + 1);
}

struct search {
    int64_t rank, count, length; /* count -1: the first only; 0: all. length 0: look at all */
};

static bool parse_search(struct value_op *op, struct search *out) {
    static const char zero[] =
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
        "negative to start from the end of the list";
    *out = (struct search){.rank = 1, .count = -1};
    for (size_t i = 3; i < op->argc; i += 2) {
        bool more = i + 1 < op->argc;
        if (value_arg_is(op, i, "rank") && more) {
            if (!collection_arg_range(op, i + 1, -INT64_MAX, INT64_MAX, NULL, &out->rank)) {
                return false;
            }
            if (out->rank == 0) {
                value_error(op, zero);
                return false;
            }
        } else if (value_arg_is(op, i, "count") && more) {
            if (!collection_arg_range(op, i + 1, 0, INT64_MAX, "ERR COUNT can't be negative",
                                      &out->count)) {
                return false;
            }
        } else if (value_arg_is(op, i, "maxlen") && more) {
            if (!collection_arg_range(op, i + 1, 0, INT64_MAX, "ERR MAXLEN can't be negative",
                                      &out->length)) {
                return false;
            }
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

void value_lpos(struct value_op *op) {
    struct search search;
    if (!parse_search(op, &search) || value_checked(op) || !collection_is(op, KIND_LIST)) {
        return;
    }
    struct resp_deferred found;
    uint32_t total = elements_count(op->elements);
    bool back = search.rank < 0, all = search.count == 0, list = search.count >= 0;
    int64_t skip = (back ? -search.rank : search.rank) - 1, count = 0;
    int64_t wanted = all ? INT64_MAX : list ? search.count : 1;
    uint32_t most = search.length > 0 && search.length < total ? (uint32_t)search.length : total;
    if (list) {
        resp_write_open(&op->w, &found);
    }
    struct finder finder = {.value = op->argv[2], .back = back, .left = most};
    for (uint32_t index; count < wanted && find_next(op->elements, &finder, &index);) {
        if (skip-- <= 0) {
            resp_write_int(&op->w, index);
            count++;
        }
    }
    if (list) {
        resp_write_close_array(&op->w, &found);
    } else if (count == 0) {
        resp_write_null(&op->w);
    }
}
