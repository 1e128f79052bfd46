/* Prefixes of the names of keys. */
#ifndef RD_EXEC_TYPES_KEY_PREFIX_H
#define RD_EXEC_TYPES_KEY_PREFIX_H

#include <string.h>

#include "resp/slice.h"

/* True if some name begins with both. */
static inline bool key_prefix_overlaps(struct resp_slice a, struct resp_slice b) {
    const size_t len = a.len < b.len ? a.len : b.len;
    return len == 0 || memcmp(a.data, b.data, len) == 0;
}

/* What all names that match a pattern of KEYS or SCAN begin with; borrows the pattern. */
static inline struct resp_slice key_prefix_of_pattern(struct resp_slice pattern) {
    size_t len = 0;
    while (len < pattern.len && strchr("*?[\\", pattern.data[len]) == NULL) {
        len++;
    }
    return (struct resp_slice){pattern.data, len};
}

#endif
