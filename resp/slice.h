/* Borrowed bytes: a place in memory that belongs to someone else.
 *
 * A slice owns nothing and is copied freely. How long its bytes live is said by the function that
 * returns it.
 */
#ifndef RD_RESP_SLICE_H
#define RD_RESP_SLICE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"

struct resp_slice {
    const uint8_t *data; /* not terminated; may be NULL only when len is 0 */
    size_t len;          /* bytes */
};

/* What a buffer holds, until that changes. */
static inline struct resp_slice resp_slice_of(const struct buf *buf) {
    const uint8_t *data = buf_data(buf);
    return (struct resp_slice){data, data == NULL ? 0 : buf_len(buf)};
}

/* A text, without the zero at its end. */
static inline struct resp_slice resp_slice_text(const char *text) {
    return (struct resp_slice){(const uint8_t *)text, strlen(text)};
}

/* True if the bytes begin with a text. */
static inline bool resp_slice_begins(struct resp_slice slice, const char *text) {
    size_t len = strlen(text);
    return len == 0 || (slice.len >= len && memcmp(slice.data, text, len) == 0);
}

/* Below 0, 0, above 0: a comes before, is, comes behind b, by bytes. */
static inline int resp_slice_compare(struct resp_slice a, struct resp_slice b) {
    size_t common = a.len < b.len ? a.len : b.len;
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

/* True if both have the same bytes. */
static inline bool resp_slice_equal(struct resp_slice a, struct resp_slice b) {
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

#endif
