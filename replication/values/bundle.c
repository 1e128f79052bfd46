/* Bundles: what can be read in one. See bundle.h.
 *
 * Encoding, integers as varints unless said otherwise:
 *   format byte 4, the vector, the deletion stamp: as of any object (object_codec.c)
 *   kind, 1 byte
 *   number of elements, of those behind another one of their name, of EXPIREs, of elements with an
 *     expiry of their own
 *   first_ms, last_ms, newest_at
 *   digest, 8 bytes big-endian
 *   each EXPIRE, newest first: its dot, its stamp, the expiry it sets, length of its vector, vector
 *   each element, by name, of one name the newest first: length of the name, the name, length of
 *     the value (doubled, plus 1 for the part of a counter), the value, its dot, its stamp,
 *     its expiry, that of the key when it was written
 *   where each element begins behind the first one, 4 bytes little-endian
 *   XXH3 of all before it, 8 bytes big-endian
 * That is a plain row. Layers may follow (bundle_layers.c).
 *
 * A dot is the index of its actor in the vector, and its counter; a stamp 8 bytes big-endian. */
#include "replication/values/bundle.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/bytes.h"
#include "replication/values/elements.h"
#include "replication/version/hlc.h"
#include "replication/version/varint.h"

#define CHECKSUM_BYTES 8
#define OFFSET_BYTES 4

/* ---- elements, which are known to be whole --------------------------------------------------- */

