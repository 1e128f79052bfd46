/* Where the live keys are, in slots that have mostly tombstones.
 *
 * Tombstones stay for a day, between the live rows. So a slot in which they are sixteen times as
 * many gets an index in memory: the places of its live rows. A scan for live rows then seeks each
 * of these, and reads nothing between them.
 *
 * An index is built by walking the slot once, in portions that further deletions and scans pay for.
 * Commits keep the part that is built up to date. A start knows of no tombstones, so the first scan
 * that passes many begins it. */
#ifndef RD_STORE_LIVE_INDEX_H
#define RD_STORE_LIVE_INDEX_H

#include "replication/values/ring/slot.h"
#include "store/common/batch.h"
#include "store/page.h"

struct slot_index;

/* The engine's scan: see `scan` in struct store_ops. */
typedef enum rd_err live_index_scan_fn(void *arg, const struct store_range *range,
                                       const struct store_key *behind, size_t max_rows,
                                       size_t max_bytes, struct page *page);

/* Zeroed but for the first three: no slot has an index. */
struct live_index {
    live_index_scan_fn *scan;
    void *scan_arg;
    const uint32_t *live;      /* borrowed: the count of each slot */
    uint32_t dead[SLOT_COUNT]; /* about how many tombstones each has, as far as is known */
    struct slot_index **slots; /* owned, by slot; NULL until one has an index */
    uint32_t count;            /* of those that have */
    uint16_t owing_slot;       /* its deletions have paid for */
    uint64_t owed_rows;        /* so many rows of its walk */
};

/* A row that a commit has stored has become live or dead, or has been erased. Its slot's count of
 * live rows says so already. */
void live_index_note(struct live_index *index, const struct batch_row *row);

/* True if a row of a commit is one for that. */
static inline bool live_index_cares(const struct batch_row *row) {
    return row->was_live != row->now.live ||
           (!row->now.live && (row->old_digest != 0) != (row->now.value != NULL));
}

/* After all rows of a commit have been noted: walks on as far as its deletions have paid for. */
void live_index_build(struct live_index *index);

/* As the engine's scan, of a range that is `only_live`. */
enum rd_err live_index_scan(struct live_index *index, const struct store_range *range,
                            const struct store_key *behind, size_t max_rows, size_t max_bytes,
                            struct page *page);

/* Rows of the slot have been lost: its index is not used any more. May be called during a scan. */
void live_index_distrust(struct live_index *index, uint16_t slot);

/* Forgets all, and frees what it owns. */
void live_index_clear(struct live_index *index);

#endif
