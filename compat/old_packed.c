/* Finding the elements of a packed row. See old_packed.h.
 *
 * An element is: its name as a string; twice the length of its value, plus 1 for the part of a
 * counter; the value; its dot and stamp; `expires_ms` and `key_expires_ms`. An EXPIRE is: its dot
 * and stamp; `key_expires_ms`; its value as a string. */
#include "compat/old_packed.h"

#include "base/bounds.h"
#include "base/hash.h"

#define MOST_TTLS 8

/* The numbers of a head, and the offsets at the end of a layer. */
enum { HEAD_COUNT = 0, HEAD_TTL_COUNT = 2, HEAD_NUMBERS = 7 };
enum { END_BASE_LEN, END_ELEMENT_BYTES, END_PIECE_COUNT, END_BEGINNING, END_MARK };

static uint32_t offset_at(const uint8_t *offsets, size_t index) {
    return bytes_get_le32(offsets + index * OLD_OFFSET_BYTES);
}

/* ---- heads ----------------------------------------------------------------------------------- */

bool old_skip_vector(struct resp_slice *rest) {
    struct dot entry;
    uint64_t count = 0;
    bool is_valid = take_number(rest, &count);
    for (; is_valid && count > 0; count--)
        is_valid = take_dot(rest, &entry);
    return is_valid;
}

bool old_take_dot(struct resp_slice *rest, const struct version *version, struct old_sibling *out) {
    uint64_t index = 0;
    if (!take_number(rest, &index) || !take_number(rest, &out->dot.counter) ||
        !take_word(rest, &out->stamp) || out->dot.counter == 0 || out->stamp > HLC_MAX_STAMP)
        return false;
    if (version == NULL)
        return true;
    if (index >= version->count)
        return false;
    out->dot.actor = version->entries[index].actor;
    return out->dot.counter <= version->entries[index].counter;
}

bool old_take_ttl(struct resp_slice *rest, const struct version *version, struct old_sibling *out) {
    *out = (struct old_sibling){.kind = OLD_KIND_TTL};
    return old_take_dot(rest, version, out) && take_number(rest, &out->key_expires_ms) &&
           take_string(rest, &out->value);
}

/* Fills the fields of `*out` that a head has. */
static bool take_head(struct resp_slice *rest, struct old_packed *out) {
    const uint8_t *first = rest->data;
    uint64_t numbers[HEAD_NUMBERS], passed = 0;
    struct resp_slice format, kind;
    struct old_sibling ttl;
    if (!take_bytes(rest, 1, &format) || format.data[0] != OLD_FORMAT_PACKED ||
        !old_skip_vector(rest) || !take_number(rest, &passed) || !take_bytes(rest, 1, &kind))
        return false;
    for (size_t i = 0; i < HEAD_NUMBERS; i++)
        if (!take_number(rest, &numbers[i]))
            return false;
    if (!take_word(rest, &passed) || !kind_is_collection(kind.data[0]) ||
        kind.data[0] > KIND_STREAM || numbers[HEAD_COUNT] == 0 ||
        numbers[HEAD_COUNT] > OLD_MOST_SIBLINGS || numbers[HEAD_TTL_COUNT] > MOST_TTLS)
        return false;
    const uint8_t *ttls = rest->data;
    for (uint64_t i = 0; i < numbers[HEAD_TTL_COUNT]; i++)
        if (!old_take_ttl(rest, NULL, &ttl))
            return false;
    out->head = bytes_between(first, rest->data);
    out->ttls = bytes_between(ttls, rest->data);
    out->kind = kind.data[0];
    out->count = (uint32_t)numbers[HEAD_COUNT];
    out->ttl_count = (uint32_t)numbers[HEAD_TTL_COUNT];
    return true;
}

/* ---- layers ---------------------------------------------------------------------------------- */

/* The offsets at the end of the row's last layer; NULL: it has none. */
static const uint8_t *find_layer_end(struct resp_slice row) {
    if (row.len <= OLD_LAYER_END_BYTES)
        return NULL;
    const uint8_t *end = row.data + row.len - OLD_LAYER_END_BYTES;
    return offset_at(end, END_MARK) == UINT32_MAX ? end : NULL;
}

bool old_checksum_holds(struct resp_slice row) {
    const size_t len = row.len - OLD_CHECKSUM_BYTES;
    return bytes_get_u64(row.data + len) == hash_xxh64(row.data, len, 0);
}

bool old_packed_is_intact(struct resp_slice row) {
    for (const uint8_t *end = find_layer_end(row); end != NULL; end = find_layer_end(row)) {
        const size_t beginning = offset_at(end, END_BEGINNING);
        if (beginning <= OLD_CHECKSUM_BYTES || beginning >= row.len - OLD_LAYER_END_BYTES ||
            !old_checksum_holds(
                bytes_between(row.data + beginning - OLD_CHECKSUM_BYTES, row.data + row.len)))
            return false;
        row.len = beginning;
    }
    return row.len > OLD_CHECKSUM_BYTES && old_checksum_holds(row);
}

