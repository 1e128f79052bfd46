/* Stores the nodes of a large version ahead of its head, a portion with each commit.
 *
 * In one commit they would stop the event loop, and all writes behind them. So a job copies on
 * write (`first_number` of struct tree_access): its nodes have numbers that no stored head leads
 * to, and can be written at any time. Each portion comes with a list of its nodes (node_list.h).
 * The commit of the head removes these lists, and adds those of the nodes that were replaced.
 *
 * If that commit never comes, as after a crash, dropped_trees.h erases what the lists name.
 *
 *     portions are committed --> the version is settled --> its head is committed --> ended
 *                            \-> nobody else has it any more ----------------------->
 */
#ifndef RD_REPLICATION_REPLICA_TREES_STAGING_H
#define RD_REPLICATION_REPLICA_TREES_STAGING_H

#include "replication/replica/trees/tree_cache.h"

struct stage;

/* Zeroed but for the first: no version is staged. */
struct staging {
    struct tree_cache *cache; /* borrowed */
    struct tree_user user;    /* whose changes are the portion */
    struct stage *stages;     /* list, owned */
    struct stage *writing;    /* the one whose portion is on its way; or NULL */
    uint64_t ended_count;
};

/* Frees all. */
void staging_free(struct staging *staging);

/* Begins the next portion of a version that a job has made, and returns how many nodes it has. None
 * may be on its way. 0: no portion is left, or the version is small, or memory or the disk has
 * failed; what is not staged goes with the head. Takes a reference to `version`. */
size_t staging_begin_portion(struct staging *staging, struct collection *version, uint16_t slot);

/* True if staging_flush has something to emit. */
static inline bool staging_is_dirty(const struct staging *staging) {
    return staging->user.dirty != NULL;
}

/* Emits the portion as part of the next commit. False: there is none. */
bool staging_flush(struct staging *staging);

/* A commit has ended. True if it had the portion. */
bool staging_stored(struct staging *staging, enum rd_err err);

/* `user` is about to call collection_settle with these two. */
void staging_settle(struct staging *staging, const struct tree_user *user,
                    const struct collection *version, const struct collection *stored);

/* Emits the lists of what `user` has settled, as part of the commit of its head. */
void staging_flush_settled(struct staging *staging, const struct tree_user *user);

/* What `user` has settled, and not flushed, is not going to be committed. */
void staging_revert(struct staging *staging, const struct tree_user *user);

/* Gives up the versions that nobody else has. To be called about each PEERS_TICK_US. */
void staging_tick(struct staging *staging);

/* True if staged nodes of that tree may still get their head. */
bool staging_has_tree(const struct staging *staging, uint64_t tree_id);

#endif
