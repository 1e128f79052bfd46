/* Collections with pages (compat/page.h) in the backups of release 0.2.0.
 *
 * The head of such a key and its pages lie in one slot, in no useful order. So they are kept in
 * memory until the walk has left that slot. */
#ifndef RD_COMPAT_TOOLS_RESTORE_PAGES_H
#define RD_COMPAT_TOOLS_RESTORE_PAGES_H

#include "tools/backup/restore_elements.h"

/* A head or a page. */
struct paged_object {
    struct blob *key;        /* a reference: as it is stored */
    struct resp_slice owner; /* in that: the key of its collection */
    bool is_head;
    struct collection *collection; /* a reference */
    struct tree_reader reader;
};

/* Those of one slot. Begins zeroed. */
struct paged_slot {
    struct paged_object *items; /* owned */
    size_t count, cap;
};

/* Keeps the collection of a head with anchors, or of a page. `reader` holds no node, and is copied.
 * Error: RD_ENOMEM. */
enum rd_err paged_slot_add(struct paged_slot *slot, struct resp_slice key,
                           struct collection *collection, const struct tree_reader *reader);

/* Puts each head in front of its pages. */
void paged_slot_sort(struct paged_slot *slot);

/* After that: as element_parts_open, of the head with that index together with its pages. `*out`
 * borrows from `slot`. */
enum rd_err paged_slot_open(struct paged_slot *slot, size_t index, uint64_t now_ms,
                            struct element_parts *out);

/* Frees all; it is zeroed again. */
void paged_slot_free(struct paged_slot *slot);

#endif
