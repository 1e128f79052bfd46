/* What has changed in a bundle, for somebody who has the old one: to be sent instead of all of it.
 * See bundle.h.
 *
 * Encoding, integers as varints unless said otherwise:
 *   format byte 5
 *   checksums of the old row and of the new one, 8 bytes each, as they stand at their ends
 *   length of the new head (all before the elements), the head
 *   pieces, up to the end: how many old elements stay; twice the number of those that go then, and
 *   one more if a new one comes here; of that one the length, and what it is
 * What is left of the old elements stays. */
#include <assert.h>
#include <string.h>

#include "replication/values/bundle_pen.h"
#include "replication/values/bytes.h"
#include "replication/values/varint.h"

#define SUM_BYTES 8
#define SUMS_END (1 + 2 * SUM_BYTES)
#define HEAD_MOST (SUMS_END + VARINT_MAX_BYTES)
#define PIECE_MOST (3 * VARINT_MAX_BYTES)

bool bundle_is_delta(struct resp_slice bytes) {
    return bytes.len > 0 && bytes.data[0] == BUNDLE_DELTA_FORMAT;
}

static bool ends_with(const struct blob *row, const uint8_t *sum) {
    return row->len > SUM_BYTES && memcmp(row->bytes + row->len - SUM_BYTES, sum, SUM_BYTES) == 0;
}

bool bundle_delta_leads(const struct blob *delta, const struct blob *from, const struct blob *to) {
    assert(delta->len > SUMS_END);
    return ends_with(from, delta->bytes + 1) && ends_with(to, delta->bytes + 1 + SUM_BYTES);
}

/* ---- making one ------------------------------------------------------------------------------ */

static size_t delta_room(const struct bundle *to, const struct bundle_edit *edits, size_t count) {
    size_t room = HEAD_MOST + to->elements_at;
    uint32_t shift = 0; /* wraps around, and back */
    for (size_t i = 0; i < count; i++) {
        uint32_t at = edits[i].at + shift;
        room += PIECE_MOST + (edits[i].puts ? bundle_run(to, at, at + 1).len : 0);
        shift += (uint32_t)edits[i].puts - edits[i].drops;
    }
    return room;
}

enum rd_err bundle_delta(const struct bundle *from, const struct bundle *to,
                         const struct bundle_edit *edits, size_t count, struct blob **out) {
    struct blob *delta;
    size_t room = delta_room(to, edits, count), n = 0;
    uint32_t behind = 0, shift = 0;
    *out = NULL;
    if (room > to->row->len / 2)
        return RD_OK;
    enum rd_err err = blob_alloc(room, &delta);
    if (err != RD_OK)
        return err;
    uint8_t *at = delta->bytes;
    at[n++] = BUNDLE_DELTA_FORMAT;
    bytes_put_u64(at + n, bundle_sum(from));
    bytes_put_u64(at + n + 8, bundle_sum(to));
    n += 16;
    n += varint_write(at + n, to->elements_at);
    memcpy(at + n, to->row->bytes, to->elements_at);
    n += to->elements_at;
    for (size_t i = 0; i < count; i++) {
        const struct bundle_edit *edit = &edits[i];
        assert(edit->at >= behind && edit->at + edit->drops <= from->count);
        n += varint_write(at + n, edit->at - behind);
        n += varint_write(at + n, 2 * (uint64_t)edit->drops + edit->puts);
        if (edit->puts) {
            struct resp_slice element = bundle_run(to, edit->at + shift, edit->at + shift + 1);
            n += varint_write(at + n, element.len);
            memcpy(at + n, element.data, element.len);
            n += element.len;
        }
        behind = edit->at + edit->drops;
        shift += (uint32_t)edit->puts - edit->drops;
    }
    assert(n <= room && from->count + shift == to->count);
    blob_shorten(delta, n);
    *out = delta;
    return RD_OK;
}

/* ---- applying it ----------------------------------------------------------------------------- */

struct piece {
    uint64_t stay, drops;
    bool puts;
    struct resp_slice element;
};

/* Takes the next piece off `left`. Error: RD_EPROTO. */
static enum rd_err take_piece(struct resp_slice *left, struct piece *out) {
    size_t at = 0;
    uint64_t len = 0, change;
    *out = (struct piece){.stay = 0};
    if (varint_get(left->data, left->len, &at, &out->stay) != RD_OK ||
        varint_get(left->data, left->len, &at, &change) != RD_OK)
        return RD_EPROTO;
    out->drops = change / 2;
    out->puts = change % 2 != 0;
    if (out->puts &&
        (varint_get(left->data, left->len, &at, &len) != RD_OK || len == 0 || len > left->len - at))
        return RD_EPROTO;
    out->element = (struct resp_slice){left->data + at, (size_t)len};
    at += (size_t)len;
    *left = (struct resp_slice){left->data + at, left->len - at};
    return RD_OK;
}

/* Adds up what the new elements take. Error: RD_EPROTO. */
static enum rd_err measure(const struct bundle *old, struct resp_slice left, uint64_t *bytes,
                           uint64_t *count) {
    uint64_t from = 0;
    *bytes = bundle_offset(old, old->count);
    *count = old->count;
    while (left.len > 0) {
        struct piece piece;
        if (take_piece(&left, &piece) != RD_OK || piece.stay > old->count - from ||
            piece.drops > old->count - from - piece.stay)
            return RD_EPROTO;
        from += piece.stay;
        *bytes -= bundle_run(old, (uint32_t)from, (uint32_t)(from + piece.drops)).len;
        from += piece.drops;
        *bytes += piece.element.len;
        *count += (uint64_t)piece.puts - piece.drops;
    }
    return RD_OK;
}

