/* Finding, counting and removing ranges of a sorted set. See zset_range.h. */
#include <math.h>
#include <stdlib.h>

#include "exec/types/collections.h"
#include "exec/types/zset/zset_range.h"
#include "replication/values/elements/elements_ranks.h"

/* Members by their ranks. */
struct rank_span {
    uint32_t first, count;
};

static struct zset_member member_at(const struct elements *elements, uint32_t rank) {
    struct zset_member member;
    elements_copy_ranks(elements, rank, 1, &member);
    return member;
}

/* ---- by score -------------------------------------------------------------------------------- */

/* How many members have a lower score; with `or_equal` also those that have this one. */
static uint32_t count_lower(const struct elements *elements, double score, bool or_equal) {
    const struct zset_member bound = {.score = or_equal ? nextafter(score, INFINITY) : score};
    if (or_equal ? score == INFINITY : score == -INFINITY)
        return or_equal ? elements_count(elements) : 0;
    return elements_rank(elements, &bound);
}

static struct rank_span span_of_scores(const struct elements *elements,
                                       const struct zset_range *range) {
    const uint32_t first = count_lower(elements, range->least.score, range->least.open);
    const uint32_t end = count_lower(elements, range->most.score, !range->most.open);
    return (struct rank_span){first, end > first ? end - first : 0};
}

/* ---- by name --------------------------------------------------------------------------------- */

/* How many members are below the bound, or with `or_equal` not above it. All have that score. */
static uint32_t count_names(const struct elements *elements, double score,
                            const struct zset_name_bound *bound, bool or_equal) {
    if (bound->end != 0)
        return bound->end < 0 ? 0 : elements_count(elements);
    const uint32_t rank = elements_rank(elements, &(struct zset_member){bound->name, score});
    return rank + (or_equal && rank < elements_count(elements) &&
                   resp_slice_equal(member_at(elements, rank).name, bound->name));
}

/* Whether the member that is `at` from the end at which the range begins is within the bound at
 * that end (`is_near`), or within the other one. */
static bool is_within(const struct elements *elements, const struct zset_range *range, uint32_t at,
                      bool is_near) {
    const uint32_t rank = range->reverse ? elements_count(elements) - 1 - at : at;
    const struct resp_slice name = member_at(elements, rank).name;
    return is_near != range->reverse ? zset_name_above(name, &range->first)
                                     : zset_name_below(name, &range->last);
}

/* Names say nothing where scores differ; this is what Redis shows of a small set. The result is
 * behind the offset. */
static struct rank_span span_of_unordered_names(const struct elements *elements,
                                                const struct zset_range *range) {
    const uint32_t total = elements_count(elements);
    uint32_t at = 0;
    while (at < total && elements_error(elements) == RD_OK && !is_within(elements, range, at, true))
        at++;
    if (at == total || !is_within(elements, range, at, false) || range->offset < 0 ||
        range->offset >= total - at)
        return (struct rank_span){0};
    at += (uint32_t)range->offset;
    uint32_t end = at;
    while (end < total && end - at != range->limit && elements_error(elements) == RD_OK &&
           is_within(elements, range, end, false))
        end++;
    return (struct rank_span){range->reverse ? total - end : at, end - at};
}

/* ---- ranges ---------------------------------------------------------------------------------- */

static struct rank_span within_limit(struct rank_span span, const struct zset_range *range) {
    if (range->offset < 0 || range->offset >= span.count)
        return (struct rank_span){0};
    const uint32_t left = span.count - (uint32_t)range->offset;
    const uint32_t count = range->limit < 0 || range->limit > left ? left : (uint32_t)range->limit;
    return (struct rank_span){
        span.first + (range->reverse ? left - count : (uint32_t)range->offset), count};
}

static struct rank_span span_of_names(const struct elements *elements,
                                      const struct zset_range *range) {
    const struct zset_member lowest = member_at(elements, 0);
    const struct zset_member highest = member_at(elements, elements_count(elements) - 1);
    if (!zset_name_above(highest.name, &range->first) ||
        !zset_name_below(lowest.name, &range->last))
        return (struct rank_span){0};
    if (lowest.score != highest.score)
        return span_of_unordered_names(elements, range);
    const uint32_t first = count_names(elements, lowest.score, &range->first, range->first.open);
    const uint32_t end = count_names(elements, lowest.score, &range->last, !range->last.open);
    return within_limit((struct rank_span){first, end > first ? end - first : 0}, range);
}

/* Empty after an error. */
static struct rank_span span_of(const struct elements *elements, const struct zset_range *range) {
    const uint32_t total = elements_count(elements);
    struct rank_span span = {0};
    if (total == 0)
        return span;
    if (range->by == ZSET_BY_RANK) {
        span.count = collection_range(range->start, range->end, total, &span.first);
        span.first = range->reverse ? total - span.first - span.count : span.first;
    } else if (range->by == ZSET_BY_SCORE) {
        span = within_limit(span_of_scores(elements, range), range);
    } else {
        span = span_of_names(elements, range);
    }
    return elements_error(elements) == RD_OK ? span : (struct rank_span){0};
}

static enum rd_err copy_span(const struct elements *elements, struct rank_span span, bool reverse,
                             struct zset_found *out) {
    struct zset_member *members = malloc(((size_t)span.count + 1) * sizeof *members);
    if (members == NULL)
        return RD_ENOMEM;
    elements_copy_ranks(elements, span.first, span.count, members);
    for (uint32_t i = 0; reverse && i < span.count / 2; i++) {
        const struct zset_member moved = members[i];
        members[i] = members[span.count - 1 - i];
        members[span.count - 1 - i] = moved;
    }
    *out = (struct zset_found){members, elements_error(elements) == RD_OK ? span.count : 0};
    return RD_OK;
}

enum rd_err zset_find(const struct elements *elements, const struct zset_range *range,
                      struct zset_found *out) {
    return copy_span(elements, span_of(elements, range), range->reverse, out);
}

enum rd_err zset_count(const struct elements *elements, const struct zset_range *range,
                       uint32_t *out) {
    *out = span_of(elements, range).count;
    return elements_error(elements);
}

uint32_t zset_rank(const struct elements *elements, struct resp_slice name, double score) {
    return elements_rank(elements, &(struct zset_member){name, score});
}

enum rd_err zset_remove(struct elements *elements, const struct zset_range *range, uint32_t *out) {
    const struct rank_span span = span_of(elements, range);
    elements_remove_ranks(elements, span.first, span.count);
    *out = span.count;
    return elements_error(elements);
}

enum rd_err zset_pop(struct elements *elements, bool greatest, int64_t count,
                     struct zset_found *out) {
    const struct zset_range range = {.by = ZSET_BY_RANK, .reverse = greatest, .end = count - 1};
    const struct rank_span span = count > 0 ? span_of(elements, &range) : (struct rank_span){0};
    const enum rd_err err = copy_span(elements, span, greatest, out);
    if (err == RD_OK)
        elements_remove_ranks(elements, span.first, out->count);
    return err;
}
