/* An element of a sorted set (elements.h) with its score as a number. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ZSET_MEMBER_H
#define RD_REPLICATION_VALUES_ELEMENTS_ZSET_MEMBER_H

#include <math.h>

#include "replication/collection/element/score.h"
#include "replication/values/elements/element.h"

struct zset_member {
    struct resp_slice name;
    double score; /* never a NaN */
};

/* The member that an element with this name and value is. A value that is no score counts as 0. */
static inline struct zset_member zset_member_of(struct resp_slice name, struct resp_slice value) {
    const double score = value.len == SCORE_BYTES ? score_get(value.data) : 0;
    return (struct zset_member){name, isnan(score) ? 0 : score};
}

/* The score of an element, likewise. */
static inline double zset_score(const struct element *element) {
    return zset_member_of(element->name, element->value).score;
}

/* Below 0, 0, above 0: `a` comes before `b`, equals it, comes behind it. Also for qsort. */
static inline int zset_member_compare(const void *a, const void *b) {
    const struct zset_member *left = a, *right = b;
    if (left->score != right->score)
        return left->score < right->score ? -1 : 1;
    return resp_slice_compare(left->name, right->name);
}

#endif
