/* SORT and SORT_RO: their functions, and at the end their rows. sort.h explains patterns that name
 * other keys. */
#include "exec/types/sort/sort_commands.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "exec/types/collections.h"
#include "exec/types/key_prefix.h"
#include "exec/types/list/list_commands.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/places.h"
#include "exec/types/row_words.h"
#include "exec/types/shown_order.h"
#include "exec/types/sort/sort.h"
#include "exec/types/value_kind.h"
#include "exec/types/zset/zset_range.h"
#include "replication/values/elements/elements_fill.h"
#include "replication/values/ring/database.h"

struct sorting {
    struct sort_op *others; /* how other keys are found; NULL: no pattern names any */
    bool descending, by_name, unsorted, stores;
    int64_t offset, limit;       /* a negative limit: all */
    const struct resp_slice *by; /* the pattern that gives the weights; NULL: the elements do */
    size_t gets;                 /* so many values are replied for each element; 0: itself */
    struct buf name, key;        /* owned: those of the last lookup */
    uint64_t found_bytes;
};

struct item {
    struct resp_slice text;
    struct resp_slice weight; /* data is NULL if BY has found none */
    double number;
    uint32_t tie; /* orders items of equal weight, with ALPHA */
};

/* ---- patterns -------------------------------------------------------------------------------- */

static bool is_word(struct resp_slice arg, const char *word) {
    return arg.len == strlen(word) && strncasecmp((const char *)arg.data, word, arg.len) == 0;
}

static const uint8_t *find_star(struct resp_slice pattern) {
    return pattern.len == 0 ? NULL : memchr(pattern.data, '*', pattern.len);
}

/* Moves *at, which is at an option or behind the last, to the pattern of the next BY or GET.
 * False: there is none. */
static bool next_pattern(const struct resp_slice *argv, size_t argc, size_t *at) {
    for (; *at + 1 < argc; ++*at) {
        if (is_word(argv[*at], "by") || is_word(argv[*at], "get")) {
            ++*at;
            return true;
        }
        *at += is_word(argv[*at], "store");
    }
    return false;
}

bool sort_next_prefix(const struct resp_slice *argv, size_t argc, size_t *at,
                      struct resp_slice *prefix) {
    for (*at = *at < 2 ? 2 : *at; next_pattern(argv, argc, at);) {
        const struct resp_slice pattern = argv[(*at)++];
        const uint8_t *star = find_star(pattern);
        if (star != NULL) {
            *prefix = (struct resp_slice){pattern.data, (size_t)(star - pattern.data)};
            return true;
        }
    }
    return false;
}

bool sort_names_keys(const struct resp_slice *argv, size_t argc) {
    struct resp_slice prefix;
    size_t at = 0;
    return sort_next_prefix(argv, argc, &at, &prefix);
}

/* True if every name that begins with `prefix` has the head of the key that is sorted, and keeps
 * it. */
static bool has_same_head(const struct sort_op *sort, struct resp_slice prefix) {
    const struct resp_slice key = sort->op.argv[1];
    const uint32_t database = database_selected(key);
    if (database_spread_of(key) != 0) {
        const struct spread_rule *rule = spread_rule_of_name(sort->spread, database, prefix);
        return spread_rule_is_out(rule) && !rule->is_held;
    }
    for (uint32_t i = 0; i < sort->spread->count; i++) {
        const struct spread_rule *rule = &sort->spread->rules[i];
        if (rule->database == database && (spread_rule_is_out(rule) || rule->is_held) &&
            key_prefix_overlaps(spread_rule_prefix(rule), prefix)) {
            return false;
        }
    }
    return true;
}

/* True if every key that begins with `prefix` is in the slot of the key that is sorted. */
static bool stays_in_slot(const struct sort_op *sort, struct resp_slice prefix) {
    const struct resp_slice key = sort->op.argv[1];
    if (sort->spread != NULL && !has_same_head(sort, prefix)) {
        return false;
    }
    if (database_is_whole(sort->partitioner, database_of(key))) {
        return true;
    }
    const uint8_t *open = prefix.len == 0 ? NULL : memchr(prefix.data, '{', prefix.len);
    const uint8_t *close =
        open == NULL ? NULL : memchr(open, '}', prefix.len - (size_t)(open - prefix.data));
    return close != NULL && close > open + 1 &&
           slot_of_tag(sort->partitioner, prefix.data, prefix.len) ==
               slot_of_key(sort->partitioner, key.data, key.len);
}

