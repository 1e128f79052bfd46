/* The table of claims, and the entries that take their place. See claims.h.
 *
 * Invariants: a key has at most one claim. A key whose claim is ROW_REPLACED has no entry. */
#include <assert.h>

#include <utlist.h>

#include "base/bounds.h"
#include "replication/replica/replica_private.h"
#include "replication/values/ring/key_order.h"

#define FIRST_BUCKETS 64

/* Claims have left the processor's cache, so a search should seldom meet that of another key. */
#define BUCKETS_PER_CLAIM 8
#define MOST_SPARSE_BUCKETS (1U << 17)

static struct resp_slice name_of(const struct row_claim *claim) {
    return (struct resp_slice){claim->key->bytes, claim->key->len};
}

/* ---- the table ------------------------------------------------------------------------------- */

struct row_claim *claims_find(const struct replica *replica, struct resp_slice key, uint64_t hash) {
    struct hash_node *node = hash_table_find(&replica->claims, hash);
    while (node != NULL && !resp_slice_equal(name_of((struct row_claim *)node), key)) {
        node = hash_node_next(node);
    }
    return (struct row_claim *)node;
}

bool replica_is_in_use(const struct replica *replica, struct resp_slice key, uint64_t hash) {
    return replica_find_hashed(replica, key, hash) != NULL ||
           claims_find(replica, key, hash) != NULL;
}

bool replica_in_flight(const struct replica *replica, struct resp_slice key) {
    return replica->table.count + replica->claims.count > 0 &&
           replica_is_in_use(replica, key, replica_hash(replica, key));
}

/* Without memory the table stays as it is, which is only slower. False: it has no buckets. */
static bool make_room(struct hash_table *claims) {
    const size_t per_claim = claims->bucket_count < MOST_SPARSE_BUCKETS ? BUCKETS_PER_CLAIM : 1;
    if (claims->count * per_claim >= claims->bucket_count) {
        (void)hash_table_resize(claims, most(2 * claims->bucket_count, FIRST_BUCKETS));
    }
    return claims->bucket_count > 0;
}

/* True if the entry says nothing that reading its row again would not. */
static bool is_only_a_row(const struct replica_entry *entry) {
    return entry->loaded && replica_is_durable(entry) && entry->first == NULL && !entry->detached &&
           entry->trees == NULL && entry->hint == NULL && entry->load_err != RD_ECORRUPT &&
           !entry->is_old && !entry->has_truncated_row && !entry->crowded &&
           entry->digest == entry->stored_digest;
}

bool replica_claim(struct replica *replica, struct replica_entry *entry, struct blob *key,
                   struct row_claim *out) {
    if (entry->pins != 1 || !is_only_a_row(entry) || !make_room(&replica->claims)) {
        return false;
    }
    *out = (struct row_claim){.node.hash = entry->node.hash,
                              .key = key,
                              .digest = entry->stored_digest,
                              .due_ms = entry->stored_due_ms,
                              .slot = entry->slot,
                              .is_live = entry->stored_live,
                              .is_overlaid = true,
                              .state = ROW_WATCHED};
    hash_table_add(&replica->claims, &out->node);
    return true;
}

/* False: there is no memory, or only an entry can deal with the row. `*out` is empty then. */
static bool open_plain_row(const struct replica *replica, struct resp_slice key,
                           const struct peeked_row *row, struct object *out) {
    const struct truncations *truncations = &replica->core->truncations;
    *out = (struct object){};
    if (row->bytes.data == NULL) {
        return true;
    }
    if (!object_row_is_flat(row->bytes) || peeked_row_open(row, out) != RD_OK) {
        return false;
    }
    const bool is_old_or_damaged =
        out->collection != NULL && (!object_row_has_collection(row->bytes) || object_has_gaps(out));
    if (is_old_or_damaged || (truncations->has_any && truncations_touch(truncations, key, out))) {
        object_free(out);
        return false;
    }
    return true;
}

bool replica_claim_row(struct replica *replica, struct blob *key, uint16_t slot, uint64_t hash,
                       struct row_claim *out, struct object *object) {
    const struct row_name name = {slot, {key->bytes, key->len}};
    struct peeked_row row;
    if (replica_is_in_use(replica, name.key, hash) || !make_room(&replica->claims) ||
        !replica_peek_row(replica, &name, &row) ||
        !open_plain_row(replica, name.key, &row, object)) {
        return false;
    }
    *out = (struct row_claim){.node.hash = hash,
                              .key = key,
                              .digest = row.digest,
                              .due_ms = replica_counted_due_ms(replica, object),
                              .slot = slot,
                              .is_live = replica_counts_as_key(name.key, object),
                              .state = ROW_WATCHED};
    hash_table_add(&replica->claims, &out->node);
    hlc_seen(&replica->core->hlc, object_newest_stamp(object));
    watched_touch(&replica->core->watched, key);
    return true;
}

