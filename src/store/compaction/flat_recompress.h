/* Compressing the blocks of flat maps that were written without compression.
 *
 * Merges rewrite only the blocks whose rows change, so an upgraded table would stay large. This
 * goes through all others once, in as many merges as their budget makes of it. */
#ifndef RD_STORE_COMPACTION_FLAT_RECOMPRESS_H
#define RD_STORE_COMPACTION_FLAT_RECOMPRESS_H

#include "store/block/block_file.h"

/* Where the next merge goes on; zeroed at first. */
struct flat_cursor {
    int space; /* STORE_SPACES: all is done */
    uint64_t place;
};

/* The bytes of the blocks that flat_recompress would try. O(blocks). */
uint64_t flat_plain_bytes(const struct block_map maps[STORE_SPACES]);

/* Changes `maps`, which the merge at hand has made, until it has read about `budget_bytes`, and
 * moves `cursor` on. A block that cannot be read or does not compress stays. Errors as
 * block_write. */
enum rd_err flat_recompress(struct block_writer *writer, struct block_map maps[STORE_SPACES],
                            uint64_t budget_bytes, struct flat_cursor *cursor);

#endif
