/* The commands on lists: their functions, and at the end their rows. value_list_move.c has the
 * functions on several lists. */
#include "exec/types/list/list_commands.h"

#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/places.h"
#include "exec/types/row_words.h"
#include "exec/types/set/set_commands.h"
#include "exec/types/waiting.h"

static void write_value(struct value_op *op, struct resp_slice value) {
    resp_write_bulk(&op->w, value.data, value.len);
}

/* ---- pushing and popping --------------------------------------------------------------------- */

/* LPUSH, RPUSH, LPUSHX and RPUSHX. */
static void value_push(struct value_op *op) {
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
static void value_pop(struct value_op *op) {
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

static void value_llen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_LIST)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

static void value_lrange(struct value_op *op) {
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

static void value_lindex(struct value_op *op) {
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

static void value_lset(struct value_op *op) {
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

static void value_ltrim(struct value_op *op) {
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

static void value_lrem(struct value_op *op) {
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

static void value_linsert(struct value_op *op) {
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
        op->err = list_insert(op->elements, at + behind, op->argv[4]);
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

static void value_lpos(struct value_op *op) {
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

/* ---- commands that may wait ------------------------------------------------------------------ */

/* BLMOVE and BRPOPLPUSH. */
static void value_blmove(struct value_op *op) {
    waiting_run_as(op, value_lmove, op->name + 1, 0, op->argc - 1, op->argc - 1);
}

static void value_blmpop(struct value_op *op) {
    waiting_run_as(op, value_lmpop, op->name, 1, op->argc - 1, 1);
}

/* BLPOP and BRPOP. */
static void value_bpop(struct value_op *op) {
    size_t at;
    if (waiting_begin_reply(op, KIND_LIST, 2, &at)) {
        struct resp_slice value = list_pop(op->places[at]->elements, op->name[1] == 'l');
        resp_write_bulk(&op->w, value.data, value.len);
        place_note_change(op->places[at]);
    }
}

/* ---- rows ------------------------------------------------------------------------------------ */

static const struct command rows[] = {
    {"blmove", ROUTE(BLOCKING), 6, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WAITS | OOM, .acl = COMMAND_ACL_LIST, .group = "list", .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Moves an element from an end of one list to an end of another, and replies it. "
                "Waits for one.",
     .syntax = "source destination <wherefrom: LEFT|RIGHT> <whereto: LEFT|RIGHT> timeout",
     .value = value_blmove, .joint = VALUE_PLACES,
     EVENTS(EVENT("lpush", LIST, IF_ANSWERED, .key = 1, .options = "left", .option_at = 4),
            EVENT("rpush", LIST, IF_ANSWERED, .key = 1, .options = "right", .option_at = 4),
            EVENT("lpop", LIST, IF_ANSWERED, .options = "left", .option_at = 3),
            EVENT("rpop", LIST, IF_ANSWERED, .options = "right", .option_at = 3))},
    {"blmpop", ROUTE(BLOCKING), -5, KEYS(0, 0, 0, "RW access delete"), .count_at = 2,
     .flags = WAITS, .acl = COMMAND_ACL_LIST, .group = "list", .since = "7.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Removes elements from an end of the first list that has any, and replies them. "
                "Waits for some.",
     .syntax = "timeout numkeys key... <where: LEFT|RIGHT> [COUNT count]", .value = value_blmpop,
     .joint = VALUE_PLACES,
     EVENTS(EVENT("lpop", LIST, IF_SHRANK, .key = EACH_KEY, .options = "left"),
            EVENT("rpop", LIST, IF_SHRANK, .key = EACH_KEY, .options = "right"))},
    {"blpop", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the first element of the first list that has any, and replies it. Waits "
                "for one.",
     .syntax = "key... timeout", .value = value_bpop, .joint = VALUE_PLACES,
     EVENTS(EVENT("lpop", LIST, IF_SHRANK, .key = EACH_KEY))},
    {"brpop", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the last element of the first list that has any, and replies it. Waits "
                "for one.",
     .syntax = "key... timeout", .value = value_bpop, .joint = VALUE_PLACES,
     EVENTS(EVENT("rpop", LIST, IF_SHRANK, .key = EACH_KEY))},
    {"brpoplpush", ROUTE(BLOCKING), 4, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WAITS | OOM, .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Moves the last element of one list to the front of another, and replies it. Waits "
                "for one.",
     .syntax = "source destination timeout", .value = value_blmove, .joint = VALUE_PLACES,
     EVENTS(EVENT("lpush", LIST, IF_ANSWERED, .key = 1), EVENT("rpop", LIST, IF_ANSWERED))},
    {"lindex", ROUTE(READ), 3, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "1.0.0", .complexity = "O(1)",
     .summary = "Replies the element at an index; -1 is the last one.", .syntax = "key index",
     .value = value_lindex},
    {"linsert", ROUTE(CHANGE), 5, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements up to the pivot",
     .summary = "Puts an element before or behind another one.",
     .syntax = "key <where: BEFORE|AFTER> pivot element", .value = value_linsert,
     EVENTS(EVENT("linsert", LIST, IF_POSITIVE))},
    {"llen", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "1.0.0", .complexity = "O(1)",
     .summary = "Counts the elements of a list.", .syntax = "key", .value = value_llen},
    {"lmove", ROUTE(KEYS_TOGETHER), 5, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WRITE | OOM, .acl = COMMAND_ACL_LIST, .group = "list", .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Moves an element from an end of one list to an end of another, and replies it.",
     .syntax = "source destination <wherefrom: LEFT|RIGHT> <whereto: LEFT|RIGHT>",
     .value = value_lmove, .joint = VALUE_PLACES,
     EVENTS(EVENT("lpush", LIST, IF_ANSWERED, .key = 1, .options = "left", .option_at = 4),
            EVENT("rpush", LIST, IF_ANSWERED, .key = 1, .options = "right", .option_at = 4),
            EVENT("lpop", LIST, IF_ANSWERED, .options = "left", .option_at = 3),
            EVENT("rpop", LIST, IF_ANSWERED, .options = "right", .option_at = 3))},
    {"lmpop", ROUTE(KEYS_TOGETHER), -4, KEYS(0, 0, 0, "RW access delete"), .count_at = 1,
     .flags = WRITE, .acl = COMMAND_ACL_LIST, .group = "list", .since = "7.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Removes elements from an end of the first list that has any, and replies them.",
     .syntax = "numkeys key... <where: LEFT|RIGHT> [COUNT count]", .value = value_lmpop,
     .joint = VALUE_PLACES,
     EVENTS(EVENT("lpop", LIST, IF_SHRANK, .key = EACH_KEY, .options = "left"),
            EVENT("rpop", LIST, IF_SHRANK, .key = EACH_KEY, .options = "right"))},
    {"lpop", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Removes the first elements of a list and replies them.", .syntax = "key [count]",
     .value = value_pop, EVENTS(EVENT("lpop", LIST, IF_SHRANK, .key = EACH_KEY))},
    {"lpos", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "6.0.6", .complexity = "O(N) where N is the length of the list",
     .summary = "Finds the indexes of an element.",
     .syntax = "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", .value = value_lpos},
    {"lpush", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements given",
     .summary = "Puts elements in front of a list, one after the other; replies its length.",
     .syntax = "key element...", .value = value_push, EVENTS(EVENT("lpush", LIST, IF_POSITIVE))},
    {"lpushx", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements given",
     .summary = "Does what LPUSH does if there is such a list.", .syntax = "key element...",
     .value = value_push, EVENTS(EVENT("lpush", LIST, IF_POSITIVE))},
    {"lrange", ROUTE(READ), 4, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Replies the elements from one index to another.", .syntax = "key start stop",
     .value = value_lrange},
    {"lrem", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "1.0.0", .complexity = "O(N) where N is the length of the list",
     .summary = "Removes elements that are equal to the one given.", .syntax = "key count element",
     .value = value_lrem, EVENTS(EVENT("lrem", LIST, IF_POSITIVE))},
    {"lset", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "1.0.0", .complexity = "O(1)",
     .summary = "Replaces the element at an index.", .syntax = "key index element",
     .value = value_lset, EVENTS(EVENT("lset", LIST, IF_POSITIVE))},
    {"ltrim", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE, .acl = COMMAND_ACL_LIST,
     .group = "list", .since = "1.0.0", .complexity = "O(log(N)) where N is the length of the list",
     .summary = "Removes all elements but those from one index to another.",
     .syntax = "key start stop", .value = value_ltrim, EVENTS(EVENT("ltrim", LIST, IF_EXISTED))},
    {"rpop", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Removes the last elements of a list and replies them.", .syntax = "key [count]",
     .value = value_pop, EVENTS(EVENT("rpop", LIST, IF_SHRANK, .key = EACH_KEY))},
    {"rpoplpush", ROUTE(KEYS_TOGETHER), 3, KEYS(1, 2, 1, "RW access delete"),
     .rest_flags = "RW insert", .flags = WRITE | OOM, .acl = COMMAND_ACL_LIST, .group = "list",
     .since = "1.2.0", .complexity = "O(1)",
     .summary = "Moves the last element of one list to the front of another, and replies it.",
     .syntax = "source destination", .value = value_lmove, .joint = VALUE_PLACES,
     EVENTS(EVENT("lpush", LIST, IF_ANSWERED, .key = 1), EVENT("rpop", LIST, IF_ANSWERED))},
    {"rpush", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements given",
     .summary = "Puts elements behind a list, one after the other; replies its length.",
     .syntax = "key element...", .value = value_push, EVENTS(EVENT("rpush", LIST, IF_POSITIVE))},
    {"rpushx", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_LIST, .group = "list", .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements given",
     .summary = "Does what RPUSH does if there is such a list.", .syntax = "key element...",
     .value = value_push, EVENTS(EVENT("rpush", LIST, IF_POSITIVE))},
};

const struct command_table list_rows = {.rows = rows, .count = COUNT(rows), .next = &set_rows};
