/* The batch of each turn: what goes into it, and who is told when it is stored.
 *
 * Invariant: no batch is emitted before the one before it has completed. */
#include <assert.h>

#include "compat/owner/conversions.h"
#include "replication/node/node_private.h"
#include "replication/owner/common/huge_work.h"
#include "replication/owner/work_left.h"
#include "replication/requests/common/syncs.h"
#include "replication/requests/read/op_sync.h"

#define LARGE_BATCH_BYTES (1U << 20) /* if such a commit takes long, the disk need not be slow */

#define PROBE_US 1000000 /* between two looks at a store that takes no writes */

/* Emits the birth's row as part of a batch. */
static bool flush_birth(struct node *node, struct open_batch *batch) {
    struct buf bytes = {0};
    const bool ok = birth_flush(&node->birth, &bytes) == RD_OK &&
                    core_put_meta(&node->core, "birth", resp_slice_of(&bytes));
    if (ok) {
        batch->birth = true;
        batch->birth_row = node->birth.row_flushed;
    } else {
        birth_stored(&node->birth, node->birth.row_flushed, false);
    }
    buf_free(&bytes);
    return ok;
}

/* While the store takes no writes: true if it is time to try again, by a commit that may be
 * empty. */
static bool must_probe(struct node *node) {
    if (node->core.store_err == RD_OK || node->batch.token != 0 ||
        node->next_probe_us > node->core.now.mono_us)
        return false;
    node->next_probe_us = node->core.now.mono_us + PROBE_US;
    return true;
}

/* What the node keeps for itself is not tried in each turn while the store takes no writes: every
 * failure would begin the next. */
static bool may_try_store(const struct node *node) {
    return node->core.store_err == RD_OK || node->next_probe_us <= node->core.now.mono_us;
}

static bool must_store_identity(const struct node *node) {
    return node->identity.dirty && may_try_store(node);
}

static bool must_store_users(const struct node *node) {
    return users_dirty(&node->users) && may_try_store(node);
}

static bool must_store_settings(const struct node *node) {
    return shared_settings_dirty(&node->settings) && may_try_store(node);
}

static bool must_store_clone(const struct node *node) {
    return clones_are_dirty(&node->peers.clones) && may_try_store(node);
}

static bool must_store_marks(const struct node *node) {
    return node->peers.marks.is_dirty && may_try_store(node);
}

static bool must_store_unswept(const struct node *node) {
    return node->core.unswept.is_dirty && may_try_store(node);
}

/* Writes rest on the birth, so it goes with them. */
static bool must_store_birth(const struct node *node) {
    return birth_dirty(&node->birth) && (may_try_store(node) || replica_dirty(&node->replica) ||
                                         replica_dirty(&node->hints.copies));
}

/* Emits the batch of this turn, if there is anything in it. No write may be stored before the birth
 * that it rests on: without memory for that row the whole batch waits. */
void node_emit_batch(struct node *node) {
    struct core *core = &node->core;
    assert(core->flushed <= node->next_batch);
    struct open_batch batch = {.token = node->next_batch + 1, .begun_us = core->now.mono_us};
    if (node->batch.token != 0 || (must_store_birth(node) && !flush_birth(node, &batch)))
        return;
    uint64_t bytes = 0;
    size_t first = core->effects->count;
    size_t rows = replica_flush(&node->replica, batch.token, &bytes);
    rows += replica_flush(&node->hints.copies, batch.token, &bytes);
    rows += staging_flush(&node->staging);
    rows += dropped_trees_flush(&node->dropped_trees);
    leases_note_writes(&node->leases, first);
    expired_fields_note_writes(&node->eviction.fields, first);
    if (core->limit.own_state != 0)
        eviction_note_writes(&node->eviction, first);
    if (expirations_wanted(&node->expirations))
        node_notice_rows(node, first);
    if (rows > 0)
        truncation_sweep_note_writes(&node->truncation_sweep);
    if (rows > 0 ? core->unswept.is_dirty : must_store_unswept(node))
        rows += truncation_sweep_flush(&node->truncation_sweep);
    rows += may_try_store(node) && conversions_flush(node->owners);
    rows += rows > 0 || may_try_store(node) ? owners_flush_votes(node->owners) : 0;
    batch.users = must_store_users(node) && users_flush(&node->users);
    batch.settings = must_store_settings(node) && shared_settings_flush(&node->settings);
    if (rows > 0 && node->peers.marks.written_us == 0)
        node->peers.marks.written_us = core->now.mono_us;
    batch.marks = must_store_marks(node) && marks_flush(&node->peers.marks, core);
    batch.clone = must_store_clone(node) && clones_flush(&node->peers.clones, core);
    bool identity = must_store_identity(node), probe = must_probe(node);
    batch.identity = identity && identity_flush(&node->identity, core);
    node_flush_time(node, identity);
    batch.leaves = scrub_flush(&node->scrub) > 0;
    batch.birth_syncs = batch.birth && node->birth.row_durable < node->birth.row_to_sync;
    batch.sync = (batch.identity && identity_needs_sync(&node->identity)) || batch.birth_syncs ||
                 batch.clone || syncs_wanted(&node->co.syncs);
    if (batch.sync)
        syncs_flush(&node->co.syncs);
    else if (rows == 0 && !batch.identity && !batch.birth && !batch.users && !batch.settings &&
             !batch.marks && !batch.leaves && !probe)
        return;
    node->next_batch = core->flushed = batch.token;
    batch.is_large = bytes >= LARGE_BATCH_BYTES;
    node->batch = batch;
    if (bytes >= EXTENSION_LEAST_BYTES)
        work_left_note_disk(node->owners, huge_work_us(rows, bytes));
    node->budget.commit_us = core->now.mono_us;
    struct effect *commit = effects_push(node->core.effects, EFF_STORE_COMMIT);
    commit->store_commit.token = batch.token;
    commit->store_commit.sync = batch.sync;
}

