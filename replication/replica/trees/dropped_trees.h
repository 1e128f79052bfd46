/* Erases the subtrees that collections have dropped unread, as by DEL or LTRIM.
 *
 * The commit that drops one lists its top node in SPACE_DROPPED_NODES. Each round takes some of
 * these, erases them and their leaves, and lists their other children in their place. It also
 * erases the single nodes of lists (node_list.h), unless they are staged for a head that may still
 * come. */
#ifndef RD_REPLICATION_REPLICA_TREES_DROPPED_TREES_H
#define RD_REPLICATION_REPLICA_TREES_DROPPED_TREES_H

#include "replication/replica/trees/node_list.h"
#include "replication/replica/trees/staging.h"

#define DROPPED_TREES_AT_ONCE 8

struct dropped_trees {
    struct tree_user user;         /* first: the cache knows its address */
    struct tree_cache *cache;      /* borrowed */
    const struct staging *staging; /* borrowed */
    uint64_t ended_stages;         /* its `ended_count` when the last page was asked for */
    bool may_have_work;            /* no pass has shown the list to be empty since it last grew */
    uint64_t scan;                 /* the number of the last page that was asked for */
    bool is_scanning, is_committing;
    struct blob *after_key; /* a reference: the pass goes on behind this; NULL: it begins */
    uint16_t after_slot;
    struct node_name tops[DROPPED_TREES_AT_ONCE];       /* of this round */
    struct node_list_name lists[DROPPED_TREES_AT_ONCE]; /* likewise */
    size_t top_count, list_count;
};

/* Borrows `staging` and its cache for its life. */
void dropped_trees_init(struct dropped_trees *dropped, const struct staging *staging);

/* Frees all. */
void dropped_trees_free(struct dropped_trees *dropped);

/* Goes on, if there is something to do. To be called about each PEERS_TICK_US. */
void dropped_trees_tick(struct dropped_trees *dropped);

/* A page of the scan `number`. */
void dropped_trees_scanned(struct dropped_trees *dropped, uint64_t number, enum rd_err err,
                           const struct scanned_row *rows, size_t count, bool is_end);

/* True if dropped_trees_flush has something to emit. */
static inline bool dropped_trees_are_dirty(const struct dropped_trees *dropped) {
    return dropped->user.dirty != NULL || dropped->list_count > 0;
}

/* Emits the changes of a round as part of the next commit. False: there are none. */
bool dropped_trees_flush(struct dropped_trees *dropped);

/* A commit has ended, and the cache has been told. */
void dropped_trees_stored(struct dropped_trees *dropped, enum rd_err err);

#endif
