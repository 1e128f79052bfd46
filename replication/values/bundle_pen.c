/* Rows of bundles while they are written. See bundle_pen.h. */
#include "replication/values/bundle_pen.h"

#include <assert.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/bytes.h"

#define CHECKSUM_BYTES 8
#define OFFSET_BYTES 4

/* ---- making room ----------------------------------------------------------------------------- */

static uint32_t base_len_of(const struct bundle *bundle) {
    return bundle_is_layered(bundle) ? bundle->layers.base_len : bundle->row->len;
}

/* At most. Each edit may cut a piece in two, and add one. */
static uint64_t layer_len(const struct pen_order *order) {
    const uint64_t pieces = order->old->layers.piece_count + 1 + 2 * order->edits;
    return order->head + order->new_bytes + pieces * LAYERS_PIECE_BYTES + LAYERS_END_BYTES;
}

uint32_t pen_joiner(const struct version *old, const struct version *now) {
    uint32_t at = 0;
    if (now->count != old->count + 1 || old->count >= PEN_MOST_ACTORS)
        return 0;
    while (at < old->count && actor_compare(&old->entries[at].actor, &now->entries[at].actor) == 0)
        at++;
    return at + 1;
}

bool pen_should_append(const struct pen_order *order, const struct layering *layering) {
    const struct bundle *old = order->old;
    return old != NULL && order->joiner == 0 &&
           layers_pay(layering, base_len_of(old), old->row->len + layer_len(order),
                      bundle_plain_len(order->head, order->bytes, order->count));
}

static enum rd_err open_layer(struct bundle_pen *pen, const struct pen_order *order) {
    const struct blob *old = order->old->row;
    const uint32_t base_len = base_len_of(order->old);
    const uint64_t more = layer_len(order), full = base_len + layers_room(base_len);
    enum rd_err err = blob_grow(old, more, full - least(full, old->len + more), &pen->row);
    if (err != RD_OK)
        return err;
    pen->head = pen->row->bytes + old->len;
    pen->total = (uint32_t)order->new_bytes;
    pen->layers = (struct layers){
        .head_at = old->len, .base_len = base_len, .element_bytes = (uint32_t)order->bytes};
    return RD_OK;
}

enum rd_err pen_open(struct bundle_pen *pen, const struct pen_order *order, bool appends) {
    const uint64_t len = bundle_plain_len(order->head, order->bytes, order->count);
    if (order->count > OBJECT_MAX_ELEMENTS || len > BLOB_MAX_BYTES)
        return RD_ETOOBIG;
    if (order->most_bytes != 0 && len > order->most_bytes)
        return RD_ETOOLARGE;
    assert(!appends || order->joiner == 0);
    pen->old = order->old;
    pen->joiner = order->joiner;
    pen->bytes = pen->count = 0;
    pen->appends = appends;
    if (appends)
        return open_layer(pen, order);
    /* Only what has been changed once gets room: many collections never are. */
    const size_t room = order->old != NULL ? layers_room(len) : 0;
    enum rd_err err =
        room > 0 ? blob_alloc_growing(len, room, &pen->row) : blob_alloc(len, &pen->row);
    pen->head = err == RD_OK ? pen->row->bytes : NULL;
    pen->total = (uint32_t)order->bytes;
    return err;
}

void pen_begin(struct bundle_pen *pen, size_t head) {
    pen->elements = pen->head + head;
    pen->index = pen->elements + pen->total;
}

/* ---- elements -------------------------------------------------------------------------------- */

static void add_piece(struct bundle_pen *pen, uint32_t count, uint32_t from, uint32_t len) {
    uint8_t *at = pen->index + (size_t)pen->layers.piece_count++ * LAYERS_PIECE_BYTES;
    layers_put_piece(at, pen->count, from, len);
    pen->count += count;
}

