/* Layers of a bundle's row. See bundle_layers.h.
 *
 * Encoding of a layer, which follows a whole row. Numbers have 4 bytes, little-endian:
 *   the head: all that a plain row has before its elements (bundle.c)
 *   the new elements, as in a plain row
 *   each piece, in the order of the elements: `first`, `from`, `len`
 *   the length of the base, and of all elements that there are now; the number of pieces
 *   the length of the row before this layer
 *   2^32 - 1
 *   XXH3 of the layer so far and the checksum before it, 8 bytes big-endian */
#include "replication/values/bundle_layers.h"

#include <assert.h>

#include "base/hash.h"

#define CHECKSUM_BYTES 8

/* Where the numbers stand in the end of a layer. */
enum { AT_BASE_LEN = 0, AT_ELEMENT_BYTES = 4, AT_PIECE_COUNT = 8, AT_HEAD = 12, AT_MARK = 16 };

bool layers_read(const uint8_t *row, size_t len, struct layers *out) {
    assert(layers_are_in(row, len));
    const size_t end_at = len - LAYERS_END_BYTES;
    const uint8_t *end = row + end_at;
    *out = (struct layers){.piece_count = bytes_get_le32(end + AT_PIECE_COUNT),
                           .head_at = bytes_get_le32(end + AT_HEAD),
                           .base_len = bytes_get_le32(end + AT_BASE_LEN),
                           .element_bytes = bytes_get_le32(end + AT_ELEMENT_BYTES)};
    if (out->piece_count == 0 || out->piece_count > end_at / LAYERS_PIECE_BYTES)
        return false;
    out->pieces_at = (uint32_t)(end_at - (size_t)out->piece_count * LAYERS_PIECE_BYTES);
    return out->base_len > CHECKSUM_BYTES && out->base_len <= out->head_at &&
           out->head_at < out->pieces_at;
}

/* Of the layer that lies at `from` and ends a row of `len` bytes. */
static uint64_t checksum_of(const uint8_t *row, size_t from, size_t len) {
    return hash_xxh64(row + from - CHECKSUM_BYTES, len - from, 0);
}

size_t layers_close(uint8_t *row, const struct layers *layers) {
    const size_t end_at = layers->pieces_at + (size_t)layers->piece_count * LAYERS_PIECE_BYTES;
    const size_t len = end_at + LAYERS_END_BYTES;
    uint8_t *end = row + end_at;
    bytes_put_le32(end + AT_BASE_LEN, layers->base_len);
    bytes_put_le32(end + AT_ELEMENT_BYTES, layers->element_bytes);
    bytes_put_le32(end + AT_PIECE_COUNT, layers->piece_count);
    bytes_put_le32(end + AT_HEAD, layers->head_at);
    bytes_put_le32(end + AT_MARK, UINT32_MAX);
    bytes_put_u64(row + len - CHECKSUM_BYTES, checksum_of(row, layers->head_at, len));
    return len;
}

size_t layers_verify(const uint8_t *row, size_t len) {
    struct layers layers;
    for (; layers_are_in(row, len); len = layers.head_at)
        if (!layers_read(row, len, &layers) ||
            bytes_get_u64(row + len - CHECKSUM_BYTES) != checksum_of(row, layers.head_at, len))
            return 0;
    return len;
}

static uint32_t first_of(const uint8_t *row, const struct layers *layers, uint32_t number) {
    return bytes_get_le32(row + layers->pieces_at + (size_t)number * LAYERS_PIECE_BYTES);
}

struct piece_of_row layers_find(const uint8_t *row, const struct layers *layers, uint32_t count,
                                uint32_t index) {
    const struct piece_of_row near = layers_piece(row, layers, count, layers->near);
    if (index >= near.first && index < near.end)
        return near;
    uint32_t from = 0, to = layers->piece_count;
    if (index == near.end && layers->near + 1 < to) { /* as when they are read one by one */
        from = layers->near + 1;
        to = from + 1;
    } else if (index + 1 == near.first && layers->near > 0) { /* or from the last one back */
        to = layers->near;
        from = to - 1;
    }
    while (to - from > 1) {
        const uint32_t middle = from + (to - from) / 2;
        if (first_of(row, layers, middle) <= index)
            from = middle;
        else
            to = middle;
    }
    ((struct layers *)layers)->near = from; /* changes nothing that can be seen */
    return layers_piece(row, layers, count, from);
}
