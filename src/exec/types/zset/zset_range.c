/* Arguments and replies of ranges of a sorted set. See zset_range.h. */
#include "exec/types/zset/zset_range.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "replication/collection/element/score.h"

#define LONGEST_BOUND 512 /* digits of a bound */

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
