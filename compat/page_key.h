/* The keys under which release 0.2.0 stored the pages of a large collection (page.h).
 *
 * A page lies in the slot of its collection. Its key is in the database of scripts, so no client
 * can name it, and it counts as no key. */
#ifndef RD_COMPAT_PAGE_KEY_H
#define RD_COMPAT_PAGE_KEY_H

#include "base/buf.h"
#include "replication/collection/element/kind.h"
#include "resp/slice.h"

/* Pages form a tree. Each level uses four more bits of a number that places an element. */
#define PAGE_HASH_BITS 48
#define PAGE_FAN_BITS 4
#define PAGE_FAN (1U << PAGE_FAN_BITS)
#define PAGE_MOST_DEPTH (PAGE_HASH_BITS / PAGE_FAN_BITS)

struct page_id {
    uint8_t kind;   /* one that page_kind_is_paged */
    uint8_t depth;  /* 0: the root */
    uint64_t first; /* the lowest number that belongs to it */
};

/* True of the kinds of collections that can have pages. */
static inline bool page_kind_is_paged(unsigned kind) {
    return kind >= KIND_HASH && kind <= KIND_LIST;
}

/* How many numbers belong to a page at `depth`. */
static inline uint64_t page_width(unsigned depth) {
    return UINT64_C(1) << (PAGE_HASH_BITS - depth * PAGE_FAN_BITS);
}

/* Which child of a page at `depth` < PAGE_MOST_DEPTH the number belongs to. */
static inline unsigned page_branch(uint64_t number, unsigned depth) {
    return (unsigned)(number / page_width(depth + 1) % PAGE_FAN);
}

/* Appends the key of a page of the collection `owner`. Error: RD_ENOMEM. */
enum rd_err page_key(struct resp_slice owner, struct page_id id, struct buf *out);

/* True if `key` is that of a page; then `*owner` (which borrows it) and `*id` are filled. */
bool page_parse(struct resp_slice key, struct resp_slice *owner, struct page_id *id);

/* True if `key` is that of a page. */
static inline bool page_is_key(struct resp_slice key) {
    struct resp_slice owner;
    struct page_id id;
    return key.len > 1 && key.data[0] == '{' && key.data[1] == 0 && page_parse(key, &owner, &id);
}

#endif