void node_on_stored(struct node *node, uint64_t token, enum rd_err err, bool synced) {
    struct open_batch batch = node->batch;
    assert(batch.token == token);
    if (!node_watch_disk(node) || batch.is_large)
        work_left_end_disk(node->owners);
    node->batch = (struct open_batch){0};
    node->budget.commit_us = 0;
    node->core.stored = token;
    if (batch.identity)
        identity_stored(&node->identity, err == RD_OK, synced);
    if (batch.birth)
        birth_stored(&node->birth, batch.birth_row, err == RD_OK && (synced || !batch.birth_syncs));
    if (batch.clone && err == RD_OK && synced)
        node->peers.clones.synced = node->peers.clones.flushed;
    if (batch.marks)
        marks_stored(&node->peers.marks, &node->core, err == RD_OK);
    if (batch.leaves)
        scrub_stored(&node->scrub);
    node_note_store(node, err == RD_OK && batch.sync && !synced ? RD_EIO : err);
    if (batch.users)
        users_stored(&node->users, err == RD_OK);
    if (batch.settings) {
        shared_settings_stored(&node->settings, err == RD_OK);
        config_relay_tick(&node->config_relay);
    }
    truncation_sweep_stored(&node->truncation_sweep, err == RD_OK);
    if (batch.birth)
        truncator_go_on(&node->truncator);
    tree_cache_stored(&node->tree_cache, err);
    dropped_trees_stored(&node->dropped_trees, err);
    replica_stored(&node->replica, token, err);
    replica_stored(&node->hints.copies, token, err);
    owners_on_commit(node->owners, err);
    if (staging_stored(&node->staging, err))
        tree_jobs_go_on(&node->tree_jobs);
    if (batch.sync)
        syncs_stored(&node->co, synced, op_sync_answer);
}

/* After a failed sync only a commit makes the store try again, and an idle node would make none. */
void node_send_synced_answers(struct node *node) {
    if (synced_answers_are_due(&node->synced_answers, node->core.now.mono_us) &&
        !synced_answers_send(&node->synced_answers, &node->peers))
        node->identity.dirty = true;
    const uint64_t sync_us = owners_syncing_since_us(node->owners);
    if (sync_us != 0 && node->core.now.mono_us >= most(sync_us, node->next_probe_us) + PROBE_US) {
        node->next_probe_us = node->core.now.mono_us;
        node->identity.dirty = true;
    }
}

bool node_needs_commit(const struct node *node) {
    return node->batch.token == 0 &&
           (!write_queue_is_empty(&node->writes) || must_store_identity(node) ||
            must_store_birth(node) || must_store_users(node) || must_store_settings(node) ||
            must_store_clone(node) || must_store_marks(node) || must_store_unswept(node) ||
            replica_dirty(&node->replica) || replica_dirty(&node->hints.copies) ||
            scrub_dirty(&node->scrub) ||
            (owners_have_due_votes(node->owners) && may_try_store(node)) ||
            staging_is_dirty(&node->staging) || dropped_trees_are_dirty(&node->dropped_trees) ||
            syncs_wanted(&node->co.syncs));
}