void pen_wrote(struct bundle_pen *pen, size_t bytes) {
    assert(bytes > 0 && bytes <= pen->total - pen->bytes);
    if (pen->appends)
        add_piece(pen, 1, (uint32_t)(pen_next(pen) - pen->row->bytes), (uint32_t)bytes);
    else
        bytes_put_le32(pen->index + (size_t)pen->count++ * OFFSET_BYTES, pen->bytes);
    pen->bytes += (uint32_t)bytes;
}

/* Four at a time, which compilers do in one instruction. */
static void shift_offsets(uint8_t *to, const uint8_t *from, uint32_t count, uint32_t shift) {
    uint32_t four[4];
    for (; count >= 4; count -= 4, from += sizeof four, to += sizeof four) {
        memcpy(four, from, sizeof four);
        for (size_t i = 0; i < 4; i++)
            four[i] = htole32(le32toh(four[i]) + shift);
        memcpy(to, four, sizeof four);
    }
    for (; count > 0; count--, from += OFFSET_BYTES, to += OFFSET_BYTES)
        bytes_put_le32(to, bytes_get_le32(from) + shift);
}

/* Copies `count` elements of the old base, from its element `first` on. */
static void copy_from_base(struct bundle_pen *pen, uint32_t first, uint32_t count) {
    const struct bundle *old = pen->old;
    const uint32_t from = bundle_offset(old, first), len = bundle_offset(old, first + count) - from;
    const uint32_t shift = pen->bytes - from; /* wraps around, and back */
    const uint8_t *offsets = old->row->bytes + old->index_at + (size_t)first * OFFSET_BYTES;
    uint8_t *new = pen->index + (size_t)pen->count *OFFSET_BYTES;
    memcpy(pen_next(pen), old->row->bytes + old->elements_at + from, len);
    shift_offsets(new, offsets, count, shift);
    pen->count += count;
    pen->bytes += len;
}

/* Not inlined, so that plain rows pay nothing for it. */
__attribute__((noinline)) static void run_in_pieces(struct bundle_pen *pen, uint32_t first,
                                                    uint32_t last) {
    while (first < last) {
        const struct piece_of_row piece = bundle_piece(pen->old, first);
        const uint32_t count = (uint32_t)least(piece.end, last) - first;
        const uint32_t from = piece.from + (first - piece.first);
        first += count;
        if (pen->appends) {
            add_piece(pen, count, from, piece.len);
        } else if (piece.len == 0) {
            copy_from_base(pen, from, count);
        } else {
            memcpy(pen_next(pen), pen->old->row->bytes + from, piece.len);
            pen_wrote(pen, piece.len);
        }
    }
}

/* Gives the last `count` elements, which are old ones, the new places of their actors. */
__attribute__((noinline)) static void renumber(struct bundle_pen *pen, uint32_t count) {
    for (uint32_t i = pen->count - count; i < pen->count; i++) {
        uint8_t *start = pen->elements + bytes_get_le32(pen->index + (size_t)i * OFFSET_BYTES);
        uint8_t *actor = start + bundle_actor_offset(start);
        *actor += *actor >= pen->joiner - 1;
    }
}

void pen_run(struct bundle_pen *pen, uint32_t first, uint32_t last) {
    if (first == last)
        return;
    if (pen->appends || bundle_is_layered(pen->old))
        run_in_pieces(pen, first, last);
    else
        copy_from_base(pen, first, last - first);
    if (pen->joiner != 0)
        renumber(pen, last - first);
}

struct blob *pen_end(struct bundle_pen *pen) {
    struct blob *row = pen->row;
    size_t len = (size_t)(pen->index - row->bytes);
    assert(pen->bytes == pen->total);
    if (pen->appends) {
        pen->layers.pieces_at = (uint32_t)len;
        len = layers_close(row->bytes, &pen->layers);
    } else {
        len += (size_t)pen->count * OFFSET_BYTES;
        bytes_put_u64(row->bytes + len, hash_xxh64(row->bytes, len, 0));
        len += CHECKSUM_BYTES;
    }
    if (blob_is_part(row))
        blob_settle(row, len);
    else
        blob_shorten(row, len);
    return row;
}