void replica_move_claim(struct replica *replica, struct row_claim *from, struct blob *key,
                        struct row_claim *to) {
    assert(from->state == ROW_WATCHED);
    *to = *from;
    to->key = key;
    hash_table_replace(&replica->claims, &from->node, &to->node);
    from->state = ROW_UNCLAIMED;
}

bool replica_is_claim_crowded(const struct replica *replica, const struct row_claim *claim) {
    return claim->digest == 0 && replica->birth_count >= KEY_POSITION_MOST &&
           replica_births_full(replica, key_position(claim->slot, name_of(claim)));
}

struct row_claim *replica_find_claim(const struct replica *replica,
                                     const struct replica_entry *entry) {
    return entry->claimed ? claims_find(replica, replica_name(entry).key, entry->node.hash) : NULL;
}

void claims_remove(struct replica *replica, struct row_claim *claim) {
    hash_table_remove(&replica->claims, &claim->node);
    if (claim->position != 0) {
        replica_end_birth(replica, claim->position);
    }
    claim->position = 0;
    claim->state = ROW_UNCLAIMED;
}

void replica_end_claim(struct replica *replica, struct row_claim *claim) {
    assert(row_claim_watches(claim));
    struct replica_entry *entry =
        claim->state == ROW_DISTURBED
            ? replica_find_hashed(replica, name_of(claim), claim->node.hash)
            : NULL;
    if (entry != NULL) {
        entry->claimed = entry->overlaid = false;
    }
    claims_remove(replica, claim);
}

/* ---- from a claim to an entry ---------------------------------------------------------------- */

/* Gives a new entry the row that replaces the one of `claim`, as yet to be stored. */
static void hold_dirty_row(struct replica *replica, struct replica_entry *entry,
                           const struct row_claim *claim) {
    entry->stored_digest = claim->digest;
    entry->stored_due_ms = claim->due_ms;
    entry->stored_live = claim->is_live;
    replica_mark_changed(replica, entry, claim->next_row.facts->digest);
    entry->patch = blob_ref(claim->next_row.patch);
}

/* The same of a row that is in `batch` already. */
static void hold_committing_row(struct replica *replica, struct replica_entry *entry,
                                const struct row_claim *claim, uint64_t batch) {
    const struct row_facts *facts = claim->next_row.facts;
    entry->stored_digest = claim->digest;
    replica_note_birth(replica, entry);
    entry->digest = entry->stored_digest = facts->digest;
    entry->stored_due_ms = facts->due_ms;
    entry->stored_live = facts->is_live;
    entry->last_batch = batch;
    DL_APPEND(replica->committing, entry);
}

static void hold_row(struct replica *replica, struct replica_entry *entry,
                     const struct row_claim *claim, uint64_t batch) {
    entry->loaded = true;
    if (batch == 0) {
        hold_dirty_row(replica, entry, claim);
    } else {
        hold_committing_row(replica, entry, claim, batch);
    }
    entry->packed = true;
    entry->row = blob_ref(claim->next_row.row);
    entry->packed_live = claim->next_row.facts->is_live;
    entry->packed_due_ms = claim->next_row.facts->due_ms;
}

/* Rules 1 and 3 of claims.h, for an entry that has just been made. */
static void take_over_claim(struct replica *replica, struct replica_entry *entry) {
    struct row_claim *claim = claims_find(replica, replica_name(entry).key, entry->node.hash);
    if (claim == NULL ||
        (RD_PLANTED(replica->core, ENTRY_MISSES_A_BLIND_ROW) && claim->state == ROW_REPLACED)) {
        return;
    }
    if (claim->state == ROW_REPLACED) {
        claims_remove(replica, claim);
        hold_row(replica, entry, claim, claim->write->batch);
        replica_mark_logged(replica, entry, true);
    } else if (!RD_PLANTED(replica->core, CLAIM_IS_NEVER_DISTURBED)) {
        claim->state = ROW_DISTURBED;
        entry->claimed = true;
        entry->overlaid = claim->is_overlaid;
    }
}

struct replica_entry *replica_entry_new(struct replica *replica, struct blob *key, uint16_t slot,
                                        uint64_t hash) {
    struct replica_entry *entry = replica_entry_add(replica, key, slot, hash);
    if (entry != NULL && replica->claims.count > 0) {
        take_over_claim(replica, entry);
    }
    return entry;
}

