/* Layers: how a write to a long bundle (bundle.h) costs what it changes.
 *
 * The row stays where it is, as the *base*, and the write appends a *layer*: the new head, the new
 * elements, and a list of *pieces* that says which elements there are now. The longer row shares
 * its memory with the shorter one (blob_grow), so whoever has the old bundle still has it. When the
 * layers are an eighth of the base, the next write makes a plain row again.
 *
 * To find the newest element after that was removed, all would have to be looked at. So a layer may
 * name any other, as long as the removal is newer than all, and they expire together.
 *
 * A row with layers is stored and sent like any other. Equal objects may so have different rows.
 * A delta fits only one of them; who has the other is sent the whole row, and then keeps that. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_LAYERS_H
#define RD_REPLICATION_VALUES_BUNDLE_LAYERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replication/version/bytes.h"

#define LAYERS_PIECE_BYTES 12
#define LAYERS_END_BYTES 28 /* of a layer, behind its pieces */

/* A base has room for layers of this share of its length, if that is so many bytes at least. */
#define LAYERS_SHARE 8
#define LAYERS_LEAST_ROOM 1024

/* When a write may append a layer. Zeroed: never. */
struct layering {
    uint64_t most_bytes; /* no row grows beyond this by layers */
    uint32_t more_room;  /* besides the share of the base, so that tests have short ones do it */
};

/* What the last layer says. Offsets are in the row. */
struct layers {
    uint32_t piece_count; /* 0: the row has no layers, and nothing else here is set */
    uint32_t pieces_at, head_at;
    uint32_t base_len;
    uint32_t element_bytes; /* of all elements that there are now */
    uint32_t head_end;
    uint32_t near; /* the piece that was looked at last */
};

/* The elements first..end-1. If `len` is 0 they are those of the base from its element `from` on.
 * Otherwise it is one element of a layer: `len` bytes at offset `from`. */
struct piece_of_row {
    uint32_t first, end, from, len;
};

/* True if the row of a bundle ends with a layer. No index of a plain row ends like that. */
static inline bool layers_are_in(const uint8_t *row, size_t len) {
    return len > LAYERS_END_BYTES && bytes_get_le32(row + len - 12) == UINT32_MAX;
}

/* Of such a row: fills `*out` up to `element_bytes`. False: it does not fit into the row. */
bool layers_read(const uint8_t *row, size_t len, struct layers *out);

/* Writes the end of a layer behind its pieces, with the checksum. Returns the row's length. */
size_t layers_close(uint8_t *row, const struct layers *layers);

/* The length of the row without its layers. 0: the checksum of one of them is wrong. */
size_t layers_verify(const uint8_t *row, size_t len);

/* True if a row is the row `old` and more layers, as its checksums tell. */
static inline bool layers_lie_on(const uint8_t *row, size_t len, const uint8_t *old,
                                 size_t old_len) {
    return old_len > 8 && old_len < len && layers_are_in(row, len) &&
           memcmp(row + old_len - 8, old + old_len - 8, 8) == 0;
}

/* The piece with that number, of a row that has `count` elements. */
static inline struct piece_of_row layers_piece(const uint8_t *row, const struct layers *layers,
                                               uint32_t count, uint32_t number) {
    const uint8_t *at = row + layers->pieces_at + (size_t)number * LAYERS_PIECE_BYTES;
    const bool is_last = number + 1 == layers->piece_count;
    return (struct piece_of_row){.first = bytes_get_le32(at),
                                 .end = is_last ? count : bytes_get_le32(at + LAYERS_PIECE_BYTES),
                                 .from = bytes_get_le32(at + 4),
                                 .len = bytes_get_le32(at + 8)};
}

/* Writes a piece at `at`. */
static inline void layers_put_piece(uint8_t *at, uint32_t first, uint32_t from, uint32_t len) {
    bytes_put_le32(at, first);
    bytes_put_le32(at + 4, from);
    bytes_put_le32(at + 8, len);
}

/* The piece that has the element at `index`; any piece, if they are not in order. */
struct piece_of_row layers_find(const uint8_t *row, const struct layers *layers, uint32_t count,
                                uint32_t index);

/* How much room a plain row of that length is given for layers; 0: it is too short. */
static inline size_t layers_room(size_t base_len) {
    return base_len / LAYERS_SHARE >= LAYERS_LEAST_ROOM ? base_len / LAYERS_SHARE : 0;
}

/* True if a row is to grow to `len` bytes by layers, in the place of a plain one of `plain_len`. */
static inline bool layers_pay(const struct layering *layering, uint64_t base_len, uint64_t len,
                              uint64_t plain_len) {
    const uint64_t room = layers_room(base_len) + layering->more_room;
    return len <= base_len + room && len <= plain_len + room && len <= layering->most_bytes;
}

#endif
