/* Entries whose collections have nodes: reading and storing these, and those who wait for them.
 * See replica.h.
 *
 * A waiter that lacks a node, or writes of another replica, is *stalled*. All stalled waiters of an
 * entry are served again, in their order, when its nodes have come or its pull has ended. */
#include <utlist.h>

#include "replication/core/question.h"
#include "replication/replica/long_join.h"
#include "replication/replica/pulls.h"
#include "replication/replica/replica_private.h"
#include "replication/values/object_elements.h"

#define MOST_STALLED 1024
#define MIRROR_WAIT_SHARE 4 /* of request-timeout */
#define MOST_DAMAGES 4096   /* of one entry; beyond that its disk counts as failed */

struct entry_trees {
    struct tree_user user; /* first: the cache knows its address */
    struct tree_source source;
    struct replica *replica;
    struct replica_entry *entry;
    struct collection *settled; /* a reference: the version whose nodes the cache has; or NULL */
    struct waiter *stalled;     /* list, the newest first */
    uint32_t stalled_count;
    bool is_listed, is_due; /* among the replica's `waiting`, which pins it; to be served again */
    struct entry_trees *prev, *next;
    bool is_pulling, has_pulled_all;
    uint64_t pulls_ended, pull_began_us;
    struct long_join *long_join; /* owned, or NULL */
    uint64_t joined_us;          /* when that has ended */
    struct tree_damage damage;   /* a node that is to be discarded */
    uint32_t damages, discards;  /* so many were found, and given up */
};

/* ---- the source of nodes --------------------------------------------------------------------- */

static struct entry_trees *trees_of_source(struct tree_source *source) {
    return (struct entry_trees *)(void *)((char *)source - offsetof(struct entry_trees, source));
}

static void list_as_waiting(struct entry_trees *trees) {
    if (trees->is_listed)
        return;
    DL_APPEND(trees->replica->waiting, trees);
    trees->is_listed = true;
    trees->entry->pins++;
}

static void make_due(struct entry_trees *trees) {
    list_as_waiting(trees);
    trees->is_due = trees->replica->has_due = true;
}

static void hold_nodes(struct entry_trees *trees) {
    const struct core *core = trees->replica->core;
    trees->user.held_until_us = core->now.mono_us + core_timeout_us(core, core->now.mono_us);
}

void replica_release_nodes(struct replica_entry *entry) {
    if (entry->trees != NULL)
        entry->trees->user.held_until_us = 0;
}

static void on_loaded(struct tree_user *user) {
    struct entry_trees *trees = (struct entry_trees *)user;
    if (trees->entry->holds_up_owners)
        hold_nodes(trees);
    make_due(trees);
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    struct entry_trees *trees = trees_of_source(source);
    const struct node_name name = {tree_id, number, trees->entry->slot};
    if (trees->damages > MOST_DAMAGES)
        return RD_EIO;
    return tree_cache_load(trees->replica->tree_cache, &trees->user, &name, out);
}

/* Without memory the damage is found again. */
static void on_damage(struct tree_source *source, enum collection_tree tree,
                      struct btree_range range) {
    struct entry_trees *trees = trees_of_source(source);
    trees->damages++;
    tree_damage_note(&trees->damage, tree, range);
    make_due(trees);
}

/* NULL without memory. */
static struct entry_trees *open_trees(struct replica *replica, struct replica_entry *entry) {
    if (entry->trees == NULL && (entry->trees = malloc(sizeof *entry->trees)) != NULL)
        *entry->trees = (struct entry_trees){.user.on_loaded = on_loaded,
                                             .source = {load, on_damage},
                                             .replica = replica,
                                             .entry = entry};
    return entry->trees;
}

enum rd_err replica_trees_loaded(struct replica *replica, struct replica_entry *entry) {
    if (!collection_has_nodes(entry->held.collection))
        return RD_OK;
    if (open_trees(replica, entry) == NULL)
        return RD_ENOMEM;
    assert(entry->trees->settled == NULL);
    entry->trees->settled = collection_ref(entry->held.collection);
    return RD_OK;
}

struct tree_access replica_tree_access(struct replica *replica, struct replica_entry *entry) {
    if (replica->tree_cache == NULL)
        return TREE_ACCESS_ONE_LEAF;
    return tree_cache_access(replica->tree_cache,
                             entry->trees != NULL ? &entry->trees->source : NULL,
                             entry->hint != NULL);
}

