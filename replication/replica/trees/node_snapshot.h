/* Some nodes of one tree, for another thread than the one that has their rows (tree_job.h).
 *
 * That thread reads them as a tree_source, which notes each node that is missing. Only one thread
 * uses a snapshot at a time. */
#ifndef RD_REPLICATION_REPLICA_TREES_NODE_SNAPSHOT_H
#define RD_REPLICATION_REPLICA_TREES_NODE_SNAPSHOT_H

#include "replication/collection/collection.h"

/* A node that could not be used. */
struct tree_damage {
    bool is_found;
    enum collection_tree tree;
    struct buf ends; /* the low end of its range, and behind it the high one */
    size_t low_len;
};

/* Notes a damage in place of the last one. Without memory none is noted. `range` is borrowed. */
void tree_damage_note(struct tree_damage *damage, enum collection_tree tree,
                      struct btree_range range);

/* Borrowed until the next change. */
struct btree_range tree_damage_range(const struct tree_damage *damage);

struct node_snapshot {
    struct tree_source source;       /* first */
    size_t used_count, wanted_count; /* nodes that were asked for; of these, those it lacks */
    struct tree_damage damage;
    /* The rest is private. */
    struct snapshot_slot *slots;
    size_t slot_count, cursor;
    struct arena lent;
};

/* Makes `*snapshot` (overwritten) empty. */
void node_snapshot_init(struct node_snapshot *snapshot);

/* Frees all. On the thread that has the rows. */
void node_snapshot_free(struct node_snapshot *snapshot);

/* Takes references to wanted nodes from `pager`; it asks for `*budget` at most, and lowers that.
 * Errors: RD_EINCOMPLETE: the budget is used up; RD_EAGAIN: all that are left are being fetched;
 * RD_ENOMEM, RD_EIO. */
enum rd_err node_snapshot_fill(struct node_snapshot *snapshot, struct btree_pager *pager,
                               size_t *budget);

#endif
