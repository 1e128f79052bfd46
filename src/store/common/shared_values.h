/* Values that the cache shares with whoever wrote them, instead of copying them.
 *
 * These are very long values, for which memory would have to be brought and cleared first, and all
 * but the smallest collections and nodes of their trees. Such a row is read and written again for
 * each element that changes; shared, it is copied once for that and not three times, and leaves
 * nothing behind when it grows. */
#ifndef RD_STORE_COMMON_SHARED_VALUES_H
#define RD_STORE_COMMON_SHARED_VALUES_H

#include "base/blob.h"
#include "compat/compat.h"
#include "replication/values/object.h"
#include "store/common/types.h"

/* From this size on a value is shared. */
#define SHARED_ANY_BYTES ((size_t)512 << 10)
#define SHARED_COLLECTION_BYTES ((size_t)384)

/* True of a collection or a node. `len` is not 0. */
static inline bool row_has_elements(enum store_space space, const uint8_t *bytes, size_t len) {
    return space == STORE_NODES || compat_is_packed(bytes[0]) ||
           object_row_has_collection((struct resp_slice){bytes, len});
}

/* True if a value with these bytes is to be shared. */
static inline bool shared_bytes_pay(enum store_space space, const uint8_t *bytes, size_t len) {
    return len >= SHARED_COLLECTION_BYTES &&
           (len >= SHARED_ANY_BYTES || row_has_elements(space, bytes, len));
}

/* True of a blob that is no part of a much longer one. */
static inline bool shared_value_is_snug(const struct blob *value) {
    return !blob_is_part(value) || blob_whole_len(value) <= (size_t)value->len + value->len / 4;
}

/* As shared_bytes_pay. A short part of a long blob is copied: it would keep all of that. */
static inline bool shared_value_pays(enum store_space space, const struct blob *value) {
    return shared_bytes_pay(space, value->bytes, value->len) &&
           (value->len >= SHARED_ANY_BYTES || shared_value_is_snug(value));
}

/* True of a hint that a journal of release 0.2.0 appends to (row_patch_apply). Unless it is shared,
 * a start copies all of it for each of these patches. */
static inline bool shared_hint_pays(const struct blob *value) {
    return blob_has_room(value) && value->len >= SHARED_COLLECTION_BYTES &&
           shared_value_is_snug(value);
}

/* What the allocator takes for `bytes` > 16: it has four sizes between two powers of two. */
static inline uint64_t allocated_bytes(uint64_t bytes) {
    uint64_t step = (uint64_t)1 << (61 - __builtin_clzll(bytes - 1));
    return (bytes + step - 1) & ~(step - 1);
}

/* About the memory that a shared value takes. Of a long one only the pages count that it uses. */
static inline uint64_t shared_value_bytes(const struct blob *value) {
    const uint64_t spare = 128; /* the blob itself, and what its writer has left unused */
    if (value->len >= SHARED_ANY_BYTES) {
        return value->len;
    }
    return allocated_bytes((blob_is_part(value) ? blob_whole_len(value) : value->len) + spare);
}

/* A new reference to `value`, or to a copy of one that cannot be kept, or that would keep much
 * more in memory. NULL: out of memory. */
static inline struct blob *shared_value_keep(struct blob *value) {
    struct blob *copy = NULL;
    if (value->refs > 0 && (value->len >= SHARED_ANY_BYTES || shared_value_is_snug(value))) {
        return blob_ref(value);
    }
    return blob_new(value->bytes, value->len, &copy) == RD_OK ? copy : NULL;
}

#endif