uint32_t replica_count_discards(const struct replica_entry *entry) {
    return entry->trees != NULL ? entry->trees->discards : 0;
}

bool replica_can_read(const struct replica_entry *entry, const struct object *object) {
    return collection_follows(object->collection,
                              entry->trees != NULL ? entry->trees->settled : NULL);
}

/* ---- storing --------------------------------------------------------------------------------- */

static void change_row(void *arg, uint64_t tree_id, const struct btree_row *row) {
    struct entry_trees *trees = arg;
    const struct node_name name = {tree_id, row->number, trees->entry->slot};
    if (row->fate == BTREE_DROP && RD_PLANTED(trees->replica->core, DELETED_TREE_LEAVES_NODES))
        return;
    tree_cache_change(trees->replica->tree_cache, &trees->user, &name, row->fate, row->row);
}

enum rd_err replica_trees_settle(struct replica *replica, struct replica_entry *entry) {
    struct collection *held = entry->held.collection;
    if (collection_has_nodes(held) && open_trees(replica, entry) == NULL)
        return RD_ENOMEM;
    struct entry_trees *trees = entry->trees;
    struct collection *settled = trees != NULL ? trees->settled : NULL;
    if (held == settled)
        return RD_OK;
    const size_t count = collection_count_rows(held, settled);
    if (count > 0 && tree_cache_reserve(replica->tree_cache, count) != RD_OK)
        return RD_ENOMEM;
    collection_settle(held, settled, change_row, trees);
    replica_release_nodes(entry);
    if (trees != NULL)
        trees->settled = collection_has_nodes(held) ? collection_ref(held) : NULL;
    collection_unref(settled);
    return RD_OK;
}

uint64_t replica_trees_flush(struct replica *replica, struct replica_entry *entry) {
    return entry->trees != NULL && entry->trees->user.dirty != NULL
               ? tree_cache_flush(replica->tree_cache, &entry->trees->user)
               : 0;
}

void replica_trees_fail(struct replica *replica, struct replica_entry *entry) {
    struct entry_trees *trees = entry->trees;
    if (trees == NULL)
        return;
    if (trees->user.dirty != NULL)
        tree_cache_revert(replica->tree_cache, &trees->user);
    collection_unref(trees->settled);
    trees->settled = NULL;
    trees->damage.is_found = false;
}

