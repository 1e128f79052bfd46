/* Collections with pages (compat/page.h) in the backups of release 0.2.0.
 *
 * The head of such a key and its pages lie in one slot, in no useful order. So a restore of named
 * keys keeps them in memory until the walk has left that slot. */
#ifndef RD_COMPAT_TOOLS_RESTORE_PAGES_H
#define RD_COMPAT_TOOLS_RESTORE_PAGES_H

#include "tools/backup/element_parts.h"

/* In which walk over all keys of the backups an object goes to a cluster, from 0. Pages follow
 * their heads, and their roots come last. A cluster finds pages by their root, and takes them for
 * dead without their head, or for empty if they are not there yet. */
unsigned restore_pages_walk_of(struct resp_slice key);

/* The heads and pages of one slot. Begins zeroed; its fields are private. */
struct paged_slot {
    struct paged_object *items; /* owned */
    size_t count, cap;
};

/* Keeps the collection of a head with markers, or of a page. `reader` holds no node, and is copied.
 * Error: RD_ENOMEM. */
enum rd_err paged_slot_add(struct paged_slot *slot, struct resp_slice key,
                           struct collection *collection, const struct tree_reader *reader);

/* True if it has objects, and these are not of the slot with that number. */
bool paged_slot_is_other(const struct paged_slot *slot, uint16_t number);

/* Takes the elements of a head and its pages, or the error of element_parts_open. All is borrowed.
 * False: no more are wanted. */
typedef bool paged_key_fn(void *arg, struct resp_slice key, enum rd_err err,
                          struct element_parts *parts);

/* Calls `take` for each head, with what is alive at `now_ms`. Then frees all; `slot` is zeroed. */
void paged_slot_drain(struct paged_slot *slot, uint64_t now_ms, paged_key_fn *take, void *arg);

#endif
