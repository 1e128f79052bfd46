/* How an incremental backup finds the few changes in a leaf with many rows.
 *
 * The tool cuts such a leaf of the last backup into equal parts of about two rows, and keeps a sum
 * for each: the exclusive or of what its rows add to the leaf. The node replies to sums with the
 * ranges of places that are unchanged. It does not send those, and the tool keeps the rows that it
 * has there. That takes three steps:
 *
 * 1. Compare: the tool sends the sums of groups of parts. The node compares them with its fine
 *    leaves (store/fine_leaves.h), and reads nothing.
 * 2. Recent rows: where they differ, the node sends the rows of its memtables. The tool applies
 *    these to a copy of its sums, and compares again. It keeps the rows of the ranges that match
 *    now, which count as unchanged. It repeats that with more and more of the newest sorted runs.
 * 3. Refine: the tool sends the sums of the parts that are left. The node reads their digests.
 *
 * Step 2 only saves work. A scan reads a block of every run, and a larger table has more runs. So
 * without it the work for one change would grow with the table.
 *
 * Sums are 8 bytes each. Ranges are pairs of 8 bytes, the first place and the one behind the last,
 * in ascending order. A part to refine is its first place and its sum. All are big-endian. */
#ifndef RD_STORE_BACKUP_BACKUP_PARTS_H
#define RD_STORE_BACKUP_BACKUP_PARTS_H

#include "store/backup/backup_row.h"
#include "store/store.h"

#define BACKUP_RANGE_BYTES 16
#define BACKUP_PART_BYTES 16

/* True if `len` is that of the sums of a leaf to compare: 256, 4,096 or 65,536 of them. */
static inline bool backup_sums_fit(size_t len) {
    return len == 8 << 8 || len == 8 << 12 || len == 8 << 16;
}

/* The sums of all large leaves of a backup. Begins zeroed. */
struct backup_sums {
    struct buf leaves;  /* of each: its number and the length of its sums, 4 bytes each; the sums */
    struct buf rows;    /* place and share of those of the last leaf, which is not summed yet */
    uint64_t row_bytes; /* of these */
    size_t changed_at;  /* in `leaves`: where backup_sums_change goes on looking */
};

/* Adds a row; `share` is 0 unless it is an object. They come in order. Errors: as buf_append. */
enum rd_err backup_sums_add(struct backup_sums *sums, const struct block_row *row, uint64_t share);

/* After the last row. Errors: as buf_append. */
enum rd_err backup_sums_end(struct backup_sums *sums);

/* After that: adds an object's share, or takes it away again. It is quick if places ascend. */
void backup_sums_change(struct backup_sums *sums, uint64_t place, uint64_t share);

/* The same for the `len` bytes of the sums of the object's leaf. */
void backup_sums_toggle(uint8_t *sums, size_t len, uint64_t place, uint64_t share);

/* True if sums->leaves, which has come from elsewhere, is well-formed. */
bool backup_sums_are_valid(const struct backup_sums *sums);

/* Appends the sums to compare for a leaf with these sums; none if the node has no fine leaves for
 * so small a one. Errors: as buf_append. */
enum rd_err backup_sums_group(struct resp_slice sums, struct buf *out);

/* Gives the sums at `*at`, which is 0 at first, and moves that on. False: there are no more. */
bool backup_sums_next(const struct backup_sums *sums, size_t *at, size_t *leaf,
                      struct resp_slice *out);

/* Frees all; it is zeroed again. */
void backup_sums_free(struct backup_sums *sums);

/* Appends the ranges of `leaf`, one of BACKUP_LEAVES, in which the store has these sums, which must
 * fit. There are none if it does not know its own. Errors: as buf_append. */
enum rd_err backup_find_unchanged(const struct store *store, size_t leaf, struct resp_slice sums,
                                  struct buf *ranges);

/* True if these are one or more parts of `width` places each, in order, and none is below
 * `first`. */
bool backup_parts_fit(struct resp_slice parts, uint64_t width, uint64_t first);

/* Reads one page of the store, for the first of `*parts`, which must fit. Takes one or more from
 * there, and appends those that have their sums to `ranges`. Errors: as buf_append. */
enum rd_err backup_refine(struct store *store, uint64_t width, struct resp_slice *parts,
                          struct buf *ranges);

/* Adds the ranges `more` to `ranges`. Errors, which leave it as it is: as buf_append. */
enum rd_err backup_ranges_add(struct buf *ranges, const struct buf *more);

/* True if these are whole ranges, in order, and within `leaf`. */
bool backup_ranges_fit(struct resp_slice ranges, size_t leaf);

struct backup_range {
    uint64_t first, end;
};

/* Reads one page of the objects at `places`, which lie in one leaf, with store_ops.scan_recent.
 * Appends its rows (backup_row.h), and moves places->first behind them. Errors: as buf_append. */
enum rd_err backup_read_recent(struct store *store, unsigned runs, struct backup_range *places,
                               struct buf *rows);

/* The first of the ranges that ends behind `place`; both are UINT64_MAX if there is none. */
struct backup_range backup_range_from(const struct buf *ranges, uint64_t place);

/* As backup_reads, but for the objects in `unchanged` ranges. */
static inline bool backup_fetches(const uint8_t leaf_set[BACKUP_LEAF_SET_BYTES],
                                  const struct buf *unchanged, enum store_space space,
                                  uint64_t place) {
    return backup_reads(leaf_set, space, place) &&
           (space != STORE_OBJECTS || backup_range_from(unchanged, place).first > place);
}

/* The first place from `place` on at which objects are fetched; UINT64_MAX if there is none. */
uint64_t backup_next_fetched(const uint8_t leaf_set[BACKUP_LEAF_SET_BYTES],
                             const struct buf *unchanged, uint64_t place);

#endif