void replica_trees_free(struct replica *replica, struct replica_entry *entry) {
    struct entry_trees *trees = entry->trees;
    while (trees->stalled != NULL) {
        struct waiter *waiter = trees->stalled;
        trees->stalled = waiter->next;
        replica_waiter_free(replica, waiter);
    }
    if (trees->is_listed)
        DL_DELETE(replica->waiting, trees);
    if (replica->tree_cache != NULL)
        tree_user_free(replica->tree_cache, &trees->user);
    collection_unref(trees->settled);
    buf_free(&trees->damage.ends);
    free(trees);
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Whoever has sent a write has given up on it by then; its pull goes on. A client waits for a
 * mirrored one, so that does not wait for a long pull (transfer_fills_again). */
static bool is_late(const struct entry_trees *trees, const struct waiter *waiter) {
    const struct core *core = trees->replica->core;
    const struct asker *asker = &waiter->asker;
    if (!waiter->has_sent || asker->kind == ASKER_PULL || trees->long_join != NULL)
        return false;
    if (asker->kind == ASKER_PEER && question_origin(asker->id) == QUESTION_MIRROR &&
        trees->is_pulling &&
        core->now.mono_us - trees->pull_began_us >=
            (uint64_t)core->conf.request_timeout_ms * 1000 / MIRROR_WAIT_SHARE)
        return true;
    return core->now.mono_us >= waiter->stalled_us + core_timeout_us(core, waiter->stalled_us);
}

enum rd_err replica_stall(struct replica *replica, struct replica_entry *entry,
                          struct waiter *waiter) {
    struct entry_trees *trees = open_trees(replica, entry);
    const bool is_owners = waiter->asker.kind == ASKER_OWNERS;
    if (trees == NULL)
        return RD_ENOMEM;
    if (trees->stalled_count >= MOST_STALLED && !is_owners && waiter->asker.kind != ASKER_PULL &&
        waiter->asker.kind != ASKER_TREE_JOB)
        return RD_EOVERLOADED;
    if (waiter->stalled_us == 0)
        waiter->stalled_us = most(replica->core->now.mono_us, 1);
    if (is_late(trees, waiter))
        return RD_ELOADING;
    LL_PREPEND(trees->stalled, waiter);
    trees->stalled_count++;
    entry->holds_up_owners |= is_owners;
    list_as_waiting(trees);
    return RD_OK;
}

enum rd_err replica_await(struct replica *replica, struct replica_entry *entry,
                          const struct asker *asker) {
    if (asker->kind == ASKER_OWNERS && entry->holds_up_owners)
        return RD_OK;
    struct waiter *waiter = replica_waiter(replica, REPLICA_LOADED, asker);
    const enum rd_err err = waiter != NULL ? replica_stall(replica, entry, waiter) : RD_ENOMEM;
    if (err != RD_OK)
        replica_waiter_free(replica, waiter);
    return err;
}

bool replica_awaits_nodes(const struct replica_entry *entry) {
    return entry->trees != NULL && entry->trees->stalled != NULL && entry->trees->user.loading > 0;
}

void replica_on_pulled(struct replica *replica, struct replica_entry *entry, bool is_complete) {
    struct entry_trees *trees = entry->trees;
    assert(trees->replica == replica && trees->is_pulling);
    trees->is_pulling = false;
    trees->has_pulled_all = is_complete;
    trees->pulls_ended++;
    make_due(trees);
}

void replica_on_joined(struct replica_entry *entry) {
    entry->trees->joined_us = entry->trees->replica->core->now.mono_us;
    make_due(entry->trees);
}

static void end_long_join(struct entry_trees *trees) {
    struct long_join *join = trees->long_join;
    trees->long_join = NULL;
    long_join_abandon(join);
}

void replica_end_joins(struct replica *replica) {
    for (struct entry_trees *trees = replica->waiting; trees != NULL; trees = trees->next)
        end_long_join(trees);
}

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
    if (entry->trees->damage.tree != TREE_SCORES)
        core_begin_incarnation(core);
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
            core->now.mono_us >= trees->joined_us + core_timeout_us(core, trees->joined_us))
            end_long_join(trees); /* nobody has come for it */
        if (trees->user.loading == 0 || trees->stalled_count >= MOST_STALLED)
            make_due(trees);
    }
}

void replica_touch_stalled(struct replica *replica) {
    for (const struct entry_trees *trees = replica->waiting; trees != NULL; trees = trees->next)
        watched_touch(&replica->core->watched, trees->entry->key);
}

/* ---- joins ----------------------------------------------------------------------------------- */

/* The source after `join->tried` others: the sender's copy, those of the other home replicas, the
 * sender's hint. A hint comes last, since what it has may not fit without them. */
static bool find_source(const struct replica *replica, const struct replica_entry *entry,
                        const struct replica_join *join, const struct object *sent,
                        struct pull_source *out) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count =
        join->needs_sender ? 0 : pulls_list_homes(replica->pulls, entry->slot, homes);
    size_t left = join->tried;
    *out = (struct pull_source){.member = join->sender, .is_background = join->is_background};
    if (!join->is_from_hint && join->sender != MEMBER_SELF && left-- == 0)
        return true;
    for (size_t i = 0; i < count; i++) {
        out->member = homes[i];
        if ((homes[i] != join->sender || join->is_from_hint) && left-- == 0)
            return true;
    }
    out->member = join->sender;
    out->is_hint = true;
    return join->is_from_hint && object_has_nodes(sent) && left == 0;
}

/* True if the pull that this join has begun last has brought all that its sender has. */
static bool has_pulled_sender(const struct entry_trees *trees, const struct replica_join *join) {
    return trees != NULL && join->sender_pull != 0 && trees->pulls_ended == join->sender_pull &&
           trees->has_pulled_all;
}

