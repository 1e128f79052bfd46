/* The blocks that were expanded last; see block_memo.h. */
#include "store/block/block_memo.h"

#include <assert.h>

#include "store/block/block_compress.h"

enum rd_err block_memo_expand(struct block_memo *memo, struct zstd *zstd,
                              const struct block_ref *ref, const uint8_t *stored,
                              const uint8_t **out) {
    assert(ref->bytes > 0 && ref->bytes <= BLOCK_LONG_BYTES);
    for (size_t i = 0; i < BLOCK_MEMO_COUNT; i++) {
        const struct block_ref *known = &memo->refs[i];
        if (known->checksum == ref->checksum && known->unit == ref->unit &&
            known->bytes == ref->bytes) {
            *out = memo->rows[i];
            return RD_OK;
        }
    }
    const size_t oldest = memo->expansions++ % BLOCK_MEMO_COUNT;
    const enum rd_err err =
        block_expand(zstd, stored, block_stored(ref), memo->rows[oldest], ref->bytes);
    memo->refs[oldest] = err == RD_OK ? *ref : (struct block_ref){0};
    *out = memo->rows[oldest];
    return err;
}
