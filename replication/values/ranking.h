/* Rankings: the members of large sorted sets (large.h) in the order of their scores, in memory.
 *
 * Pages go by the hash of a name, so only a look at all of them tells a rank. A ranking is a copy
 * of their members, page by page, together with one list of all. It is never stored or sent.
 *
 * Nobody has to tell a ranking of a write, a merge or a repair. Each of its pages has a digest of
 * what it holds, made like that in the summaries (summary.h). Before each use the two are compared
 * from the root down, and the pages that differ are read again (large_ranks.c). */
#ifndef RD_REPLICATION_VALUES_RANKING_H
#define RD_REPLICATION_VALUES_RANKING_H

#include "replication/values/page.h"
#include "replication/values/rank_list.h"

/* A member takes so many bytes at least. */
#define RANKING_MEMBER_BYTES 64

struct bundle;

/* Changed only by the functions here. */
struct ranking_page {
    struct ranking_page *parent, *children[PAGE_FAN]; /* the children are owned */
    struct zset_member *members;                      /* owned, like their names; by name */
    uint32_t count, cap;
    uint64_t own_digest;    /* ranking_digest of its members, added up */
    uint64_t total, digest; /* the same two of itself and all below it */
};

struct ranking {
    struct rank_list list;
    struct ranking_page head, root;
    size_t page_bytes;
    struct elements
        doubled;       /* the names that were put into a second page; some are there no more */
    bool lost_doubles; /* for lack of memory it does not have all of them */
    uint64_t too_many; /* so many members did not fit, and it is empty; 0: that is not known */

    /* What `head` was last made from; for whoever fills it. */
    struct bundle *head_bundle; /* a reference; NULL: it is not known */
    uint64_t head_floors;       /* a digest of the floors that went with it */
};

/* Those of a node. Zeroed: there are none. */
struct rankings {
    struct kept_ranking *table; /* the one that was used longest ago comes first */
    size_t bytes;               /* of all, as of their last rankings_count */
};

/* What a member adds to a digest. */
uint64_t ranking_digest(const struct zset_member *member);

/* ---- one ranking. Errors: RD_ENOMEM; digests still tell what it holds ------------------------ */

/* Its page with that id, which is made if need be. NULL: no memory. */
struct ranking_page *ranking_page(struct ranking *ranking, struct page_id id);

/* Copies a member into a page, in the place of the one with its name. */
enum rd_err ranking_put(struct ranking *ranking, struct ranking_page *page,
                        const struct zset_member *member);

/* Removes the member with that name from a page, if there is one. */
void ranking_remove(struct ranking *ranking, struct ranking_page *page, struct resp_slice name);

/* Makes these `count` members, which are by name, the only ones of a page. Of those that it lacks
 * it gets `most` at most. */
enum rd_err ranking_fill(struct ranking *ranking, struct ranking_page *page,
                         const struct zset_member *members, uint32_t count, uint32_t most);

/* Empties a page and all below it, which are freed. NULL is ignored. */
void ranking_clear(struct ranking *ranking, struct ranking_page *page);

/* Finds the members with that name, and returns how many they are: more than one only after a
 * partition (rule 2 in large.h). Their names are borrowed until the next change. */
uint32_t ranking_find(const struct ranking *ranking, struct resp_slice name,
                      struct zset_member out[PAGE_MOST_DEPTH + 2]);

/* Fills `out` with up to `most` names that are in several pages, and returns how many. They are
 * borrowed until the next call. */
uint32_t ranking_doubled(struct ranking *ranking, struct resp_slice *out, uint32_t most);

/* False if no name is in several pages. */
static inline bool ranking_may_have_doubles(const struct ranking *ranking) {
    return elements_count(&ranking->doubled) > 0 || ranking->lost_doubles;
}

/* The memory that it takes. */
size_t ranking_bytes(const struct ranking *ranking);

/* ---- all of them ----------------------------------------------------------------------------- */

/* The ranking of a key, borrowed until it is dropped or trimmed. If there is none, `makes` has an
 * empty one made. NULL: there is none, or no memory. */
struct ranking *rankings_find(struct rankings *rankings, struct resp_slice key, bool makes);

/* To be called when one of them has been changed. */
void rankings_count(struct rankings *rankings, struct ranking *ranking);

/* Frees the ranking of a key, if there is one. */
void rankings_drop(struct rankings *rankings, struct resp_slice key);

/* Frees those that were used longest ago, until the others take `most_bytes` at most. */
void rankings_trim(struct rankings *rankings, size_t most_bytes);

#endif
