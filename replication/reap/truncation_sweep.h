/* Erases the rows that truncations cover (values/truncations.h), and keeps core->unswept.
 *
 * Each node does that alone, and leaves no tombstones. It makes one pass for each whole database,
 * and one over all slots for scattered keys. Nobody waits for it. But until it is done, the
 * replicas' hashes differ, and a scan has to pass those rows. So it counts as owed in the
 * background budget. But it rests while clients replace the covered keys of a whole database, as a
 * load after a flush does: each row that it erased first would be written twice.
 *
 * The row STORE_META "unswept" has `ahead_stamp`, and then for each truncation that this node has
 * taken up its index, its stamp, and 0 or else one more than its count of keys, all as varints. It
 * is stored with each batch that changes it. A sweep that was interrupted begins anew. */
#ifndef RD_REPLICATION_REAP_TRUNCATION_SWEEP_H
#define RD_REPLICATION_REAP_TRUNCATION_SWEEP_H

#include "replication/replica/replica.h"

/* Zeroed but for the first two, which are borrowed. */
struct truncation_sweep {
    struct core *core;
    struct replica *replica;
    /* Above the stamps of this node's rows that were ahead of its time, and at most a minute below
     * the others. A restart does not forget it, as it does the HLC. */
    uint64_t ahead_stamp;
    /* The rest is private. */
    uint32_t index;           /* of the scope that is being swept, if `is_passing` */
    uint16_t page_slot, slot; /* in which the last page has begun, and has ended */
    struct blob *after;       /* a reference: the last key of the last page; or NULL */
    uint64_t token;           /* of the page at hand */
    uint64_t asked_us;        /* when that was asked for; monotonic */
    uint32_t open;            /* of its rows, so many are being erased */
    uint64_t expected_keys;   /* so many covered keys are left, unless clients have replaced some */
    uint64_t rests_until_us;  /* monotonic */
    uint64_t noted_stamp;     /* the HLC at the first batch, or when a batch last stored it */
    bool has_later_suspects;  /* they were counted at the start, and so after later writes */
    bool is_passing, is_scanning, is_at_end, has_failed;
    bool is_in_batch; /* the row "unswept" is */
};

/* Takes the row "unswept", which is borrowed; NULL: there is none. Without a sound one, each
 * truncated database is swept again. */
void truncation_sweep_load(struct truncation_sweep *sweep, const struct blob *row);

/* Takes up the truncation with this index that the core has, unless it has done so before. Returns
 * whether it was new. */
bool truncation_sweep_begin(struct truncation_sweep *sweep, uint32_t index);

/* Goes on if the budget allows. To be called about each PEERS_TICK_US, with each slice of the
 * budget, and when scans may read on. */
void truncation_sweep_tick(struct truncation_sweep *sweep);

/* Takes a page of SCAN_TRUNCATED. */
void truncation_sweep_scanned(struct truncation_sweep *sweep, uint64_t token, enum rd_err err,
                              const struct scanned_row *rows, size_t count, bool end);

/* Takes the answer to an ASKER_TRUNCATION. */
void truncation_sweep_answer(struct truncation_sweep *sweep, const struct replica_answer *answer);

/* A batch has rows. About once a minute the row goes with them, since the clocks may be set back
 * while the node is off. */
void truncation_sweep_note_writes(struct truncation_sweep *sweep);

/* Emits the row, behind the replica's, as part of a batch. False: there is no memory. */
bool truncation_sweep_flush(struct truncation_sweep *sweep);

/* A batch has been committed, or has failed. */
void truncation_sweep_stored(struct truncation_sweep *sweep, bool is_stored);

/* Frees what it owns. */
void truncation_sweep_free(struct truncation_sweep *sweep);

#endif
