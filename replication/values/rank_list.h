/* Members of a sorted set by score and then by name, so that any is found by its rank. Adding or
 * removing one moves a few hundred others at most. */
#ifndef RD_REPLICATION_VALUES_RANK_LIST_H
#define RD_REPLICATION_VALUES_RANK_LIST_H

#include <math.h>

#include "base/err.h"
#include "replication/collection/score.h"
#include "resp/slice.h"

struct zset_member {
    struct resp_slice name;
    double score; /* never a NaN */
};

/* Zeroed: it is empty. Names are borrowed as long as their members are in it. */
struct rank_list {
    uint32_t count;
    /* The rest is private. */
    struct rank_block *blocks;
    uint32_t block_count, block_cap;
    bool numbered; /* each block knows its first rank */
};

/* The member that an element with this name and value is. A value that is no score counts as 0. */
static inline struct zset_member zset_member_of(struct resp_slice name, struct resp_slice value) {
    const double score = value.len == SCORE_BYTES ? score_get(value.data) : 0;
    return (struct zset_member){name, isnan(score) ? 0 : score};
}

/* Below 0, 0, above 0: `a` comes before `b`, equals it, comes behind it. Also for qsort. */
int zset_member_compare(const void *a, const void *b);

/* How many of `count` members in that order come before `member`. */
uint32_t zset_members_before(const struct zset_member *members, uint32_t count,
                             const struct zset_member *member);

/* Frees all; it is empty again. */
void rank_list_free(struct rank_list *list);

/* Adds a member, also beside an equal one. Error: RD_ENOMEM, nothing changed. */
enum rd_err rank_list_add(struct rank_list *list, const struct zset_member *member);

/* Removes the member that has this score and these very bytes as its name. It must be there. */
void rank_list_remove(struct rank_list *list, const struct zset_member *member);

/* How many members come before `member`, which need not be there. */
uint32_t rank_list_before(struct rank_list *list, const struct zset_member *member);

/* The member with `rank` < list->count. Borrowed until the next change. */
const struct zset_member *rank_list_at(struct rank_list *list, uint32_t rank);

/* One that equals `member`, borrowed likewise; or NULL. */
const struct zset_member *rank_list_find(struct rank_list *list, const struct zset_member *member);

/* The memory that it takes, without the names. */
size_t rank_list_bytes(const struct rank_list *list);

#endif
