/* The pages of a large collection (large.h): which one an element belongs to, and their keys.
 *
 * Pages form a tree. Each level uses four more bits of the hash of an element's name, so a name has
 * one path from the root, and is stored in one of the pages on it. Lists have another number in the
 * place of that hash (list_pages.h).
 *
 * A page is stored under a key of its own, in the slot of the collection's key. That key is in
 * DATABASE_SCRIPTS, so no client can name it or is shown it. */
#ifndef RD_REPLICATION_VALUES_PAGE_H
#define RD_REPLICATION_VALUES_PAGE_H

#include "base/buf.h"
#include "replication/values/database.h"
#include "replication/values/elements.h"

#define PAGE_HASH_BITS 48 /* few enough for clients that take a cursor for a double */
#define PAGE_FAN_BITS 4
#define PAGE_FAN (1u << PAGE_FAN_BITS)
#define PAGE_MOST_DEPTH (PAGE_HASH_BITS / PAGE_FAN_BITS)

struct page_id {
    uint8_t kind;   /* one that page_kind_is_paged */
    uint8_t depth;  /* 0: the root */
    uint64_t first; /* the lowest hash that belongs to it */
};

/* True of the kinds of collections that can have pages. */
static inline bool page_kind_is_paged(unsigned kind) {
    return kind >= KIND_HASH && kind <= KIND_LIST;
}

/* The hash of an element's name. It is also its place in the order of HSCAN and its kin. */
uint64_t page_hash(struct resp_slice name);

/* How many hashes belong to a page at `depth`. */
static inline uint64_t page_width(unsigned depth) {
    return UINT64_C(1) << (PAGE_HASH_BITS - depth * PAGE_FAN_BITS);
}

/* Which child of a page at `depth` < PAGE_MOST_DEPTH the hash belongs to. */
static inline unsigned page_branch(uint64_t hash, unsigned depth) {
    return (unsigned)(hash / page_width(depth + 1) % PAGE_FAN);
}

/* Appends the key of a page of the collection `owner`. Error: RD_ENOMEM. */
enum rd_err page_key(struct resp_slice owner, struct page_id id, struct buf *out);

/* True if `key` is that of a page; then `*owner` (which borrows it) and `*id` are filled. */
bool page_parse(struct resp_slice key, struct resp_slice *owner, struct page_id *id);

/* True if `key` is that of a page. */
static inline bool page_is_key(struct resp_slice key) {
    struct resp_slice owner;
    struct page_id id;
    return database_of(key) == DATABASE_SCRIPTS && page_parse(key, &owner, &id);
}

/* ---- names of elements ----------------------------------------------------------------------- */

/* Names with a certain beginning of so many bytes belong to the server. They sort behind nearly all
 * others, so one look at the last name of a collection mostly tells that it has none. */
#define RESERVED_BYTES 16
#define RESERVED_FIRST_BYTE 0xff

/* What follows those bytes. */
enum reserved { RESERVED_ANCHOR = 'a', RESERVED_SUMMARY = 's', RESERVED_NOTHING = 'z' };

/* Writes the beginning of such a name. */
void reserved_begin(enum reserved what, uint8_t out[RESERVED_BYTES + 1]);

/* True of such a name. */
bool reserved_is(struct resp_slice name);

/* True of one that goes on with `what`. */
static inline bool reserved_is_for(struct resp_slice name, enum reserved what) {
    return name.len > RESERVED_BYTES && name.data[RESERVED_BYTES] == what && reserved_is(name);
}

#endif
