/* What the elements of pages (large.h) added up to when they were last counted.
 *
 * Each command on a large collection counts the pages on its path, to compare them with their
 * summaries. The upper ones are full, and mostly only their summaries of other pages change. So the
 * result is kept under a *name*: a hash of the page's key and of the dots of its elements. Nothing
 * is ever invalidated, since other elements give another name. */
#ifndef RD_REPLICATION_VALUES_PAGE_COUNTS_H
#define RD_REPLICATION_VALUES_PAGE_COUNTS_H

#include "replication/values/summary.h"

#define PAGE_COUNTS_MOST 8192 /* a power of two; they take 0.7 MB */
#define PAGE_COUNTS_SPANS 2   /* a page with more writers is counted each time */

struct page_count;

/* Zeroed: empty. */
struct page_counts {
    struct page_count *items; /* owned; NULL until the first one is kept */
};

/* Frees all. */
void page_counts_free(struct page_counts *counts);

/* Keeps count, digest and spans of `own`, in the place of another one. Does nothing if it tells of
 * dead elements or of none, or without memory. */
void page_counts_keep(struct page_counts *counts, uint64_t name, const struct summary *own);

/* Fills `*out`, which is empty, with what was kept. Errors: RD_ENOTFOUND (nothing was, or by these
 * anchors not all of it is alive), RD_ENOMEM. */
enum rd_err page_counts_find(const struct page_counts *counts, uint64_t name,
                             const struct anchors *anchors, struct summary *out);

#endif
