/* The pages of a large collection of release 0.2.0, once they are translated (translate.h).
 *
 * The object of the key, the *head*, has the first elements. All others lie in a tree of further
 * objects (page_key.h), in which a page has a *link* to each of its children. A name has one path
 * through that tree; after a partition it may be in several pages of that path, and in the head.
 *
 * Each write to a page also added a *generation marker* to the head: its writer, and its stamp. A
 * sibling in a page is alive only while its writer has a marker that is not newer, and it expires
 * with the last of those. So deleting the head was enough, and dead elements stayed in the pages.
 *
 * Results borrow from the collections, from the nodes of `access`, and from `arena`. Errors: as in
 * collection.h. A collection may be NULL: its object has no elements. */
#ifndef RD_COMPAT_PAGE_H
#define RD_COMPAT_PAGE_H

#include "compat/page_key.h"
#include "replication/collection/collection.h"

struct page_marker {
    uint64_t writer; /* the incarnation in the dots of its elements */
    uint64_t since;  /* their stamps are not below this */
    uint64_t expires_ms;
};

/* Begins zeroed, but for the first two. */
struct page_markers {
    enum kind kind;  /* of the pages */
    uint64_t now_ms; /* markers that have expired by then are left out */
    struct page_marker *items;
    size_t count;
};

/* Entries by key. Zeroed: there are none. */
struct page_entries {
    struct btree_entry *items; /* in an arena */
    size_t count;
};

struct page {
    /* The living siblings, with the expiry of their markers as that of the key. Increments are
     * reduced by what has been moved of them before. */
    struct page_entries living;
    struct page_entries floors; /* what they would leave behind: keys and values of HIDDEN_FLOOR */
    struct page_entries rest;   /* all else but the links: dead siblings, and hidden entries */
    uint16_t links;             /* a bit for each child */
    bool had_links;             /* before it was moved */
};

/* True if commands cannot be computed on the collection yet: some elements may lie in pages. */
static inline bool collection_has_markers(const struct collection *head) {
    return head != NULL && head->form != COLLECTION_HUSK &&
           (head->summary.kinds & 1U << KIND_HIDDEN) != 0;
}

/* The first kind of which a head has markers; KIND_STRING: it has none. */
enum rd_err page_marked_kind(const struct collection *head, const struct tree_access *access,
                             enum kind *out);

/* Adds the markers that `holder` has. That is the head, or the root page, which keeps those of a
 * conversion for as long as elements may still arrive. */
enum rd_err page_markers_add(struct arena *arena, const struct collection *holder,
                             const struct tree_access *access, struct page_markers *markers);

/* Reads a page of the kind of `markers` into `*out` (overwritten). */
enum rd_err page_read(struct arena *arena, const struct collection *page,
                      const struct tree_access *access, const struct page_markers *markers,
                      struct page *out);

/* Appends an entry; the caller sees to the order. Error: RD_ENOMEM, also if the key has no data. */
enum rd_err page_entries_add(struct arena *arena, struct page_entries *entries,
                             struct btree_entry entry);

#endif
