/* Which page (page.h) an element of a long list belongs in.
 *
 * That goes by the first number of its position (position.h), so the pages are in the order of the
 * list, and its ends are in two of them. Only the leaves of the tree have elements.
 *
 * The numbers are divided into 16 bands, one for each child of the root. Bands that are farther
 * from 0 are wider and have more levels, so the tree is only as deep as the numbers are long. */
#ifndef RD_REPLICATION_VALUES_LIST_PAGES_H
#define RD_REPLICATION_VALUES_LIST_PAGES_H

#include "replication/values/page.h"
#include "replication/values/position.h"

/* A leaf takes so many numbers at most. */
#define LIST_PAGES_LEAF_MOST 256

/* The `first` of the leaf that a position belongs in; 0 of a name that is none. */
uint64_t list_pages_place(struct resp_slice name);

/* True of a page of a list that has elements, and no children. */
bool list_pages_is_leaf(struct page_id id);

/* A name that sorts behind the positions of all leaves before `place`, and not behind any other.
 * `place` is the `first` of a leaf, or page_width(0). The name may borrow `room`. */
struct resp_slice list_pages_bound(uint64_t place, uint8_t room[POSITION_PART_BYTES]);

#endif
