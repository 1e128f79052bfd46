/* Entries whose waiters were stalled (replica_trees.c) go on. A damaged node is discarded first. */
#include <utlist.h>

#include "replication/replica/joins/entry_trees.h"
#include "replication/replica/joins/long_join.h"
#include "replication/values/object_elements.h"

#ifdef RD_PLANTED_BUGS
static void close_gaps(struct object *object) {
    struct collection *closed = NULL;
    struct vector_room room;
    if (vector_of(&object->version, &room) == RD_OK && object->collection != NULL &&
        collection_set_vector(object->collection, room.vector, &closed) == RD_OK)
        object_set_collection(object, closed);
    vector_room_free(&room);
}
#else
#define close_gaps(object) ((void)0)
#endif

/* ---- damage ---------------------------------------------------------------------------------- */

static void report_damage(struct replica *replica, const struct replica_entry *entry) {
    struct core *core = replica->core;
    core->stats.corrupt_rows++;
    if (entry->hint != NULL)
        replica_hint_lost(replica);
    else
        effects_log(
            core->effects, LOG_WARNING,
            "A part of a stored collection of partition %u (slot %u) is damaged. It will be "
            "repaired from the other replicas",
            slot_partition(entry->slot, core->conf.partitions), entry->slot);
    if (entry->trees->damage.tree == TREE_SCORES)
        return;
    core_begin_incarnation(core);
    if (entry->hint == NULL)
        core_note_loss(core, database_of(replica_name(entry).key));
}

/* The old head names what was lost, so merging it has the other replicas asked for that. Any merge
 * also builds the tree of scores anew. */
static void discard_damaged(struct entry_trees *trees) {
    struct replica *replica = trees->replica;
    struct replica_entry *entry = trees->entry;
    const struct tree_access access = replica_tree_access(replica, entry);
    const struct btree_range range = tree_damage_range(&trees->damage);
    struct collection *next = NULL;
    struct object old = {0};
    trees->damage.is_found = false;
    if (!replica_is_loaded(entry) || !collection_has_nodes(entry->held.collection) ||
        object_copy(&entry->held, &old) != RD_OK)
        return;
    const enum rd_err err =
        collection_discard(old.collection, trees->damage.tree, range, &access, &next);
    trees->damage.is_found |= err == RD_EAGAIN;
    if (err == RD_OK) {
        trees->discards++;
        report_damage(replica, entry);
        object_set_collection(&entry->held, next);
        if (RD_PLANTED(replica->core, DAMAGE_KEEPS_THE_VECTOR))
            close_gaps(&entry->held);
        replica_mark_dirty(replica, entry);
    }
    if (err == RD_OK && entry->hint == NULL)
        (void)replica_merge(replica, entry->key, &old, &(const struct asker){0});
    object_free(&old);
}

/* ---- going on -------------------------------------------------------------------------------- */

static void serve_again(struct entry_trees *trees) {
    struct waiter *stalled = NULL;
    trees->is_due = false;
    if (trees->damage.is_found)
        discard_damaged(trees);
    if (trees->damage.is_found)
        return;
    stalled = trees->stalled;
    trees->stalled = NULL;
    trees->stalled_count = 0;
    trees->entry->holds_up_owners = false;
    replica_admit_all(trees->replica, trees->entry, &stalled);
}

void replica_serve_due(struct replica *replica) {
    replica->has_due = false;
    for (struct entry_trees *trees = replica->waiting, *next; trees != NULL; trees = next) {
        if (trees->is_due)
            serve_again(trees);
        next = trees->next;
        if (trees->stalled == NULL && !trees->is_due && !trees->damage.is_found &&
            trees->long_join == NULL) {
            DL_DELETE(replica->waiting, trees);
            trees->is_listed = false;
            replica_unpin(replica, trees->entry);
        }
    }
}

void replica_tick(struct replica *replica) {
    for (struct entry_trees *trees = replica->waiting; trees != NULL; trees = trees->next) {
        const struct core *core = replica->core;
        if (trees->long_join != NULL && long_join_has_ended(trees->long_join) &&
            (trees->has_changed ||
             core->now.mono_us >= trees->joined_us + core_timeout_us(core, trees->joined_us)))
            entry_trees_end_join(trees); /* nobody will come for it any more */
        if (trees->user.loading == 0 || trees->stalled_count >= ENTRY_MOST_STALLED)
            entry_trees_make_due(trees);
    }
}
