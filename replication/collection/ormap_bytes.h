/* What the encodings of this folder are made of, and arrays that grow in an arena. Private.
 *
 * Each `take` reads from the front of `*rest`, and shortens that. False: it is malformed.
 * Each `put` writes where there is room, and returns the place behind. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_BYTES_H
#define RD_REPLICATION_COLLECTION_ORMAP_BYTES_H

#include "replication/collection/element_key.h"
#include "replication/version/bytes.h"
#include "replication/version/varint.h"
#include "replication/version/vector.h"

/* `len` bytes. */
static inline bool take_bytes(struct resp_slice *rest, uint64_t len, struct resp_slice *out) {
    if (len > rest->len)
        return false;
    *out = (struct resp_slice){rest->data, len};
    if (len > 0)
        *rest = (struct resp_slice){rest->data + len, rest->len - len};
    return true;
}

/* A varint. */
static inline bool take_number(struct resp_slice *rest, uint64_t *out) {
    size_t at = 0;
    if (rest->len == 0 || varint_get(rest->data, rest->len, &at, out) != RD_OK)
        return false;
    *rest = (struct resp_slice){rest->data + at, rest->len - at};
    return true;
}

/* 8 bytes, big-endian. */
static inline bool take_word(struct resp_slice *rest, uint64_t *out) {
    struct resp_slice word;
    if (!take_bytes(rest, sizeof *out, &word))
        return false;
    *out = bytes_get_u64(word.data);
    return true;
}

/* A string: its length as a varint, and its bytes. */
static inline bool take_string(struct resp_slice *rest, struct resp_slice *out) {
    uint64_t len = 0;
    return take_number(rest, &len) && take_bytes(rest, len, out);
}

/* As dot_write writes it. */
static inline bool take_dot(struct resp_slice *rest, struct dot *out) {
    size_t at = 0;
    if (dot_read(rest->data, rest->len, &at, out) != RD_OK)
        return false;
    *rest = (struct resp_slice){rest->data + at, rest->len - at};
    return true;
}

/* True if it is a key, with the hash of its name. So no name has two keys. */
static inline bool is_canonical_key(struct resp_slice key) {
    uint8_t hash[sizeof(uint64_t)];
    if (!element_key_is_valid(key) || !kind_is_hashed(key.data[0]))
        return element_key_is_valid(key);
    bytes_put_u64(hash, element_name_hash(element_key_name(key)));
    return memcmp(key.data + 1, hash + sizeof hash - ELEMENT_HASH_BYTES, ELEMENT_HASH_BYTES) == 0;
}

/* True if it ends at its first key with a zero byte appended. */
static inline bool range_is_one_key(struct resp_slice low, struct resp_slice high) {
    return high.len == low.len + 1 && high.data[low.len] == 0 &&
           resp_slice_equal(low, (struct resp_slice){high.data, low.len});
}

/* As take_bytes reads them. */
static inline uint8_t *put_bytes(uint8_t *at, struct resp_slice bytes) {
    if (bytes.len > 0)
        memcpy(at, bytes.data, bytes.len);
    return at + bytes.len;
}

/* As take_number reads it. */
static inline uint8_t *put_number(uint8_t *at, uint64_t number) {
    return at + varint_write(at, number);
}

/* As take_word reads it. */
static inline uint8_t *put_word(uint8_t *at, uint64_t word) {
    bytes_put_u64(at, word);
    return at + sizeof word;
}

/* As take_string reads it. */
static inline uint8_t *put_string(uint8_t *at, struct resp_slice string) {
    return put_bytes(put_number(at, string.len), string);
}

/* The bytes from `first` to before `end`. */
static inline struct resp_slice bytes_between(const uint8_t *first, const uint8_t *end) {
    return (struct resp_slice){first, (size_t)(end - first)};
}

/* Returns an array with room for one more than the `count` items of `size` bytes in `items`, which
 * was made here: that one, or a longer copy. NULL: no memory. */
static inline void *array_with_room(struct arena *arena, void *items, size_t count, size_t size) {
    const size_t least_count = 4;
    if (count > 0 && (count < least_count || (count & (count - 1)) != 0))
        return items;
    void *longer = arena_alloc(arena, (count > 0 ? 2 * count : least_count) * size);
    if (longer != NULL && count > 0)
        memcpy(longer, items, count * size);
    return longer;
}

#endif