bool claims_give_entry(struct replica *replica, const struct row_claim *claim) {
    return replica_entry_new(replica, claim->key, claim->slot, claim->node.hash) != NULL;
}

bool claims_give_entries(struct replica *replica, const struct blind_write *write) {
    bool has_all = true;
    for (const struct row_claim *at = write->first; at != NULL; at = at->next) {
        has_all &= at->state != ROW_REPLACED || claims_give_entry(replica, at);
    }
    return has_all;
}

bool claims_give_up_all(struct replica *replica) {
    bool has_all = true;
    for (struct hash_node *node = NULL; (node = hash_table_walk(&replica->claims, node)) != NULL;) {
        struct row_claim *claim = (struct row_claim *)node;
        claim->state = claim->state == ROW_WATCHED ? ROW_DISTURBED : claim->state;
    }
    for (const struct blind_write *at = replica->committing_writes; at != NULL; at = at->next) {
        (void)claims_give_entries(replica, at); /* such a row counts as stored before now */
    }
    for (const struct blind_write *at = replica->dirty_writes; at != NULL; at = at->next) {
        has_all &= claims_give_entries(replica, at);
    }
    return has_all;
}

/* ---- blind writes ---------------------------------------------------------------------------- */

static enum rd_err put_in_entry(struct replica *replica, struct row_claim *claim,
                                struct replica_entry **out) {
    if (claim->state == ROW_WATCHED) {
        claims_remove(replica, claim);
    }
    *out = replica_entry_new(replica, claim->key, claim->slot, claim->node.hash);
    if (*out == NULL) {
        return RD_ENOMEM;
    }
    hold_row(replica, *out, claim, 0);
    return RD_OK;
}

static enum rd_err put_in_write(struct replica *replica, struct row_claim *claim,
                                struct blind_write *write) {
    if (claim->state == ROW_UNCLAIMED) {
        if (!make_room(&replica->claims)) {
            return RD_ENOMEM;
        }
        hash_table_add(&replica->claims, &claim->node);
    }
    if (claim->digest == 0) {
        const uint64_t position = key_position(claim->slot, name_of(claim));
        claim->position = position != 0 && replica_begin_birth(replica, position) ? position : 0;
    }
    if (write->first == NULL) {
        write->batch = write->first_due_ms = 0;
        DL_APPEND(replica->dirty_writes, write);
    }
    claim->state = ROW_REPLACED;
    claim->write = write;
    write->first_due_ms = lifetime_earlier(write->first_due_ms, claim->next_row.facts->due_ms);
    LL_PREPEND(write->first, claim);
    return RD_OK;
}

enum rd_err replica_put_blindly(struct replica *replica, struct blind_write *write,
                                struct row_claim *claim, const struct blind_row *next,
                                struct replica_entry **out) {
    struct core *core = replica->core;
    const bool was_claimed = claim->state == ROW_WATCHED;
    assert(was_claimed || claim->state == ROW_UNCLAIMED);
    *out = NULL;
    if (!was_claimed && replica_is_in_use(replica, name_of(claim), claim->node.hash) &&
        !RD_PLANTED(core, BLIND_BESIDE_A_WRITE)) {
        return RD_EEXIST;
    }
    claim->next_row = *next;
    const enum rd_err err = next->row->len >= BLOB_LARGE_BYTES || replica_is_mirroring(replica)
                                ? put_in_entry(replica, claim, out)
                                : put_in_write(replica, claim, write);
    if (err != RD_OK) {
        return err;
    }
    replica->packed_bytes += REPLICA_PACKED_BYTES;
    core->stats.blind_rows += !was_claimed;
    hlc_seen(&core->hlc, next->facts->stamp);
    watched_touch(&core->watched, claim->key);
    return RD_OK;
}

void replica_take_back_blindly(struct replica *replica, struct blind_write *write) {
    struct blind_write **list =
        write->batch == 0 ? &replica->dirty_writes : &replica->committing_writes;
    assert(write->first != NULL);
    for (struct row_claim *at = write->first; at != NULL; at = at->next) {
        if (at->state == ROW_REPLACED) {
            claims_remove(replica, at);
        }
    }
    write->first = NULL;
    DL_DELETE(*list, write);
}

uint64_t claims_check(const struct replica *replica) {
    uint64_t births = 0;
    hash_table_check(&replica->claims);
    for (struct hash_node *node = NULL; (node = hash_table_walk(&replica->claims, node)) != NULL;) {
        const struct row_claim *claim = (const struct row_claim *)node;
        assert(claim->state != ROW_UNCLAIMED);
        assert(claim->state != ROW_REPLACED || claim->write->first != NULL);
        births += claim->position != 0;
    }
    return births;
}