static inline uint64_t take_varint(const uint8_t **at) {
    uint64_t value = *(*at)++;
    if (value < 0x80)
        return value;
    value &= 0x7f;
    for (unsigned shift = 7;; shift += 7) {
        uint64_t byte = *(*at)++;
        value |= (byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
}

static inline struct resp_slice take_slice(const uint8_t **at) {
    size_t len = (size_t)take_varint(at);
    const struct resp_slice slice = {*at, len};
    *at += len;
    return slice;
}

/* Not inlined, so that plain rows pay nothing for it. */
__attribute__((noinline)) static const uint8_t *start_in_layers(const struct bundle *bundle,
                                                                uint32_t index) {
    const struct piece_of_row piece = bundle_piece(bundle, index);
    return bundle_start_in_piece(bundle, &piece, index);
}

static inline const uint8_t *element_start(const struct bundle *bundle, uint32_t index) {
    assert(index < bundle->count);
    return bundle_is_layered(bundle) ? start_in_layers(bundle, index)
                                     : bundle_start_in_base(bundle, index);
}

static inline void take_pair(const uint8_t *at, struct bundle_element *out) {
    out->name = take_slice(&at);
    uint64_t doubled = take_varint(&at);
    out->part = doubled % 2 != 0;
    out->value = (struct resp_slice){at, (size_t)(doubled / 2)};
}

void bundle_pair(const struct bundle *bundle, uint32_t index, struct bundle_element *out) {
    take_pair(element_start(bundle, index), out);
}

uint32_t bundle_list(const struct bundle *bundle, uint32_t first, uint32_t count,
                     struct element *out) {
    assert(bundle->own == 0 && first + count <= bundle->count);
    for (uint32_t i = 0; i < count; i++) {
        struct bundle_element at;
        take_pair(element_start(bundle, first + i), &at);
        if (at.part)
            return i;
        out[i] = (struct element){.name = at.name, .value = at.value, .origin = first + i + 1};
    }
    return count;
}

static inline void take_element(const uint8_t *start, struct bundle_element *out) {
    take_pair(start, out);
    const uint8_t *at = out->value.data + out->value.len;
    out->actor = (uint32_t)take_varint(&at);
    out->counter = take_varint(&at);
    out->stamp = bytes_get_u64(at);
    at += 8;
    out->expires_ms = take_varint(&at);
    out->key_expires_ms = take_varint(&at);
}

void bundle_at(const struct bundle *bundle, uint32_t index, struct bundle_element *out) {
    take_element(element_start(bundle, index), out);
}

void bundle_at_many(const struct bundle *bundle, uint32_t first, uint32_t count,
                    struct bundle_element *out) {
    const uint32_t last = first + count;
    assert(last <= bundle->count);
    while (first < last) {
        const struct piece_of_row piece = bundle_piece(bundle, first);
        for (const uint64_t end = least(piece.end, last); first < end; first++)
            take_element(bundle_start_in_piece(bundle, &piece, first), out++);
    }
}

struct resp_slice bundle_name_at(const uint8_t *start) {
    return take_slice(&start);
}

size_t bundle_actor_offset(const uint8_t *start) {
    struct bundle_element element;
    take_pair(start, &element);
    return (size_t)(element.value.data + element.value.len - start);
}

struct resp_slice bundle_name(const struct bundle *bundle, uint32_t index) {
    const uint8_t *at = element_start(bundle, index);
    return take_slice(&at);
}

/* As bundle_index, where the result is known to be `from` to `to`. */
static inline uint32_t search(const struct bundle *bundle, struct resp_slice name, uint32_t from,
                              uint32_t to, bool *found) {
    *found = false;
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        const uint8_t *at = element_start(bundle, middle);
        int order = resp_slice_compare(take_slice(&at), name);
        *found |= order == 0;
        if (order == 0 && bundle->names == bundle->count)
            return middle;
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

uint32_t bundle_index(const struct bundle *bundle, struct resp_slice name, bool *found) {
    return search(bundle, name, 0, bundle->count, found);
}

uint32_t bundle_index_within(const struct bundle *bundle, struct resp_slice name, uint32_t from,
                             uint32_t to) {
    bool found;
    return search(bundle, name, from, to, &found);
}

uint32_t bundle_index_below(const struct bundle *bundle, struct resp_slice name, uint32_t to) {
    uint32_t step = 1;
    for (; step <= to && resp_slice_compare(bundle_name(bundle, to - step), name) >= 0; step *= 4)
        to -= step;
    return bundle_index_within(bundle, name, step <= to ? to - step + 1 : 0, to);
}

/* Neighbours mostly have names of one length, which differ at their ends. */
static inline bool are_equal(struct resp_slice a, struct resp_slice b) {
    return a.len == b.len && (a.len == 0 || (a.data[a.len - 1] == b.data[a.len - 1] &&
                                             memcmp(a.data, b.data, a.len) == 0));
}

uint32_t bundle_doubles(const struct bundle *bundle, uint32_t first, uint32_t last) {
    struct resp_slice before = bundle_name(bundle, first++);
    uint32_t doubles = 0;
    while (first < last) {
        const struct piece_of_row piece = bundle_piece(bundle, first);
        for (const uint64_t end = least(piece.end, last); first < end; first++) {
            const uint8_t *at = bundle_start_in_piece(bundle, &piece, first);
            const struct resp_slice name = take_slice(&at);
            doubles += are_equal(before, name);
            before = name;
        }
    }
    return doubles;
}

uint32_t bundle_next_part(const struct bundle *bundle, uint32_t first) {
    while (first < bundle->count) {
        const struct piece_of_row piece = bundle_piece(bundle, first);
        for (; first < piece.end; first++) {
            struct bundle_element element;
            take_pair(bundle_start_in_piece(bundle, &piece, first), &element);
            if (element.part)
                return first;
        }
    }
    return bundle->count;
}

uint64_t bundle_bytes(const struct bundle *bundle, uint32_t first, uint32_t last) {
    uint64_t bytes = 0;
    if (!bundle_is_layered(bundle))
        return bundle_offset(bundle, last) - bundle_offset(bundle, first);
    for (uint32_t end; first < last; first = end) {
        end = (uint32_t)least(bundle_piece(bundle, first).end, last);
        bytes += bundle_run(bundle, first, end).len;
    }
    return bytes;
}

struct sibling bundle_sibling(const struct bundle *bundle, const struct version *version,
                              const struct bundle_element *element) {
    return (struct sibling){.dot = {version->entries[element->actor].actor, element->counter},
                            .stamp = element->stamp,
                            .expires_ms = element->expires_ms,
                            .key_expires_ms = element->key_expires_ms,
                            .kind = bundle->kind,
                            .part = element->part};
}

/* Finds the head of any row: it lies at `*at` and ends before `*end`. False: that is no bundle. */
static inline bool find_head(struct resp_slice row, struct layers *layers, size_t *at,
                             size_t *end) {
    layers->piece_count = 0;
    *at = 0;
    *end = row.len - CHECKSUM_BYTES;
    if (row.len <= CHECKSUM_BYTES || row.data[0] != BUNDLE_FORMAT)
        return false;
    if (!layers_are_in(row.data, row.len))
        return true;
    if (!layers_read(row.data, row.len, layers))
        return false;
    *at = layers->head_at;
    *end = layers->pieces_at;
    return row.data[*at] == BUNDLE_FORMAT;
}

bool bundle_follows(const struct bundle *bundle, struct resp_slice row, struct version *version) {
    struct layers layers;
    size_t at, end, taken;
    return bundle->forerunner != 0 && find_head(row, &layers, &at, &end) &&
           bytes_get_u64(row.data + row.len - CHECKSUM_BYTES) == bundle->forerunner &&
           version_decode(row.data + at + 1, end - at - 1, version, &taken) == RD_OK;
}

uint64_t sibling_digest(const struct sibling *sibling) {
    const uint64_t words[] = {htole64(sibling->dot.actor.incarnation),
                              htole64(sibling->dot.actor.epoch), htole64(sibling->dot.counter),
                              htole64(sibling->stamp), htole64(sibling->expires_ms)};
    return hash_xxh64(words, sizeof words, 0);
}

uint64_t siblings_digest(const struct object *object) {
    uint64_t digest = 0;
    if (object->bundle != NULL)
        return object->bundle->digest;
    for (uint32_t i = 0; i < object->count; i++)
        digest += sibling_digest(&object->siblings[i]);
    return digest;
}

/* ---- opening --------------------------------------------------------------------------------- */

void bundle_unref(struct bundle *bundle) {
    if (bundle == NULL || --bundle->refs > 0)
        return;
    for (uint32_t i = 0; i < bundle->ttl_count; i++)
        blob_unref(bundle->ttls[i].value);
    blob_unref(bundle->row);
    blob_unref(bundle->delta);
    blob_unref(bundle->times);
    free(bundle);
}

/* Reads a dot and a stamp at *at. */
static enum rd_err read_name(const uint8_t *bytes, size_t len, size_t *at,
                             const struct version *version, struct sibling *out) {
    uint64_t index;
    if (varint_get(bytes, len, at, &index) != RD_OK || index >= version->count ||
        varint_get(bytes, len, at, &out->dot.counter) != RD_OK || len - *at < 8)
        return RD_EPROTO;
    out->dot.actor = version->entries[index].actor;
    out->stamp = bytes_get_u64(bytes + *at);
    *at += 8;
    return out->dot.counter == 0 || out->dot.counter > version->entries[index].counter ||
                   out->stamp > HLC_MAX_STAMP
               ? RD_EPROTO
               : RD_OK;
}

/* Reads an EXPIRE at *at. */
static enum rd_err read_ttl(const uint8_t *bytes, size_t len, size_t *at,
                            const struct version *version, struct sibling *out) {
    uint64_t value_len;
    *out = (struct sibling){.kind = KIND_TTL};
    if (read_name(bytes, len, at, version, out) != RD_OK ||
        varint_get(bytes, len, at, &out->key_expires_ms) != RD_OK ||
        varint_get(bytes, len, at, &value_len) != RD_OK || value_len > len - *at)
        return RD_EPROTO;
    enum rd_err err = blob_new(bytes + *at, (size_t)value_len, &out->value);
    *at += (size_t)value_len;
    return err;
}

/* The numbers that stand before the EXPIREs. */
struct head {
    uint64_t deleted_stamp, count, doubles, ttl_count, own, first_ms, last_ms, newest_at, digest;
    uint8_t kind;
};

__attribute__((always_inline)) static inline enum rd_err read_head(const uint8_t *bytes, size_t len,
                                                                   size_t *at, struct head *out) {
    if (varint_get(bytes, len, at, &out->deleted_stamp) != RD_OK || *at == len)
        return RD_EPROTO;
    out->kind = bytes[(*at)++];
    if (varint_get(bytes, len, at, &out->count) != RD_OK ||
        varint_get(bytes, len, at, &out->doubles) != RD_OK ||
        varint_get(bytes, len, at, &out->ttl_count) != RD_OK ||
        varint_get(bytes, len, at, &out->own) != RD_OK ||
        varint_get(bytes, len, at, &out->first_ms) != RD_OK ||
        varint_get(bytes, len, at, &out->last_ms) != RD_OK ||
        varint_get(bytes, len, at, &out->newest_at) != RD_OK || len - *at < 8)
        return RD_EPROTO;
    out->digest = bytes_get_u64(bytes + *at);
    *at += 8;
    if (out->count > OBJECT_MAX_ELEMENTS)
        return RD_ETOOBIG;
    bool good = out->kind != KIND_STRING && out->kind != KIND_TTL && out->kind < KIND_COUNT &&
                out->doubles < out->count && out->ttl_count <= BUNDLE_MOST_TTLS &&
                out->own <= out->count && out->newest_at < out->count &&
                out->deleted_stamp <= HLC_MAX_STAMP;
    return good ? RD_OK : RD_EPROTO;
}

/* Moves *at behind a varint that says how many bytes follow, and behind those. */
static bool pass_slice(const uint8_t *bytes, size_t len, size_t *at) {
    uint64_t count;
    if (varint_get(bytes, len, at, &count) != RD_OK || count > len - *at)
        return false;
    *at += (size_t)count;
    return true;
}

/* Moves *at behind `before` varints, 8 bytes, and `behind` more varints. */
static bool pass(const uint8_t *bytes, size_t len, size_t *at, unsigned before, unsigned behind) {
    for (; before > 0 && *at < len; ++*at)
        before -= bytes[*at] < 0x80;
    if (len - *at < 8)
        return false;
    for (*at += 8; behind > 0 && *at < len; ++*at)
        behind -= bytes[*at] < 0x80;
    return behind == 0;
}

/* Moves *at from the format byte behind the EXPIREs, and reads only the numbers in between. */
static bool pass_head(const uint8_t *bytes, size_t end, size_t *at, struct head *out) {
    uint64_t actors;
    ++*at;
    bool good = varint_get(bytes, end, at, &actors) == RD_OK;
    for (; good && actors > 0; actors--)
        good = pass(bytes, end, at, 0, 2);
    good = good && read_head(bytes, end, at, out) == RD_OK;
    for (uint64_t i = 0; good && i < out->ttl_count; i++)
        good = pass(bytes, end, at, 2, 1) && pass_slice(bytes, end, at);
    return good;
}

/* Notes where the `count` elements of the base lie. With their index they take `at` to `end`. */
static inline bool place_base(struct bundle *bundle, uint64_t count, size_t at, size_t end) {
    bundle->base_count = (uint32_t)count;
    bundle->elements_at = at;
    bundle->index_at = end - (size_t)count * OFFSET_BYTES;
    return count * OFFSET_BYTES < end - at;
}

static bool place_under_layers(struct bundle *bundle, size_t head_end) {
    const size_t end = bundle->layers.base_len - CHECKSUM_BYTES;
    struct head base;
    size_t at = 0;
    if (!pass_head(bundle->row->bytes, end, &at, &base))
        return false;
    bundle->layers.head_end = (uint32_t)head_end;
    return place_base(bundle, base.count, at, end);
}

/* Notes where the elements lie, given the end of the head. False: there is no room for them. */
static inline bool place_elements(struct bundle *bundle, size_t head_end) {
    return bundle_is_layered(bundle)
               ? place_under_layers(bundle, head_end)
               : place_base(bundle, bundle->count, head_end, bundle->row->len - CHECKSUM_BYTES);
}

bool bundle_outline(const struct blob *row, struct bundle *out) {
    struct head head;
    size_t at, end;
    if (!find_head((struct resp_slice){row->bytes, row->len}, &out->layers, &at, &end) ||
        !pass_head(row->bytes, end, &at, &head))
        return false;
    out->row = (struct blob *)row;
    out->count = (uint32_t)head.count;
    out->names = (uint32_t)(head.count - head.doubles);
    return place_elements(out, at);
}

/* Finds the bytes of an element, `*at` to `*end`, without belief in the pieces and the index. */
static inline bool find_element(const struct bundle *bundle, uint32_t index, size_t *at,
                                size_t *end) {
    const struct piece_of_row piece = bundle_piece(bundle, index);
    const uint64_t in_base = (uint64_t)piece.from + (index - piece.first);
    if (index < piece.first || index >= piece.end)
        return false;
    if (piece.len > 0) {
        *at = piece.from;
        *end = *at + piece.len;
        return piece.end - piece.first == 1 && *end <= bundle->layers.pieces_at;
    }
    if (in_base >= bundle->base_count)
        return false;
    *at = bundle->elements_at + bundle_offset(bundle, (uint32_t)in_base);
    *end = bundle->elements_at + bundle_offset(bundle, (uint32_t)in_base + 1);
    return *end <= bundle->index_at;
}

enum rd_err bundle_read(const struct bundle *bundle, const struct version *version, uint32_t index,
                        struct bundle_element *out) {
    const uint8_t *bytes = bundle->row->bytes;
    struct resp_slice *const slices[] = {&out->name, &out->value};
    struct sibling name;
    size_t at, end;
    if (!find_element(bundle, index, &at, &end))
        return RD_EPROTO;
    for (int i = 0; i < 2; i++) {
        uint64_t len;
        if (at >= end || varint_get(bytes, end, &at, &len) != RD_OK)
            return RD_EPROTO;
        if (slices[i] == &out->value) {
            out->part = len % 2 != 0;
            len /= 2;
        }
        if (len > end - at)
            return RD_EPROTO;
        *slices[i] = (struct resp_slice){bytes + at, (size_t)len};
        at += (size_t)len;
    }
    size_t dot = at;
    uint64_t actor;
    if (read_name(bytes, end, &at, version, &name) != RD_OK ||
        varint_get(bytes, end, &at, &out->expires_ms) != RD_OK ||
        varint_get(bytes, end, &at, &out->key_expires_ms) != RD_OK || at != end ||
        varint_get(bytes, end, &dot, &actor) != RD_OK)
        return RD_EPROTO;
    out->actor = (uint32_t)actor;
    out->counter = name.dot.counter;
    out->stamp = name.stamp;
    return RD_OK;
}

/* Reads what is behind the numbers of the head, at `at`. */
static enum rd_err read_rest(struct bundle *bundle, uint32_t ttl_count, size_t at, size_t end,
                             const struct version *version) {
    for (uint32_t i = 0; i < ttl_count; i++) {
        enum rd_err err = read_ttl(bundle->row->bytes, end, &at, version, &bundle->ttls[i]);
        if (err != RD_OK)
            return err;
        bundle->ttl_count++;
    }
    return place_elements(bundle, at) ? RD_OK : RD_EPROTO;
}

static enum rd_err read_newest(struct bundle *bundle, const struct version *version,
                               bool known_whole) {
    struct bundle_element newest;
    if (known_whole)
        bundle_at(bundle, bundle->newest_at, &newest);
    else if (bundle_read(bundle, version, bundle->newest_at, &newest) != RD_OK)
        return RD_EPROTO;
    bundle->newest = bundle_sibling(bundle, version, &newest);
    return RD_OK;
}

/* The bundle of a row whose head begins with these numbers. NULL: out of memory. */
static struct bundle *make(struct blob *row, const struct head *head, const struct layers *layers) {
    struct bundle *bundle =
        malloc(sizeof(*bundle) + (size_t)head->ttl_count * sizeof(bundle->ttls[0]));
    if (bundle == NULL)
        return NULL;
    bundle->refs = 1;
    bundle->forerunner = bundle->ttl_count = 0;
    bundle->delta = bundle->times = NULL;
    bundle->count = (uint32_t)head->count;
    bundle->names = (uint32_t)(head->count - head->doubles);
    bundle->own = (uint32_t)head->own;
    bundle->newest_at = (uint32_t)head->newest_at;
    bundle->kind = head->kind;
    bundle->row = blob_ref(row);
    bundle->layers = *layers;
    bundle->first_ms = head->first_ms;
    bundle->last_ms = head->last_ms;
    bundle->digest = head->digest;
    return bundle;
}

enum rd_err bundle_open(struct blob *row, bool known_whole, struct object *out) {
    struct object object = {0};
    struct layers layers = {0};
    struct head head;
    size_t at, end, taken;
    if (!find_head((struct resp_slice){row->bytes, row->len}, &layers, &at, &end))
        return RD_EPROTO;
    at++;
    enum rd_err err = version_decode(row->bytes + at, end - at, &object.version, &taken);
    if (err != RD_OK)
        return err;
    at += taken;
    err = read_head(row->bytes, end, &at, &head);
    if (err == RD_OK && (object.bundle = make(row, &head, &layers)) == NULL)
        err = RD_ENOMEM;
    if (err == RD_OK)
        err = read_rest(object.bundle, (uint32_t)head.ttl_count, at, end, &object.version);
    if (err == RD_OK)
        err = read_newest(object.bundle, &object.version, known_whole);
    if (err != RD_OK) {
        bundle_unref(object.bundle);
        version_free(&object.version);
        return err;
    }
    object.deleted_stamp = head.deleted_stamp;
    object.count = object.bundle->count + object.bundle->ttl_count;
    *out = object;
    return RD_OK;
}
