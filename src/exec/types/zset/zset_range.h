/* The members of a sorted set by score and then name, and ranges of them: by rank, score or
 * name, from either end.
 *
 * zset_range.c parses and replies; zset_find.c finds the ranks
 * (values/elements/elements_ranks.h). */
#ifndef RD_EXEC_TYPES_ZSET_ZSET_RANGE_H
#define RD_EXEC_TYPES_ZSET_ZSET_RANGE_H

#include <stddef.h>
#include <stdint.h>

#include "exec/types/value.h"
#include "replication/values/elements/zset_member.h"

enum zset_by { ZSET_BY_RANK, ZSET_BY_SCORE, ZSET_BY_NAME };

struct zset_score_bound {
    double score;
    bool open; /* the bound itself is outside */
};

struct zset_name_bound {
    int end; /* -1: below all names, 1: above all; 0: `name` */
    struct resp_slice name;
    bool open;
};

struct zset_range {
    enum zset_by by;
    bool reverse;       /* from the greatest on */
    int64_t start, end; /* ZSET_BY_RANK; negative: counted from the end */
    struct zset_score_bound least, most;
    struct zset_name_bound first, last;
    int64_t offset, limit; /* of those in the range; a negative limit: all */
};

/* Members that a range has, in the order in which they are replied. */
struct zset_found {
    struct zset_member *members; /* owned; their names last until elements_free */
    uint32_t count;
};

/* Parses a bound: a number, or "(" and one; "-", "+", or "[" or "(" and a name. False if it is
 * none. */
bool zset_parse_score(struct resp_slice text, struct zset_score_bound *out);
bool zset_parse_name(struct resp_slice text, struct zset_name_bound *out);

/* True if `name` is within a lower bound; within an upper one. */
bool zset_name_above(struct resp_slice name, const struct zset_name_bound *bound);
bool zset_name_below(struct resp_slice name, const struct zset_name_bound *bound);

/* Parses two arguments as the bounds of `range->by`, the lower one first. On failure writes the
 * error and returns false. */
bool zset_parse_bounds(struct value_op *op, size_t low, size_t high, struct zset_range *range);

/* What a command of that name (ZREVRANGEBYSCORE...) goes by. */
enum zset_by zset_by_of(const char *name);

/* Parses the arguments of ZRANGE and its relatives from the lower bound, at `first`, on; only
 * plain ZRANGE, and ZRANGESTORE (where `first` is 3), leave it to the arguments what it is by
 * and from which end. `*scores`: WITHSCORES. On failure writes the error and returns false. */
bool zset_parse_range(struct value_op *op, size_t first, struct zset_range *range, bool *scores);

/* Finds what is in the range. `*out` (overwritten) is to be freed with zset_found_free. Error:
 * RD_ENOMEM. */
enum rd_err zset_find(const struct elements *elements, const struct zset_range *range,
                      struct zset_found *out);
void zset_found_free(struct zset_found *found);

/* Writes what was found as ZRANGE does; `scores`: with WITHSCORES. */
void zset_write(struct value_op *op, const struct zset_found *found, bool scores);

/* Counts what is in the range. Errors: those of the elements. */
enum rd_err zset_count(const struct elements *elements, const struct zset_range *range,
                       uint32_t *out);

/* How many members come before the one that has that name and score. */
uint32_t zset_rank(const struct elements *elements, struct resp_slice name, double score);

/* Removes the members with the smallest scores, or the greatest, `count` at most. `*out` and
 * the error are as with zset_find. */
enum rd_err zset_pop(struct elements *elements, bool greatest, int64_t count,
                     struct zset_found *out);

/* Removes it, and counts likewise. */
enum rd_err zset_remove(struct elements *elements, const struct zset_range *range, uint32_t *out);

#endif
