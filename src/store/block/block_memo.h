/* The blocks that were expanded last. A client that reads the keys of a SCAN, as an export does,
 * asks for all rows of a block in turn, and for those of a few other runs in between.
 *
 * A block is known by its address, length and checksum, so nothing in it can become outdated. */
#ifndef RD_STORE_BLOCK_BLOCK_MEMO_H
#define RD_STORE_BLOCK_BLOCK_MEMO_H

#include <stdint.h>

#include "base/err.h"
#include "store/block/block.h"
#include "store/block/block_map.h"
#include "store/block/block_zstd.h"

#define BLOCK_MEMO_COUNT 8

/* A zeroed one is empty. */
struct block_memo {
    uint64_t expansions; /* so far */
    struct block_ref refs[BLOCK_MEMO_COUNT];
    uint8_t rows[BLOCK_MEMO_COUNT][BLOCK_LONG_BYTES];
};

/* The rows of a compressed block, at most BLOCK_LONG_BYTES. Its `stored` bytes must fit its
 * checksum. `*out` borrows from `memo` until the next call. Errors as block_expand. */
enum rd_err block_memo_expand(struct block_memo *memo, struct zstd *zstd,
                              const struct block_ref *ref, const uint8_t *stored,
                              const uint8_t **out);

#endif