/* Writes the elements; `pieces` have been measured. */
static void write_all(struct bundle_pen *pen, const struct bundle *old, struct resp_slice pieces) {
    uint32_t from = 0;
    struct piece piece;
    while (pieces.len > 0 && take_piece(&pieces, &piece) == RD_OK) {
        pen_run(pen, old, from, from + (uint32_t)piece.stay);
        from += (uint32_t)(piece.stay + piece.drops);
        if (piece.puts) {
            memcpy(pen_next(pen), piece.element.data, piece.element.len);
            pen_wrote(pen, piece.element.len);
        }
    }
    assert(pieces.len == 0 && from <= old->count);
    pen_run(pen, old, from, old->count);
}

/* Looks at the element at `index`, which has come from outside, and at its neighbours' names. */
static bool is_sound(const struct object *object, uint32_t index) {
    const struct bundle *bundle = object->bundle;
    uint32_t offset = bundle_offset(bundle, index);
    struct bundle_element element, other;
    if (bundle_read(bundle, &object->version, &offset, &element) != RD_OK ||
        offset != bundle_offset(bundle, index + 1))
        return false;
    if (index > 0) {
        bundle_at(bundle, index - 1, &other);
        if (resp_slice_compare(other.name, element.name) >= 0)
            return false;
    }
    if (index + 1 == bundle->count)
        return true;
    offset = bundle_offset(bundle, index + 1);
    if (bundle_read(bundle, &object->version, &offset, &other) != RD_OK)
        return false;
    int order = resp_slice_compare(element.name, other.name);
    return order < 0 || (order == 0 && element.stamp > other.stamp); /* as the parts of a counter */
}

/* True if what has come from outside is sound: the rest is as it was, under actors that are where
 * they were. */
static bool are_sound(const struct object *old, const struct object *new,
                      struct resp_slice pieces) {
    uint32_t index = 0;
    struct piece piece;
    if (old->version.count != new->version.count || old->bundle->kind != new->bundle->kind ||
        !version_descends(&new->version, &old->version))
        return false;
    while (pieces.len > 0 && take_piece(&pieces, &piece) == RD_OK) {
        index += (uint32_t)piece.stay;
        if (piece.puts && !is_sound(new, index++))
            return false;
    }
    return true;
}

/* Makes pen->row, which the caller owns, and sets `*pieces`. Errors: as bundle_patch. */
static enum rd_err make_row(const struct bundle *old, struct resp_slice delta,
                            struct bundle_pen *pen, struct resp_slice *pieces) {
    size_t at = SUMS_END;
    uint64_t head, bytes, count;
    if (delta.len < at || !bundle_is_delta(delta) ||
        varint_get(delta.data, delta.len, &at, &head) != RD_OK || head > delta.len - at)
        return RD_EPROTO;
    if (old == NULL || bytes_get_u64(delta.data + 1) != bundle_sum(old))
        return RD_EAGAIN;
    *pieces = (struct resp_slice){delta.data + at + head, delta.len - at - (size_t)head};
    if (measure(old, *pieces, &bytes, &count) != RD_OK)
        return RD_EPROTO;
    enum rd_err err = pen_open(pen, (size_t)head, bytes, count);
    if (err != RD_OK)
        return err;
    memcpy(pen->row->bytes, delta.data + at, (size_t)head);
    pen_begin(pen, (size_t)head);
    write_all(pen, old, *pieces);
    if (ends_with(pen_end(pen), delta.data + 1 + SUM_BYTES))
        return RD_OK;
    blob_unref(pen->row);
    return RD_EAGAIN;
}

static enum rd_err open_new(const struct object *old, const struct bundle_pen *pen,
                            struct resp_slice pieces, struct object *out) {
    struct blob *row = pen->row;
    struct object new;
    enum rd_err err = bundle_open(row, &new);
    if (err != RD_OK)
        return err;
    if (new.bundle->count != pen->count || row->bytes + new.bundle->elements_at != pen->elements ||
        !are_sound(old, &new, pieces)) {
        version_free(&new.version);
        bundle_unref(new.bundle);
        return RD_EPROTO;
    }
    new.bundle->forerunner = bundle_sum(old->bundle);
    *out = new;
    return RD_OK;
}

enum rd_err bundle_patch(const struct object *old, struct resp_slice delta, struct object *out) {
    struct bundle_pen pen;
    struct resp_slice pieces;
    enum rd_err err = make_row(old->bundle, delta, &pen, &pieces);
    if (err != RD_OK)
        return err;
    err = open_new(old, &pen, pieces, out);
    blob_unref(pen.row);
    return err;
}

enum rd_err bundle_patch_row(const struct blob *old, struct resp_slice delta, struct blob **out) {
    struct bundle outline;
    struct bundle_pen pen;
    struct resp_slice pieces;
    enum rd_err err =
        make_row(bundle_outline(old, &outline) ? &outline : NULL, delta, &pen, &pieces);
    if (err == RD_OK)
        *out = pen.row;
    return err;
}
