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

#include "compat/page_key.h"
#include "replication/values/database.h"
#include "replication/values/elements.h"

/* The hash of an element's name. It is also its place in the order of HSCAN and its kin. */
uint64_t page_hash(struct resp_slice name);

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