/* Errors: RD_EAGAIN: a pull is under way; RD_ENOTFOUND: nobody is left to ask; RD_ENOMEM. */
static enum rd_err pull(struct replica *replica, struct replica_entry *entry,
                        const struct object *sent, enum collection_lack lack,
                        struct replica_join *join) {
    struct entry_trees *trees = open_trees(replica, entry);
    struct pull_source source;
    if (trees == NULL)
        return RD_ENOMEM;
    list_as_waiting(trees); /* or a pull that cannot begin would free the entry with its pin */
    if (trees->is_pulling && !join->is_background)
        pulls_hurry(replica->pulls, entry);
    while (!trees->is_pulling) {
        if (replica->pulls == NULL || !find_source(replica, entry, join, sent, &source))
            return RD_ENOTFOUND;
        join->tried++;
        source.wants_all = lack == LACKS_EQUAL;
        trees->pull_began_us = replica->core->now.mono_us;
        trees->is_pulling = pulls_begin(replica->pulls, entry, &source);
        const bool is_sender =
            source.member == join->sender && source.is_hint == join->is_from_hint;
        join->sender_pull = trees->is_pulling && is_sender ? trees->pulls_ended + 1 : 0;
    }
    return RD_EAGAIN;
}

/* An entry has one at a time. Errors: RD_EAGAIN: one runs; as of long_join_start and _take. */
static enum rd_err join_in_background(struct replica *replica, struct replica_entry *entry,
                                      const struct join_operands *operands,
                                      struct replica_joined *out) {
    struct entry_trees *trees = open_trees(replica, entry);
    if (trees == NULL)
        return RD_ENOMEM;
    if (trees->long_join != NULL) {
        if (!long_join_has_ended(trees->long_join))
            return RD_EAGAIN;
        const enum rd_err err = long_join_take(trees->long_join, operands, out);
        end_long_join(trees);
        if (err != RD_ENOTFOUND && !replica_lacks_nodes(err))
            return err;
    }
    if (trees->is_pulling) { /* else a join that waits for that would be made again and again */
        pulls_hurry(replica->pulls, entry);
        return RD_EAGAIN;
    }
    list_as_waiting(trees);
    const enum rd_err err = long_join_start(replica, entry, operands, &trees->long_join);
    return err != RD_OK ? err : RD_EAGAIN;
}

static enum rd_err join_by(struct replica *replica, struct replica_entry *entry,
                           const struct object *base, const struct object *sent,
                           enum gap_policy policy, struct replica_joined *out) {
    if (policy == GAP_STOPS && long_join_is_due(replica, base, sent))
        return join_in_background(replica, entry, &(const struct join_operands){base, sent}, out);
    const struct tree_access access = replica_tree_access(replica, entry);
    enum rd_err err = object_copy(base, &out->object);
    if (err != RD_OK)
        return err;
    err = object_join(&out->object, sent, &access, policy, &out->result);
    if (err != RD_OK)
        object_free(&out->object);
    else if (policy == GAP_IS_TAKEN && RD_PLANTED(replica->core, REPAIR_RAISES_THE_WHOLE_CLOCK))
        close_gaps(&out->object);
    return replica_lacks_nodes(err) ? RD_EAGAIN : err;
}

/* Without it being pulled, a clock stays what it is; a backlog or a digest does not tell. */
static bool lacks_only_what_no_clock_tells(const struct object *base, const struct object *sent) {
    return object_has_nodes(sent) &&
           (sent->collection->roots[TREE_BACKLOG].len > 0 ||
            (base->collection != NULL &&
             ormap_slices_cover(&base->collection->clock, &sent->collection->clock)));
}

enum rd_err replica_join(struct replica *replica, struct replica_entry *entry,
                         const struct object *base, const struct object *sent,
                         struct replica_join *join, struct replica_joined *out) {
    assert(replica_can_read(entry, base));
    if (entry->hint != NULL || join->takes_what_fits)
        return join_by(replica, entry, base, sent, entry->hint != NULL ? GAP_IS_KEPT : GAP_IS_TAKEN,
                       out);
    enum rd_err err = join_by(replica, entry, base, sent, GAP_STOPS, out);
    if (err != RD_OK || out->result.lack == LACKS_NOTHING ||
        (has_pulled_sender(entry->trees, join) && lacks_only_what_no_clock_tells(base, sent)))
        return err;
    object_free(&out->object);
    if (!join->is_all_it_has || !has_pulled_sender(entry->trees, join)) {
        err = pull(replica, entry, sent, out->result.lack, join);
        if (err != RD_ENOTFOUND)
            return err;
        if (join->needs_sender || object_has_nodes(sent))
            return RD_ELOADING;
    }
    join->takes_what_fits = true;
    return join_by(replica, entry, base, sent, GAP_IS_TAKEN, out);
}