static bool open_base(size_t len, struct old_packed *packed) {
    if (len <= OLD_CHECKSUM_BYTES || len > packed->row.len)
        return false;
    struct resp_slice rest = {packed->row.data, len - OLD_CHECKSUM_BYTES};
    if (!take_head(&rest, packed) || packed->count * OLD_OFFSET_BYTES >= rest.len)
        return false;
    (void)take_bytes(&rest, rest.len - packed->count * OLD_OFFSET_BYTES, &packed->base_elements);
    packed->base_index = rest;
    packed->base_len = (uint32_t)len;
    packed->element_bytes = (uint32_t)packed->base_elements.len;
    return true;
}

static bool open_layer(const uint8_t *end, struct old_packed *packed) {
    const uint8_t *row = packed->row.data;
    const uint64_t beginning = offset_at(end, END_BEGINNING);
    const uint64_t pieces_len = (uint64_t)offset_at(end, END_PIECE_COUNT) * OLD_PIECE_BYTES;
    const uint32_t base_count = packed->count;
    if (pieces_len == 0 || beginning < packed->base_len ||
        beginning + pieces_len >= (uint64_t)(end - row))
        return false;
    packed->pieces = bytes_between(end - pieces_len, end);
    packed->element_bytes = offset_at(end, END_ELEMENT_BYTES);
    struct resp_slice rest = bytes_between(row + beginning, packed->pieces.data);
    return take_head(&rest, packed) && packed->count <= base_count + pieces_len / OLD_PIECE_BYTES;
}

bool old_packed_open(struct resp_slice row, struct old_packed *out) {
    const uint8_t *end = find_layer_end(row);
    *out = (struct old_packed){.row = row};
    if (row.len > UINT32_MAX)
        return false;
    return end == NULL ? open_base(row.len, out)
                       : open_base(offset_at(end, END_BASE_LEN), out) && open_layer(end, out);
}

/* ---- elements -------------------------------------------------------------------------------- */

static bool find_in_base(const struct old_packed *packed, uint64_t first, struct old_run *run) {
    const struct resp_slice all = packed->base_elements;
    const size_t count = packed->base_index.len / OLD_OFFSET_BYTES;
    const uint64_t end = first + run->count;
    if (end > count)
        return false;
    const size_t low = offset_at(packed->base_index.data, first);
    const size_t high = end < count ? offset_at(packed->base_index.data, end) : all.len;
    if (low >= high || high > all.len)
        return false;
    run->from = (uint32_t)first;
    run->bytes = (struct resp_slice){all.data + low, high - low};
    return true;
}

bool old_packed_next(const struct old_packed *packed, struct old_cursor *cursor, uint64_t most,
                     struct old_run *out) {
    const size_t piece_count = packed->pieces.len / OLD_PIECE_BYTES;
    const uint32_t rank = cursor->rank;
    uint32_t first = 0, end = packed->count;
    *out = (struct old_run){0};
    if (cursor->piece < piece_count) {
        const uint8_t *piece = packed->pieces.data + cursor->piece * OLD_PIECE_BYTES;
        first = offset_at(piece, 0);
        out->from = offset_at(piece, 1);
        out->len = offset_at(piece, 2);
        end = cursor->piece + 1 < piece_count ? offset_at(piece, 3) : end;
    }
    if (rank < first || rank >= end || end > packed->count)
        return false;
    out->count = (uint32_t)least(most, end - rank);
    cursor->rank += out->count;
    cursor->piece += cursor->rank == end;
    if (out->len == 0)
        return find_in_base(packed, (uint64_t)out->from + (rank - first), out);
    if (end - first != 1 || (uint64_t)out->from + out->len > packed->row.len)
        return false;
    out->bytes = (struct resp_slice){packed->row.data + out->from, out->len};
    return true;
}

bool old_packed_element(const struct old_packed *packed, const struct version *version,
                        struct resp_slice bytes, struct old_sibling *out) {
    uint64_t doubled_len = 0;
    *out = (struct old_sibling){.kind = packed->kind};
    if (!take_string(&bytes, &out->name) || !take_number(&bytes, &doubled_len))
        return false;
    out->is_part = doubled_len % 2 != 0;
    return take_bytes(&bytes, doubled_len / 2, &out->value) && old_take_dot(&bytes, version, out) &&
           take_number(&bytes, &out->expires_ms) && take_number(&bytes, &out->key_expires_ms) &&
           bytes.len == 0;
}
