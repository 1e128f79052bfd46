/* Packed blocks, as if their checksum were right. Unpacking stays inside its buffers. What it makes
 * is then compressed as a merge would do it, and must expand to the same bytes.
 *
 * The input: the space (8 bits), the length of the rows (16), that of the noise (16), the noise,
 * and the text. */
#include "store/block/block_pack.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "store/block/block_compress.h"

#define HEAD_BYTES 5

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Buffers of the exact size let the sanitizer see each byte too many. */
static uint8_t *allocate(size_t len) {
    uint8_t *bytes = calloc(len == 0 ? 1 : len, 1);
    assert(bytes != NULL);
    return bytes;
}

static void pack_must_fit(enum store_space space, const uint8_t *rows, size_t len) {
    uint8_t *text = allocate(block_pack_most(len));
    uint8_t *noise = allocate(block_pack_most(len));
    struct packer to = {.text = text, .noise = noise};
    (void)block_pack((struct block_reader){space, rows, rows + len}, &to);
    free(text);
    free(noise);
}

static void must_come_back(enum store_space space, const uint8_t *rows, size_t len) {
    struct block_compressor compressor = {.uses_zstd = true, .space = space};
    uint8_t *again = allocate(len);
    enum rd_err err = block_compress(&compressor, rows, len);
    assert(err == RD_OK);
    if (buf_len(&compressor.out) > 0) {
        err = block_expand(&compressor.zstd, buf_data(&compressor.out), buf_len(&compressor.out),
                           again, len);
        assert(err == RD_OK && memcmp(again, rows, len) == 0);
    }
    free(again);
    block_compressor_free(&compressor);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < HEAD_BYTES || size > BLOCK_COMPRESS_MOST) {
        return 0;
    }
    const enum store_space space = (enum store_space)(data[0] % STORE_SPACES);
    const size_t len = (size_t)data[1] << 8 | data[2];
    const size_t noise_len = (size_t)data[3] << 8 | data[4];
    if (len == 0 || noise_len > size - HEAD_BYTES) {
        return 0;
    }
    uint8_t *noise = allocate(noise_len);
    uint8_t *rows = allocate(len);
    memcpy(noise, data + HEAD_BYTES, noise_len);
    const struct unpacker parts = {
        .noise = {noise, noise_len},
        .text = {data + HEAD_BYTES + noise_len, size - HEAD_BYTES - noise_len}};
    const bool is_whole = block_unpack(space, parts, rows, len);
    assert(!is_whole || block_is_whole((struct block_reader){space, rows, rows + len}));
    pack_must_fit(space, rows, len);
    must_come_back(space, rows, len);

    struct zstd zstd = {0};
    (void)block_expand(&zstd, data, size, rows, len);
    zstd_free(&zstd);
    free(rows);
    free(noise);
    return 0;
}
