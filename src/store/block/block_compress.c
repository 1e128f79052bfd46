/* Compressing the rows of a block; see block_compress.h. */
#include "store/block/block_compress.h"

#include <assert.h>
#include <lz4.h>

#define SAVED_SHARE 4 /* each read pays for expanding, so one part in so many must be saved */

/* Where a few blocks in a row fail, as with mixed data, none is skipped. Where all do, as with
 * encrypted values, one in 32 is tried. */
#define FAILURES_PER_SKIP 8
#define MOST_SKIPS 31

enum rd_err block_compress(struct block_compressor *compressor, const uint8_t *rows, size_t len) {
    buf_truncate(&compressor->out, 0);
    if (len > BLOCK_COMPRESS_MOST) {
        return RD_OK;
    }
    if (compressor->skips > 0) {
        compressor->skips--;
        return RD_OK;
    }
    uint8_t *to;
    const size_t most = len - len / SAVED_SHARE;
    enum rd_err err = buf_reserve(&compressor->out, most, &to);
    if (err != RD_OK) {
        return err;
    }
    const int made = LZ4_compress_default((const char *)rows, (char *)to, (int)len, (int)most);
    if (made > 0) {
        buf_commit(&compressor->out, (size_t)made);
        compressor->failures = 0;
    } else {
        compressor->failures += compressor->failures < MOST_SKIPS * FAILURES_PER_SKIP;
        compressor->skips = compressor->failures / FAILURES_PER_SKIP;
    }
    return RD_OK;
}

enum rd_err block_expand(const uint8_t *bytes, size_t len, uint8_t *rows, size_t rows_len) {
    assert(len <= BLOCK_COMPRESS_MOST && rows_len <= BLOCK_COMPRESS_MOST);
    const int made =
        LZ4_decompress_safe((const char *)bytes, (char *)rows, (int)len, (int)rows_len);
    return made == (int)rows_len ? RD_OK : RD_ECORRUPT;
}
