/* The main table: all rows as of the last merge that its reader was given. Blocks of rows lie in a file of their own (block_file.h); a catalogue says where, and
 * which rows are due (catalogue.h). One thread reads; who merges is in table_merge.h.
 */
#ifndef RD_STORE_TABLE_H
#define RD_STORE_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "store/block.h"
#include "store/block_batch.h"
#include "store/block_file.h"
#include "store/block_map.h"
#include "store/catalogue.h"
#include "store/row.h"
#include "store/types.h"

struct table {
    struct catalogue catalogue;
    int fd; /* of the blocks */
    struct block_map maps[STORE_SPACES];
    uint64_t last_id;          /* of their lists */
    struct block_batch *batch; /* what table_expect has read, of the space `expected` */
    enum store_space expected;
    struct block_room got;     /* what table_get has */
    struct block_room scanned; /* what a scan stands on: */
    struct block_ref scanned_ref;
};

/* Opens the table of `dir`, whose catalogue must be there: to SHARE it with the one that writes it, or to INSPECT it. `out` is to be closed with table_close. Errors as
 * store_blocks_open. */
enum rd_err table_open(const char *dir, const char *vfs, enum sqlite_file_use use,
                       struct table *out, char reason[STORE_REASON_BYTES]);

/* Closes. One that was never opened is fine if it is zeroed but for fd -1. */
void table_close(struct table *table);

/* The block that would have the row at `at`; NULL: there is none. Borrowed until the table is given another merge. */
const struct block_ref *table_where(const struct table *table, const struct store_key *at,
                                    uint64_t place);

/* One row out of its block, its value a new reference. RD_ENOTFOUND, RD_ECROWDED (as block_find), RD_ECORRUPT, RD_ENOMEM. */
enum rd_err table_pick(struct block_reader block, const struct store_key *at, uint64_t place,
                       struct row_value *out);

/* Rows of these places, at most BLOCK_BATCH_MAX, are going to be read: brings all blocks that the system has in memory, in one call. */
void table_expect(struct table *table, enum store_space space, const uint64_t *places,
                  size_t count);

/* The row at `at`, whose row_place is `place`. Without `wait` also RD_EINCOMPLETE: the disk would have to bring it. RD_ENOTFOUND, RD_ECROWDED, RD_ECORRUPT, RD_EIO, RD_ENOMEM. */
enum rd_err table_get(struct table *table, const struct store_key *at, uint64_t place, bool wait,
                      struct row_value *out);

/* A walk over the rows of a range; one at a time for each table. */
struct table_scan {
    struct table *table;
    enum store_space space;
    uint64_t last_place;
    struct block_position now, next; /* blocks: the one being read, the one behind it */
    struct block_reader block;       /* what is left of the former */
};

/* Begins in front of the range, or behind `behind`, which is not needed any longer. Errors as table_scan_next. */
enum rd_err table_scan_begin(struct table *table, const struct store_range *range,
                             const struct store_key *behind, struct table_scan *out);

/* The next row, borrowed until the next call; RD_ENOTFOUND: there are no more. RD_ECORRUPT: a block is damaged, whose rows began in out->at.slot and
 * ended in `*last_slot` at most; the scan can go on behind it. RD_EIO, RD_ENOMEM. */
enum rd_err table_scan_next(struct table_scan *scan, struct block_row *out, uint16_t *last_slot);

/* The slots that a block of `space` may have rows of. */
void table_slots_of(const struct block_map *map, struct block_position at, uint16_t *first,
                    uint16_t *last);

#endif
