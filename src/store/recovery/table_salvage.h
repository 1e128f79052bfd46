/* Writing the catalogue anew where the table is damaged. */
#ifndef RD_STORE_RECOVERY_TABLE_SALVAGE_H
#define RD_STORE_RECOVERY_TABLE_SALVAGE_H

#include "base/err.h"
#include "store/block/block_map.h"
#include "store/common/start_watch.h"
#include "store/common/types.h"
#include "store/table/catalogue.h"

#define TABLE_MARK CATALOGUE_FILE ".damaged"

/* So many blocks that the disk does not read are given up at most: more are rather a disk that is not there. */
#define TABLE_MOST_UNREAD 100

/* Adds a block that the disk refuses to `*bytes`. False: that is too many. A compressed one counts
 * for less, since dozens may lie in one bad page. */
static inline bool table_count_unread(uint64_t *bytes, const struct block_ref *ref) {
    const bool is_small = block_is_compressed(ref) && block_stored(ref) < BLOCK_BYTES;
    *bytes += is_small ? block_stored(ref) : BLOCK_BYTES;
    return *bytes <= (uint64_t)TABLE_MOST_UNREAD * BLOCK_BYTES;
}

/* A mark in `dir` that says that something of the table cannot be read, or has been lost. Errors: RD_EIO, RD_ENOMEM. */
bool table_is_damaged(const char *dir);
enum rd_err table_mark_damaged(const char *dir, bool damaged);

/* Does the mark say that table_salvage came to its end, and what the journals have is still to be
 * merged? */
bool table_is_salvaged(const char *dir);

/* Writes the catalogue anew from the blocks that can be read, with counts and leaves of their rows, and puts it in the old one's place; nobody may have it open.
 * What it ends with counts whenever it is interrupted; called again it goes on from there. Then table_is_salvaged, if there is a mark. `watch` may be NULL. Errors as store_blocks_open; RD_ECORRUPT: what every table must have is
 * lost; RD_ECLOSED: `watch` wanted it to end. */
enum rd_err table_salvage(const char *dir, const char *vfs, const struct start_watch *watch,
                          char reason[STORE_REASON_BYTES]);

#endif
