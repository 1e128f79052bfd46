/* The elements of a collection in a backup, as a client would have read them, a part at a time. */
#ifndef RD_TOOLS_BACKUP_ELEMENT_PARTS_H
#define RD_TOOLS_BACKUP_ELEMENT_PARTS_H

#include "store/tree_pieces.h"

struct element_parts {
    uint64_t expires_ms; /* of the key; 0: never */
    enum kind kind;      /* KIND_STRING: there are no elements */
    /* Further entries, by key, which may occur several times (restore_pages.h). Borrowed. */
    const struct btree_entry *paged;
    size_t paged_count;
    struct arena arena; /* owned: for those */
    /* The rest is private. */
    struct tree_reader *reader;
    struct collection *purged;
    uint64_t rank, end;
};

/* Begins with what is alive of `collection` at `now_ms`. Borrows `reader`. `*out` is overwritten,
 * and to be freed also after an error. Errors: as in collection.h. */
enum rd_err element_parts_open(struct collection *collection, struct tree_reader *reader,
                               uint64_t now_ms, struct element_parts *out);

/* True while some elements are in no part yet. */
static inline bool element_parts_remain(const struct element_parts *parts) {
    return parts->rank < parts->end || parts->paged_count > 0;
}

/* Makes `*out` (overwritten) the next elements: some megabytes, or all of a stream. It is to be
 * freed also after an error. Errors: as in collection.h. */
enum rd_err element_parts_next(struct element_parts *parts, struct elements *out);

/* True if an element that remains has a stamp from `from_ms` up to, but without, `to_ms`; or if
 * some cannot be read. O(elements). */
bool element_parts_have_stamp(const struct element_parts *parts, uint64_t from_ms, uint64_t to_ms);

/* Frees what it owns. */
void element_parts_free(struct element_parts *parts);

#endif