/* Puts the element in place of the first '*'; behind "->" stands the field of a hash. */
static enum rd_err make_lookup(struct sorting *sorting, struct resp_slice pattern,
                               struct resp_slice element, struct sort_lookup *out) {
    const struct resp_slice sorted = sorting->others->op.argv[1];
    const uint32_t database = database_selected(sorted);
    const uint8_t *star = find_star(pattern), *end = pattern.data + pattern.len;
    const uint8_t *arrow = memmem(star + 1, (size_t)(end - star - 1), "->", 2);
    *out = (struct sort_lookup){0};
    if (arrow != NULL && arrow + 2 < end) {
        out->field = (struct resp_slice){arrow + 2, (size_t)(end - arrow - 2)};
        end = arrow;
    }
    const struct resp_slice parts[] = {{pattern.data, (size_t)(star - pattern.data)},
                                       element,
                                       {star + 1, (size_t)(end - star - 1)}};
    enum rd_err err = RD_OK;
    buf_truncate(&sorting->name, 0);
    buf_truncate(&sorting->key, 0);
    for (size_t i = 0; i < sizeof parts / sizeof *parts && err == RD_OK; i++) {
        err = buf_append(&sorting->name, parts[i].data, parts[i].len);
    }
    if (err == RD_OK) {
        err = database_append_key(&sorting->key, database, resp_slice_of(&sorting->name));
    }
    if (err == RD_OK && database_spread_of(sorted) != 0) {
        database_swap_head((uint8_t *)buf_data(&sorting->key));
    }
    out->key = buf_len(&sorting->key) == 0 ? resp_slice_text("") : resp_slice_of(&sorting->key);
    return err;
}

/* What a pattern gives for an element; its data is NULL if that is nothing. Error: op->err. */
static struct resp_slice look_up(struct value_op *op, struct sorting *sorting,
                                 struct resp_slice pattern, struct resp_slice element) {
    struct resp_slice value = {0};
    struct sort_lookup lookup;
    if (is_word(pattern, "#")) {
        value = element;
    } else if (find_star(pattern) != NULL) {
        op->err = make_lookup(sorting, pattern, element, &lookup);
        if (op->err == RD_OK) {
            op->err = sorting->others->find(sorting->others, &lookup, &value);
        }
        sorting->found_bytes += lookup.key.len;
    }
    sorting->found_bytes += value.len;
    if (op->err == RD_OK && sorting->found_bytes > SORT_MOST_BYTES) {
        op->err = RD_ETOOLARGE;
    }
    return value;
}

struct resp_slice sort_value_of(const struct sort_lookup *lookup, const struct blob *string,
                                const struct elements *elements) {
    if (lookup->field.len == 0 || string != NULL) {
        bool found = lookup->field.len == 0 && string != NULL;
        return found ? (struct resp_slice){string->bytes, string->len} : (struct resp_slice){0};
    }
    const struct element *field = value_collects(elements) && elements->kind == KIND_HASH
                                      ? elements_find(elements, lookup->field)
                                      : NULL;
    if (field == NULL) {
        return (struct resp_slice){0};
    }
    return field->value.len == 0 ? resp_slice_text("") : field->value;
}

/* ---- arguments ------------------------------------------------------------------------------- */

/* Takes BY or GET with its pattern. */
static bool take_pattern(struct value_op *op, size_t at, struct sorting *sorting) {
    const struct resp_slice *pattern = &op->argv[at + 1];
    const uint8_t *star = find_star(*pattern);
    const bool by = value_arg_is(op, at, "by");
    if (by) {
        sorting->by = pattern;
        sorting->unsorted |= star == NULL;
    } else {
        sorting->gets++;
    }
    if (star != NULL &&
        (sorting->others == NULL ||
         !stays_in_slot(sorting->others,
                        (struct resp_slice){pattern->data, (size_t)(star - pattern->data)}))) {
        value_errorf(op,
                     "ERR %s option of SORT denied in cluster mode: the keys of the pattern may be "
                     "in other slots. Give the pattern and the key one hash tag, as in {t}ids and "
                     "{t}weight:*, or use keys of standalone-port that are not spread",
                     by ? "BY" : "GET");
    }
    return !op->replied;
}

