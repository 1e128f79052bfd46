/* Blind writes on their way to the store. See claims.h. */
#include <assert.h>

#include <utlist.h>

#include "replication/replica/replica_private.h"

/* ---- answers --------------------------------------------------------------------------------- */

/* A row that fails needs an entry, which burns its dots and loads it again. */
static void end_write(struct replica *replica, struct blind_write *write, enum rd_err err) {
    if (err != RD_OK && !claims_give_entries(replica, write)) {
        core_begin_incarnation(replica->core);
        replica->core->tombstones.known = false;
    }
    replica_take_back_blindly(replica, write);
    replica_tell(replica, &write->asker, err);
}

void claims_end_dirty(struct replica *replica, enum rd_err err) {
    assert(err != RD_OK);
    while (replica->dirty_writes != NULL) {
        end_write(replica, replica->dirty_writes, err);
    }
}

void claims_end_committing(struct replica *replica, enum rd_err err) {
    while (replica->committing_writes != NULL) {
        end_write(replica, replica->committing_writes, err);
    }
}

/* ---- into the batch -------------------------------------------------------------------------- */

static void emit(struct replica *replica, const struct row_claim *claim) {
    const struct blind_row *next = &claim->next_row;
    struct effect *put = effects_push(replica->core->effects, EFF_STORE_PUT);
    put->store_put.at = (struct row_key){replica->space, claim->slot, blob_ref(claim->key)};
    put->store_put.value = blob_ref(next->row);
    put->store_put.patch = blob_ref(next->patch);
    put->store_put.old_digest = claim->digest;
    put->store_put.new_digest = next->facts->digest;
    put->store_put.due_ms = next->facts->due_ms;
    put->store_put.was_live = claim->is_live;
    put->store_put.is_live = next->facts->is_live;
    replica_count_row(replica, put,
                      &(struct counted_row){.hash = claim->node.hash,
                                            .was_due_ms = claim->due_ms,
                                            .due_ms = next->facts->due_ms});
}

/* Only an entry is mirrored, or makes husks. False: there is no memory for one. */
static bool give_needed_entries(struct replica *replica, const struct blind_write *write) {
    if (replica_is_mirroring(replica)) {
        return claims_give_entries(replica, write);
    }
    if (!replica_wants_husks(replica, write->first_due_ms)) {
        return true;
    }
    for (const struct row_claim *at = write->first; at != NULL; at = at->next) {
        if (at->state == ROW_REPLACED && replica_wants_husks(replica, at->next_row.facts->due_ms)) {
            (void)claims_give_entry(replica, at); /* else the pass that makes husks finds the row */
        }
    }
    return true;
}

bool claims_prepare_flush(struct replica *replica) {
    bool is_ready = true;
    for (const struct blind_write *at = replica->dirty_writes; at != NULL; at = at->next) {
        is_ready &= give_needed_entries(replica, at);
    }
    return is_ready;
}

size_t claims_flush(struct replica *replica, uint64_t batch, uint64_t *bytes) {
    size_t count = 0;
    for (struct blind_write *write = replica->dirty_writes; write != NULL; write = write->next) {
        write->batch = batch;
        for (const struct row_claim *at = write->first; at != NULL; at = at->next) {
            if (at->state == ROW_REPLACED) {
                emit(replica, at);
                *bytes += at->key->len + at->next_row.row->len;
                count++;
            }
        }
    }
    DL_CONCAT(replica->committing_writes, replica->dirty_writes);
    replica->dirty_writes = NULL;
    return count;
}
