/* The entries of KIND_HIDDEN (kind.h): what is kept of a key with pages (page.h) beside its
 * elements, until its conversion has ended.
 *
 * The key of one is KIND_HIDDEN, the kind of the collection, a tag, and what the tag says. Numbers
 * are words (ormap_bytes.h). */
#ifndef RD_COMPAT_HIDDEN_H
#define RD_COMPAT_HIDDEN_H

#include "replication/collection/element/element_key.h"

#define HIDDEN_PREFIX_BYTES 3

enum hidden_tag {
    /* Translated from elements with reserved names: */
    HIDDEN_MARKER = 'a', /* in a head: a writer, its first stamp, and a number of no account */
    HIDDEN_LINK = 's',   /* in a page: the number of a child, as one byte */
    /* Left in a page whose elements have been moved while further ones may still arrive: */
    HIDDEN_RETIRED = 'r', /* in the root: a marker's writer, first stamp and expiry */
    HIDDEN_PARENT = 'p',  /* nothing: the page has had links */
    HIDDEN_FLOOR = 'f'    /* an actor as two numbers, and the key of an element. Its value is the
                           * amount that has been moved of that actor's increments */
};

/* True if `key` has that tag; then `*rest` is what follows it. */
static inline bool hidden_key_has_tag(struct resp_slice key, enum hidden_tag tag,
                                      struct resp_slice *rest) {
    if (key.len < HIDDEN_PREFIX_BYTES || key.data[0] != KIND_HIDDEN || key.data[2] != tag)
        return false;
    *rest = (struct resp_slice){key.data + HIDDEN_PREFIX_BYTES, key.len - HIDDEN_PREFIX_BYTES};
    return true;
}

/* Makes a key in an arena. Without memory the result has no data. */
static inline struct resp_slice hidden_key_new(struct arena *arena, unsigned kind, uint8_t tag,
                                               struct resp_slice rest) {
    uint8_t *at = arena_alloc(arena, HIDDEN_PREFIX_BYTES + rest.len);
    if (at == NULL)
        return (struct resp_slice){0};
    at[0] = KIND_HIDDEN;
    at[1] = (uint8_t)kind;
    at[2] = tag;
    if (rest.len > 0)
        memcpy(at + HIDDEN_PREFIX_BYTES, rest.data, rest.len);
    return (struct resp_slice){at, HIDDEN_PREFIX_BYTES + rest.len};
}

#endif
