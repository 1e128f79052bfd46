/* The order of a sorted set. Not here: commands and their replies. */
#include "exec/types/zset_range.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "replication/collection/score.h"
#include "replication/values/large.h"
#include "replication/values/ranks.h"

#define LONGEST_BOUND 512 /* digits of a bound */

/* Of the members that one command takes from the order of a sorted set with pages. */
#define MOST_RANKED_BYTES (UINT64_C(256) << 20)

/* ---- members --------------------------------------------------------------------------------- */

void zset_put(struct elements *elements, struct resp_slice member, double score) {
    uint8_t bytes[SCORE_BYTES];
    score_put(bytes, score + 0.0); /* makes 0 of -0 */
    elements_put(elements, member, elements_keep(elements, bytes, sizeof bytes), 0);
}

/* ---- arguments ------------------------------------------------------------------------------- */

/* As strtod does with what stands before the first zero byte: Redis looks no further. */
bool zset_parse_score(struct resp_slice text, struct zset_score_bound *out) {
    char copy[LONGEST_BOUND], *end;
    if (text.len >= sizeof copy) {
        return false;
    }
    if (text.len > 0) {
        memcpy(copy, text.data, text.len);
    }
    copy[text.len] = '\0';
    out->open = copy[0] == '(';
    out->score = strtod(copy + out->open, &end);
    return *end == '\0' && !isnan(out->score);
}

bool zset_parse_name(struct resp_slice text, struct zset_name_bound *out) {
    if (text.len == 0) {
        return false;
    }
    uint8_t first = text.data[0];
    *out = (struct zset_name_bound){.name = {text.data + 1, text.len - 1}, .open = first == '('};
    if (first == '-' || first == '+') {
        out->end = first == '-' ? -1 : 1;
        return text.len == 1;
    }
    return first == '(' || first == '[';
}

bool zset_parse_bounds(struct value_op *op, size_t low, size_t high, struct zset_range *range) {
    switch (range->by) {
    case ZSET_BY_RANK:
        return value_arg_i64(op, low, NULL, &range->start) &&
               value_arg_i64(op, high, NULL, &range->end);
    case ZSET_BY_SCORE:
        if (!zset_parse_score(op->argv[low], &range->least) ||
            !zset_parse_score(op->argv[high], &range->most)) {
            value_error(op, "ERR min or max is not a float");
            return false;
        }
        return true;
    case ZSET_BY_NAME:
        break;
    }
    if (!zset_parse_name(op->argv[low], &range->first) ||
        !zset_parse_name(op->argv[high], &range->last)) {
        value_error(op, "ERR min or max not valid string range item");
        return false;
    }
    return true;
}

enum zset_by zset_by_of(const char *name) {
    return strstr(name, "byscore") != NULL ? ZSET_BY_SCORE
           : strstr(name, "bylex") != NULL ? ZSET_BY_NAME
                                           : ZSET_BY_RANK;
}

/* Parses LIMIT offset count at argument `index`. */
static bool parse_limit(struct value_op *op, size_t index, struct zset_range *range) {
    return value_arg_i64(op, index + 1, NULL, &range->offset) &&
           value_arg_i64(op, index + 2, NULL, &range->limit);
}