static bool parse(struct value_op *op, struct sorting *out) {
    out->limit = -1;
    for (size_t i = 2; i < op->argc; i++) {
        size_t left = op->argc - i - 1;
        if (value_arg_is(op, i, "asc") || value_arg_is(op, i, "desc")) {
            out->descending = value_arg_is(op, i, "desc");
        } else if (value_arg_is(op, i, "alpha")) {
            out->by_name = true;
        } else if (value_arg_is(op, i, "limit") && left >= 2) {
            if (!value_arg_i64(op, i + 1, NULL, &out->offset) ||
                !value_arg_i64(op, i + 2, NULL, &out->limit)) {
                return false;
            }
            i += 2;
        } else if (value_arg_is(op, i, "store") && left >= 1 && op->name[4] == '\0') {
            out->stores = true;
            i++;
        } else if ((value_arg_is(op, i, "by") || value_arg_is(op, i, "get")) && left >= 1) {
            if (!take_pattern(op, i, out)) {
                return false;
            }
            i++;
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

/* ---- sorting --------------------------------------------------------------------------------- */

static int compare_names(const void *a, const void *b) {
    return resp_slice_compare(((const struct item *)a)->text, ((const struct item *)b)->text);
}

/* Those without a weight come first. Equal ones keep their order, also with DESC. */
static int compare_weights(const void *a, const void *b) {
    const struct item *left = a, *right = b;
    int order = (left->weight.data != NULL) - (right->weight.data != NULL);
    if (left->weight.data != NULL && right->weight.data != NULL) {
        order = resp_slice_compare(left->weight, right->weight);
    }
    return order != 0 ? order : (left->tie > right->tie) - (left->tie < right->tie);
}

static int compare_numbers(const void *a, const void *b) {
    const struct item *left = a, *right = b;
    int order = (left->number > right->number) - (left->number < right->number);
    return order != 0 ? order : compare_names(a, b);
}

/* Parses a number as strtod does, up to a zero byte: an empty text is 0. */
static bool parse_number(struct resp_slice text, double *out) {
    char copy[AMOUNT_TEXT_BYTES], *end;
    size_t len = text.len < sizeof copy ? text.len : sizeof copy - 1;
    if (len > 0) {
        memcpy(copy, text.data, len);
    }
    copy[len] = '\0';
    errno = 0;
    *out = strtod(copy, &end);
    return *end == '\0' && errno != ERANGE && !isnan(*out);
}

/* The indexes or ranks of the elements that are looked at. */
struct window {
    uint32_t first, count;
};

/* Fills in the texts, in the order in which they stand; those of a set, which is taken whole, by
 * name. */
static enum rd_err take_texts(const struct elements *elements, struct window window,
                              struct item *items) {
    const struct zset_range range = {.by = ZSET_BY_RANK,
                                     .start = window.first,
                                     .end = (int64_t)window.first + window.count - 1,
                                     .limit = -1};
    struct zset_found ranks = {0};
    struct shown_order order;
    if (window.count == 0) {
        return RD_OK;
    }
    if (elements->kind == KIND_ZSET) {
        const enum rd_err err = zset_find(elements, &range, &ranks);
        for (uint32_t i = 0; i < ranks.count; i++) {
            items[i].text = ranks.members[i].name;
        }
        zset_found_free(&ranks);
        return err != RD_OK ? err : elements_error(elements);
    }
    if (elements->kind == KIND_LIST) {
        const bool has_all = elements_have_range(elements, window.first, window.count);
        for (uint32_t i = 0; has_all && i < window.count; i++) {
            items[i].text = elements_at(elements, window.first + i)->value;
        }
        return elements_error(elements);
    }
    shown_order_find(elements, false, &order);
    for (uint32_t i = 0; i < order.count; i++) {
        items[i].text = shown_order_at(&order, i)->name;
    }
    shown_order_free(&order);
    return elements_error(elements);
}

/* Takes what is to be sorted; to be freed. NULL: op->err, or the error is written. */
static struct item *take(struct value_op *op, const struct elements *elements, struct window window,
                         struct sorting *sorting) {
    const uint32_t total = window.count;
    struct item *items = calloc((size_t)total + 1, sizeof *items);
    op->err = items == NULL ? RD_ENOMEM : take_texts(elements, window, items);
    for (uint32_t i = 0; i < total && op->err == RD_OK && !op->replied; i++) {
        if (items[i].text.len == 0) {
            items[i].text = resp_slice_text(""); /* not to be taken for nothing */
        }
        items[i].tie = sorting->descending ? total - i : i;
        items[i].weight = sorting->by == NULL || sorting->unsorted
                              ? items[i].text
                              : look_up(op, sorting, *sorting->by, items[i].text);
        if (!sorting->by_name && !sorting->unsorted &&
            !parse_number(items[i].weight, &items[i].number)) {
            value_error(op, "ERR One or more scores can't be converted into double");
        }
    }
    if (op->err != RD_OK || op->replied) {
        free(items);
        return NULL;
    }
    return items;
}

static void order(const struct elements *elements, const struct sorting *sorting,
                  struct item *items, uint32_t total) {
    if (!sorting->unsorted && total > 0) {
        qsort(items, total, sizeof *items, sorting->by_name ? compare_weights : compare_numbers);
    }
    bool turned = sorting->descending && (!sorting->unsorted || elements->kind != KIND_SET);
    for (uint32_t i = 0; turned && i < total / 2; i++) {
        struct item moved = items[i];
        items[i] = items[total - 1 - i];
        items[total - 1 - i] = moved;
    }
}

/* ---- replying -------------------------------------------------------------------------------- */

static bool is_incomplete(const struct sorting *sorting) {
    return sorting->others != NULL && sorting->others->incomplete;
}

/* Appends what is replied for these elements, as struct resp_slice. Error: op->err. */
static void gather(struct value_op *op, struct sorting *sorting, const struct item *items,
                   size_t count, struct buf *values) {
    for (size_t i = 0; i < count && op->err == RD_OK; i++) {
        if (sorting->gets == 0) {
            op->err = buf_append(values, &items[i].text, sizeof items[i].text);
            continue;
        }
        for (size_t at = 2; op->err == RD_OK && next_pattern(op->argv, op->argc, &at); at++) {
            if (value_arg_is(op, at - 1, "get")) {
                const struct resp_slice value = look_up(op, sorting, op->argv[at], items[i].text);
                op->err = op->err != RD_OK ? op->err : buf_append(values, &value, sizeof value);
            }
        }
    }
}

static void store(struct value_op *op, struct resp_slice *values, size_t count) {
    struct rmw_key *place = op->places[0];
    struct elements *to = place->elements;
    resp_write_int(&op->w, (int64_t)count);
    if (count == 0 && place->value == NULL && !value_collects(to)) {
        return;
    }
    for (size_t i = 0; i < count; i++) { /* they may lie in the same place */
        values[i] = elements_keep(to, values[i].data, values[i].len);
    }
    value_clear_place(place);
    to->kind = KIND_LIST;
    for (size_t i = 0; i < count && op->err == RD_OK; i++) {
        op->err = list_push(to, false, values[i]);
    }
}

static void reply(struct value_op *op, struct sorting *sorting, const struct item *items,
                  size_t count) {
    struct buf gathered = {0};
    gather(op, sorting, items, is_incomplete(sorting) ? 0 : count, &gathered);
    struct resp_slice *values = (struct resp_slice *)(void *)gathered.base;
    count = op->err != RD_OK || is_incomplete(sorting) ? 0 : buf_len(&gathered) / sizeof *values;
    if (sorting->stores && op->err == RD_OK) {
        store(op, values, count);
    } else if (op->err == RD_OK) {
        resp_write_array(&op->w, count);
        for (size_t i = 0; i < count; i++) {
            if (values[i].data == NULL) {
                resp_write_null(&op->w);
            } else {
                resp_write_bulk(&op->w, values[i].data, values[i].len);
            }
        }
    }
    buf_free(&gathered);
}

/* How many of `left` elements are within LIMIT. */
static uint64_t count_within_limit(const struct sorting *sorting, uint64_t left) {
    return sorting->limit >= 0 && (uint64_t)sorting->limit < left ? (uint64_t)sorting->limit : left;
}

/* How many lookups there are for `total` elements, of which `count` are replied. */
static uint64_t count_lookups(const struct value_op *op, const struct sorting *sorting,
                              uint64_t total, uint64_t count) {
    uint64_t lookups = sorting->by != NULL && !sorting->unsorted ? total : 0;
    for (size_t at = 2; next_pattern(op->argv, op->argc, &at); at++) {
        lookups += value_arg_is(op, at - 1, "get") && find_star(op->argv[at]) != NULL ? count : 0;
    }
    return lookups;
}

/* Notes that number, and checks it and the size of the reply. Error: op->err. */
static void check_limits(struct value_op *op, const struct sorting *sorting, uint64_t total,
                         uint64_t count) {
    const uint64_t lookups = count_lookups(op, sorting, total, count);
    const uint64_t most_values =
        sorting->stores ? VALUE_MOST_STORED : SORT_MOST_BYTES / sizeof(struct resp_slice);
    if (sorting->others != NULL) {
        sorting->others->lookups = lookups;
    }
    if ((sorting->others != NULL && lookups > sorting->others->most_lookups) ||
        count * sorting->gets > most_values) {
        op->err = RD_ETOOLARGE;
    }
}

/* Tells the caller what follows from the arguments alone, and drops those that it has applied. */
static void share_arguments(const struct value_op *op, struct sorting *sorting) {
    struct sort_op *others = sorting->others;
    others->lookups =
        count_lookups(op, sorting, ELEMENTS_MOST, count_within_limit(sorting, ELEMENTS_MOST));
    /* A set that is stored is sorted in spite of BY. */
    const bool is_plain = sorting->unsorted ? !sorting->stores : sorting->by == NULL;
    others->page = (struct sort_page){.is_plain = is_plain && sorting->limit >= 0,
                                      .descending = sorting->descending,
                                      .by_name = sorting->by_name,
                                      .unsorted = sorting->unsorted,
                                      .offset = sorting->offset,
                                      .limit = sorting->limit};
    if (others->has_page) {
        sorting->unsorted = true;
        sorting->descending = false;
        sorting->offset = 0;
    }
}

static void sort(struct value_op *op, struct sorting *sorting) {
    if (!parse(op, sorting)) {
        return;
    }
    if (sorting->others != NULL) {
        share_arguments(op, sorting);
    }
    if (value_checked(op)) {
        return;
    }
    const struct rmw_key *from = op->places[sorting->stores];
    const struct elements *elements = from->elements;
    if (from->value != NULL || (value_collects(elements) &&
                                (elements->kind == KIND_HASH || elements->kind >= KIND_STREAM))) {
        value_error(op, VALUE_WRONG_TYPE);
        return;
    }
    uint32_t total = elements_count(elements);
    if (total > 0 && elements->kind == KIND_SET && sorting->unsorted && sorting->stores) {
        sorting->unsorted = false; /* so that each time the same comes of it */
        sorting->by_name = true;
        sorting->by = NULL;
    }
    uint64_t first = sorting->offset > 0 ? (uint64_t)sorting->offset : 0;
    first = first < total ? first : total;
    const uint64_t count = count_within_limit(sorting, total - first);
    check_limits(op, sorting, total, count);
    if (op->err == RD_OK && sorting->stores && total > 0 &&
        !elements_expect_copies(elements, count)) {
        op->err = elements_error(elements);
    }
    struct window window = {0, total};
    if (sorting->unsorted && total > 0 && elements->kind != KIND_SET) {
        window.first = (uint32_t)(sorting->descending ? total - first - count : first);
        window.count = (uint32_t)count;
        first = 0;
    }
    struct item *items = op->err == RD_OK ? take(op, elements, window, sorting) : NULL;
    if (items != NULL) {
        order(elements, sorting, items, window.count);
        reply(op, sorting, items + first, count);
    }
    free(items);
    buf_free(&sorting->name);
    buf_free(&sorting->key);
}

void value_sort(struct value_op *op) {
    sort(op, &(struct sorting){0});
}

/* `op` is the first member of a struct sort_op. */
static void sort_with_others(struct value_op *op) {
    sort(op, &(struct sorting){.others = (struct sort_op *)op});
}

enum rd_err sort_run(struct sort_op *sort_op, int proto, struct buf *out) {
    return value_run(sort_with_others, &sort_op->op, proto, out);
}

/* ---- rows ------------------------------------------------------------------------------------ */

static const struct command rows[] = {
    {"sort", ROUTE(SORT), -2, KEYS(1, 1, 1, "RO access"),
     .flags = WRITE | OOM | COMMAND_STORES | COMMAND_WHOLE,
     .acl = COMMAND_ACL_SET | COMMAND_ACL_SORTED_SET | COMMAND_ACL_LIST | COMMAND_ACL_DANGEROUS,
     .group = "generic", .since = "1.0.0",
     .complexity = "O(N*log(N)) where N is the number of elements",
     .summary =
         "Replies the elements of a list, set or sorted set in order, or stores them as a list.",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern]... [order: ASC|DESC] [ALPHA] "
               "[STORE destination]",
     .value = value_sort, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("sortstore", LIST, IF_POSITIVE))},
    {"sort_ro", ROUTE(SORT), -2, KEYS(1, 1, 1, "RO access"), .flags = READS | COMMAND_WHOLE,
     .acl = COMMAND_ACL_SET | COMMAND_ACL_SORTED_SET | COMMAND_ACL_LIST | COMMAND_ACL_DANGEROUS,
     .group = "generic", .since = "7.0.0",
     .complexity = "O(N*log(N)) where N is the number of elements",
     .summary = "Replies the elements of a list, set or sorted set in order.",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern]... [order: ASC|DESC] [ALPHA]",
     .value = value_sort, .joint = VALUE_PLACES},
};

const struct command_table sort_rows = {.rows = rows, .count = COUNT(rows), .next = &list_rows};
