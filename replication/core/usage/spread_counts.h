/* How many scattered keys (slot_tally.h) of each database this node stores. The store counts them
 * together, so this is kept in memory, and only while a prefix is spread.
 *
 * One walk over the rows counts them (reap/spread_census.h), and each row that is stored corrects
 * the counts. A page of the walk may or may not show a row that is still being stored. So such a
 * row is remembered, and counts in place of what the page shows. Flushed rows do not count. */
#ifndef RD_REPLICATION_CORE_USAGE_SPREAD_COUNTS_H
#define RD_REPLICATION_CORE_USAGE_SPREAD_COUNTS_H

#include "base/blob.h"
#include "replication/core/usage/slot_tally.h"
#include "resp/slice.h"

/* Zeroed but for the seed: nothing is counted. */
struct spread_counts {
    uint64_t seed;          /* of hashes; secret */
    bool is_known;          /* `keys` is complete */
    bool is_walking;        /* a walk is under way, */
    bool needs_walk;        /* or a new one has to begin, since the counts may be off */
    struct slot_tally keys; /* live rows, also expired ones */

    struct slot_tally passed;  /* those that the walk has passed, as they are now */
    uint32_t slot;             /* it has passed the slots before this one, */
    struct blob *after;        /* and in that the rows up to this key; a reference, or NULL */
    struct stored_key *recent; /* owned hash: rows ahead of it that have just come or gone */
};

/* True if stored rows have to be reported. */
static inline bool spread_counts_are_kept(const struct spread_counts *counts) {
    return counts->is_known || counts->is_walking;
}

/* The row of `key` (copied) becomes live, or stops being so, in the store's batch `batch`. */
void spread_counts_change(struct spread_counts *counts, uint16_t slot, struct resp_slice key,
                          bool is_live, uint64_t batch);

/* The scattered keys of `database` have been flushed. */
void spread_counts_flush(struct spread_counts *counts, uint32_t database);

/* Begins a walk, from the first slot. Its pages must show all rows that were reported before. */
void spread_counts_begin(struct spread_counts *counts);

/* The pages that are asked for from now on show all batches up to `stored`. */
void spread_counts_note_stored(struct spread_counts *counts, uint64_t stored);

/* A page shows the live row of `key`. */
void spread_counts_meet(struct spread_counts *counts, uint16_t slot, struct resp_slice key);

/* Moves the walk on to the start of `slot`, or behind its key `after` (taken; may be NULL). At
 * SLOT_COUNT it ends, and the counts are known. */
void spread_counts_advance(struct spread_counts *counts, uint32_t slot, struct blob *after);

/* The keys of `database` in the slots first..last, without the `expired` ones. Until the counts are
 * known it is an estimate: the database's share, among the rows passed so far, of the `stored` keys
 * of all databases in those slots. */
uint64_t spread_counts_keys(const struct spread_counts *counts, const struct slot_tally *expired,
                            uint32_t database, uint16_t first_slot, uint16_t last_slot,
                            uint64_t stored);

/* Stops counting, and frees what it owns. */
void spread_counts_clear(struct spread_counts *counts);

#endif