bool zset_parse_range(struct value_op *op, size_t first, struct zset_range *range, bool *scores) {
    bool store = first > 2, chosen = false;
    bool plain = store || strcmp(op->name, "zrange") == 0;
    *range = (struct zset_range){
        .by = zset_by_of(op->name), .reverse = strncmp(op->name, "zrev", 4) == 0, .limit = -1};
    *scores = false;
    for (size_t i = first + 2; i < op->argc; i++) {
        if (!store && value_arg_is(op, i, "withscores")) {
            *scores = true;
        } else if (value_arg_is(op, i, "limit") && op->argc - i > 2) {
            if (!parse_limit(op, i, range)) {
                return false;
            }
            i += 2;
        } else if (plain && !range->reverse && value_arg_is(op, i, "rev")) {
            range->reverse = true;
        } else if (plain && !chosen &&
                   (value_arg_is(op, i, "bylex") || value_arg_is(op, i, "byscore"))) {
            range->by = value_arg_is(op, i, "bylex") ? ZSET_BY_NAME : ZSET_BY_SCORE;
            chosen = true;
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    if (range->limit != -1 && range->by == ZSET_BY_RANK) {
        value_error(op, "ERR syntax error, LIMIT is only supported in combination with either "
                        "BYSCORE or BYLEX");
        return false;
    }
    if (*scores && range->by == ZSET_BY_NAME) {
        value_error(op, "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
        return false;
    }
    bool swapped = range->reverse && range->by != ZSET_BY_RANK;
    return zset_parse_bounds(op, first + swapped, first + !swapped, range);
}

/* Below 0, 0, above 0: `name` is below, at, above the bound. */
static int name_compare(struct resp_slice name, const struct zset_name_bound *bound) {
    return bound->end != 0 ? -bound->end : resp_slice_compare(name, bound->name);
}

bool zset_name_above(struct resp_slice name, const struct zset_name_bound *bound) {
    int order = name_compare(name, bound);
    return bound->open ? order > 0 : order >= 0;
}

bool zset_name_below(struct resp_slice name, const struct zset_name_bound *bound) {
    int order = name_compare(name, bound);
    return bound->open ? order < 0 : order <= 0;
}

/* ---- replies --------------------------------------------------------------------------------- */

void zset_found_free(struct zset_found *found) {
    free(found->members);
    *found = (struct zset_found){0};
}

void zset_write(struct value_op *op, const struct zset_found *found, bool scores) {
    bool nested = scores && op->w.proto == 3;
    resp_write_array(&op->w, scores && !nested ? 2 * (size_t)found->count : found->count);
    for (uint32_t i = 0; i < found->count; i++) {
        const struct zset_member *member = &found->members[i];
        if (nested) {
            resp_write_array(&op->w, 2);
        }
        resp_write_bulk(&op->w, member->name.data, member->name.len);
        if (scores) {
            resp_write_double(&op->w, member->score);
        }
    }
}

/* ---- the order of elements without `has_trees`: all the rest --------------------------------- */

static bool score_fits(const struct zset_range *range, double score) {
    bool above = range->least.open ? score > range->least.score : score >= range->least.score;
    bool below = range->most.open ? score < range->most.score : score <= range->most.score;
    return above && below;
}

static void swap(struct zset_item *a, struct zset_item *b) {
    struct zset_item moved = *a;
    *a = *b;
    *b = moved;
}

static const struct zset_item *middle_of(const struct zset_item *a, const struct zset_item *b,
                                         const struct zset_item *c) {
    if (zset_item_before(a, b) == zset_item_before(b, c)) {
        return b;
    }
    return zset_item_before(a, b) == zset_item_before(a, c) ? c : a;
}

/* Moves the first `k` of the order to the front (Hoare's selection; the middle of three bounds
 * the usual bad cases, and what is left is sorted). */
static void select_first(struct zset_item *items, uint32_t count, uint32_t k) {
    for (int rounds = 0; k > 0 && k < count; rounds++) {
        if (count < 64 || rounds > 64) {
            qsort(items, count, sizeof *items, zset_item_compare);
            return;
        }
        const struct zset_item pivot = *middle_of(&items[0], &items[count / 2], &items[count - 1]);
        uint32_t low = 0, high = count - 1;
        for (;; low++, high--) {
            while (zset_item_before(&items[low], &pivot)) {
                low++;
            }
            while (zset_item_before(&pivot, &items[high])) {
                high--;
            }
            if (low >= high) {
                break;
            }
            swap(&items[low], &items[high]);
        }
        uint32_t left = high + 1; /* all of these come before the others */
        if (k <= left) {
            count = left;
        } else {
            items += left;
            count -= left;
            k -= left;
        }
    }
}

/* For so few that a call for each comparison would cost more than moving them one by one. */
static void sort_few(struct zset_item *items, uint32_t count) {
    for (uint32_t i = 1; i < count; i++) {
        for (uint32_t at = i; at > 0 && zset_item_before(&items[at], &items[at - 1]); at--) {
            swap(&items[at], &items[at - 1]);
        }
    }
}

/* Puts the members from `first` on, `count` of them, where they belong in the order of all. */
static void order_part(struct zset_item *items, uint32_t total, uint32_t first, uint32_t count) {
    if (total <= 32) {
        sort_few(items, total);
        return;
    }
    select_first(items, total, first);
    select_first(items + first, total - first, count);
    qsort(items + first, count, sizeof *items, zset_item_compare);
}

/* How many members have to be looked at where there are no ranks. Of a set with pages none: the
 * command is computed again when its order is at hand. */
static uint32_t count_unranked(const struct elements *elements) {
    return elements->source != NULL && elements->source->rank != NULL ? 0
                                                                      : elements_count(elements);
}

uint32_t old_zset_rank(const struct elements *elements, struct resp_slice name, double score) {
    struct ranks ranks;
    if (ranks_of(elements, &ranks)) {
        return ranks_before(&ranks, &(struct zset_member){name, score});
    }
    const struct zset_item own = {score, elements_index(elements, name)};
    uint32_t total = count_unranked(elements), below = 0;
    for (uint32_t i = 0; i < total; i++) {
        below +=
            zset_item_before(&(struct zset_item){zset_score(elements_at(elements, i)), i}, &own);
    }
    return below;
}

/* All members, or those whose scores are in the range. */
struct members {
    uint32_t total;
    struct zset_item *own; /* owned, and in no order yet. NULL: the node has their order, */
    struct ranks ranks;    /* which is this: */
    uint32_t first;        /* they are those from this rank on */
};

/* How many members have a lower score; with `or_equal` also those that have this one. */
static uint32_t count_lower(const struct ranks *ranks, double score, bool or_equal) {
    const struct zset_member bound = {.score = or_equal ? nextafter(score, INFINITY) : score};
    return or_equal && score == INFINITY ? ranks_count(ranks) : ranks_before(ranks, &bound);
}

static void take_ranked(const struct zset_range *range, struct members *all) {
    uint32_t end = ranks_count(&all->ranks);
    if (range->by == ZSET_BY_SCORE) {
        all->first = count_lower(&all->ranks, range->least.score, range->least.open);
        end = count_lower(&all->ranks, range->most.score, !range->most.open);
    }
    all->total = end > all->first ? end - all->first : 0;
}

static enum rd_err take(const struct elements *elements, const struct zset_range *range,
                        struct members *out) {
    *out = (struct members){0};
    if (ranks_of(elements, &out->ranks)) {
        take_ranked(range, out);
        return RD_OK;
    }
    uint32_t total = count_unranked(elements), taken = 0;
    struct zset_item *items = calloc((size_t)total + 1, sizeof *items);
    if (items == NULL) {
        return RD_ENOMEM;
    }
    for (uint32_t i = 0; i < total; i++) {
        double score = zset_score(elements_at(elements, i));
        if (range->by != ZSET_BY_SCORE || score_fits(range, score)) {
            items[taken++] = (struct zset_item){.score = score, .index = i};
        }
    }
    *out = (struct members){.total = taken, .own = items};
    return RD_OK;
}

/* Fills `out` with `count` of them from `first` on, which must be in order. */
static void copy_members(const struct elements *elements, const struct members *all, uint32_t first,
                         uint32_t count, struct zset_member *out) {
    if (all->own == NULL) {
        ranks_copy(&all->ranks, all->first + first, count, out);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct zset_item *item = &all->own[first + i];
        out[i] = (struct zset_member){elements_at(elements, item->index)->name, item->score};
    }
}

static struct zset_member member_at(const struct elements *elements, const struct members *all,
                                    uint32_t at) {
    struct zset_member member;
    copy_members(elements, all, at, 1, &member);
    return member;
}

/* The name that is at `at` from the end at which the range begins. */
static struct resp_slice name_at(const struct elements *elements, const struct zset_range *range,
                                 const struct members *all, uint32_t at) {
    return member_at(elements, all, range->reverse ? all->total - 1 - at : at).name;
}

/* Is `name` beyond the bound from which the range is gone through, and not yet beyond the other
 * one? */
static bool begins(const struct zset_range *range, struct resp_slice name) {
    return range->reverse ? zset_name_below(name, &range->last)
                          : zset_name_above(name, &range->first);
}

static bool goes_on(const struct zset_range *range, struct resp_slice name) {
    return range->reverse ? zset_name_above(name, &range->first)
                          : zset_name_below(name, &range->last);
}

/* The first place from `at` on, counted as by name_at, of whose name `test` does not say `wanted`.
 * Members with one score stand in the order of their names, and are searched by halves. */
static uint32_t pass_names(const struct elements *elements, const struct zset_range *range,
                           const struct members *all, uint32_t at,
                           bool (*test)(const struct zset_range *, struct resp_slice),
                           bool wanted) {
    const bool by_halves =
        member_at(elements, all, 0).score == member_at(elements, all, all->total - 1).score;
    for (uint32_t end = all->total; at < end;) {
        uint32_t next = by_halves ? at + (end - at) / 2 : at;
        if (test(range, name_at(elements, range, all, next)) == wanted) {
            at = next + 1;
        } else {
            end = next;
        }
    }
    return at;
}

/* Where the members with names in the range begin in the order, behind its offset, and how many
 * follow each other. Names say nothing where scores differ; then this is what Redis shows. */
static uint32_t find_names(const struct elements *elements, const struct zset_range *range,
                           const struct members *all, uint32_t *first) {
    const uint32_t total = all->total;
    *first = 0;
    if (total == 0 || !zset_name_above(member_at(elements, all, total - 1).name, &range->first) ||
        !zset_name_below(member_at(elements, all, 0).name, &range->last)) {
        return 0;
    }
    uint32_t at = pass_names(elements, range, all, 0, begins, false);
    if (at == total || !goes_on(range, name_at(elements, range, all, at))) {
        return 0;
    }
    bool none = range->offset < 0 || range->offset >= total - at;
    at = none ? total : at + (uint32_t)range->offset;
    uint32_t count = pass_names(elements, range, all, at, goes_on, true) - at;
    *first = range->reverse ? total - at - count : at;
    return count;
}

/* Orders what the range needs, and says which part of `all` it is, before its limit, and the
 * offset of scores. */
static uint32_t find_part(const struct elements *elements, const struct zset_range *range,
                          const struct members *all, uint32_t *first) {
    const uint32_t total = all->total;
    struct zset_item *items = all->own;
    uint32_t count;
    *first = 0;
    switch (range->by) {
    case ZSET_BY_RANK:
        count = collection_range(range->start, range->end, total, first);
        *first = range->reverse ? total - *first - count : *first;
        return count;
    case ZSET_BY_SCORE:
        return total;
    case ZSET_BY_NAME:
        break;
    }
    for (uint32_t i = 1; items != NULL && i < total; i++) { /* mostly they stand in order */
        if (!zset_item_before(&items[i - 1], &items[i])) {
            qsort(items, total, sizeof *items, zset_item_compare);
            break;
        }
    }
    return find_names(elements, range, all, first);
}

enum rd_err old_zset_count(const struct elements *elements, const struct zset_range *range,
                           uint32_t *out) {
    struct members all;
    uint32_t first;
    enum rd_err err = take(elements, range, &all);
    if (err == RD_OK) {
        *out = find_part(elements, range, &all, &first);
        free(all.own);
    }
    return err;
}

/* As find_part, and within the offset and the limit. */
static uint32_t find_limited(const struct elements *elements, const struct zset_range *range,
                             const struct members *all, uint32_t *first) {
    uint32_t count = find_part(elements, range, all, first);
    if (range->by == ZSET_BY_RANK) {
        return count;
    }
    int64_t offset = range->by == ZSET_BY_SCORE ? range->offset : 0;
    bool none = offset < 0 || offset >= count;
    uint32_t skipped = none ? count : (uint32_t)offset, left = count - skipped;
    uint32_t wanted = range->limit < 0 || range->limit > left ? left : (uint32_t)range->limit;
    *first += range->reverse ? left - wanted : skipped;
    return wanted;
}

/* Finds the range from its lowest member on. `*ranks`: those that it is taken from, or zeroed. */
static enum rd_err find_once(const struct elements *elements, const struct zset_range *range,
                             struct zset_found *out, struct ranks *ranks) {
    struct members all;
    uint32_t first;
    enum rd_err err = take(elements, range, &all);
    if (err != RD_OK) {
        return err;
    }
    uint32_t count = find_limited(elements, range, &all, &first);
    if (count > LARGE_MOST_AT_ONCE && !elements_have_all(elements)) {
        count = 0;
    }
    struct zset_member *members = malloc(((size_t)count + 1) * sizeof *members);
    if (members != NULL && all.own != NULL) {
        order_part(all.own, all.total, first, count);
    }
    if (members != NULL) {
        copy_members(elements, &all, first, count, members);
        *out = (struct zset_found){.members = members, .count = count};
    }
    *ranks = all.ranks;
    free(all.own);
    return members != NULL ? RD_OK : RD_ENOMEM;
}

/* Asks the elements for the names that the ranks have twice. Returns whether that has changed the
 * ranks. */
static bool settle_doubles(const struct elements *elements, const struct ranks *ranks,
                           const struct zset_found *found) {
    if (ranks->ranking == NULL) {
        return false;
    }
    const uint32_t untaken = elements->source->count;
    for (uint32_t i = 0; i < found->count; i++) {
        if (ranks_is_doubled(ranks, found->members[i].name)) {
            (void)elements_find(elements, found->members[i].name);
        }
    }
    return elements->source->count < untaken;
}

static uint64_t name_bytes(const struct zset_found *found) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < found->count; i++) {
        bytes += found->members[i].name.len;
    }
    return bytes;
}

enum rd_err old_zset_find(const struct elements *elements, const struct zset_range *range,
                          struct zset_found *out) {
    struct ranks ranks;
    enum rd_err err = find_once(elements, range, out, &ranks);
    while (err == RD_OK && settle_doubles(elements, &ranks, out)) {
        zset_found_free(out);
        err = find_once(elements, range, out, &ranks);
    }
    if (err == RD_OK && ranks.ranking != NULL && name_bytes(out) > MOST_RANKED_BYTES) {
        zset_found_free(out);
        return RD_ETOOLARGE;
    }
    for (uint32_t i = 0; err == RD_OK && range->reverse && i < out->count / 2; i++) {
        const struct zset_member moved = out->members[i];
        out->members[i] = out->members[out->count - 1 - i];
        out->members[out->count - 1 - i] = moved;
    }
    return err;
}

/* Finds missing pages in far less time than it would take to remove many members in vain. */
static bool have_pages(const struct elements *elements, const struct zset_found *found) {
    struct elements_source *source = elements->source;
    bool all = true;
    source->bulk = found->count > source->bulk ? found->count : source->bulk;
    for (uint32_t i = 0; i < found->count; i++) {
        all &= source->expect(source, found->members[i].name);
    }
    return all;
}

static void remove_found(struct elements *elements, const struct zset_found *found) {
    if (elements->source != NULL && found->count >= ELEMENTS_BULK && !have_pages(elements, found)) {
        elements_note(elements, RD_EAGAIN);
        return;
    }
    for (uint32_t i = 0; i < found->count; i++) {
        elements_remove(elements, found->members[i].name);
    }
}

enum rd_err old_zset_pop(struct elements *elements, bool greatest, int64_t count,
                         struct zset_found *out) {
    struct zset_range range = {.by = ZSET_BY_RANK, .reverse = greatest, .end = count - 1};
    *out = (struct zset_found){0};
    enum rd_err err = count > 0 ? old_zset_find(elements, &range, out) : RD_OK;
    remove_found(elements, out);
    return err;
}

enum rd_err old_zset_remove(struct elements *elements, const struct zset_range *range,
                            uint32_t *out) {
    struct zset_found found = {0};
    enum rd_err err = old_zset_find(elements, range, &found);
    remove_found(elements, &found);
    *out = found.count;
    zset_found_free(&found);
    return err;
}
