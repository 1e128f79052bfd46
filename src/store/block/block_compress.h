/* Compressing the rows of a block, in LZ4's block format. */
#ifndef RD_STORE_BLOCK_BLOCK_COMPRESS_H
#define RD_STORE_BLOCK_BLOCK_COMPRESS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

/* Longer blocks stay as they are: clients would wait for a reader that expands one. */
#define BLOCK_COMPRESS_MOST ((uint32_t)256 << 10)

/* Zeroed at first; `out` is to be freed. */
struct block_compressor {
    struct buf out;
    unsigned failures; /* so many attempts in a row did not pay */
    unsigned skips;    /* so many blocks pass before the next one */
};

/* Replaces `compressor->out` by the compressed form of `len` bytes. Leaves it empty if that would
 * save too little, or is not tried because the last attempts did. Error: RD_ENOMEM. */
enum rd_err block_compress(struct block_compressor *compressor, const uint8_t *rows, size_t len);

/* Expands `len` bytes to exactly `rows_len`; neither is above BLOCK_COMPRESS_MOST.
 * Error: RD_ECORRUPT. */
enum rd_err block_expand(const uint8_t *bytes, size_t len, uint8_t *rows, size_t rows_len);

#endif
