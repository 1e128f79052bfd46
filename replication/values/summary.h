/* Summaries: what a page of a large collection (large.h) knows of one of its children and of all
 * pages below that. With them elements are counted, drawn and scanned without reading those pages.
 *
 * A summary is stored in the parent, as an element with a reserved name. It is derived from the
 * pages, and whenever these are surveyed (large.h) it is compared with them and corrected. */
#ifndef RD_REPLICATION_VALUES_SUMMARY_H
#define RD_REPLICATION_VALUES_SUMMARY_H

#include "replication/values/anchors.h"

/* The stamps of one writer's elements that were all alive, or all dead, when they were counted. */
struct span {
    uint64_t writer, oldest, newest;
    bool alive;
};

/* Most pages have been written by so few incarnations, and their summaries allocate nothing. */
#define SUMMARY_FEW_SPANS 2

/* Zeroed: there is nothing. */
struct summary {
    uint64_t count;  /* of the living elements */
    uint64_t digest; /* the hashes of their names, or their ranking_digest, added up */
    uint8_t height;  /* how many levels of pages there are */
    bool unsure;     /* the pages may differ from it: it stays until all homes have been asked */
    uint32_t span_count;
    struct span *many; /* owned: the spans; NULL: they are in `few` */
    struct span few[SUMMARY_FEW_SPANS];
};

/* Its spans, borrowed until it changes. */
static inline const struct span *summary_spans(const struct summary *summary) {
    return summary->many != NULL ? summary->many : summary->few;
}

/* What the anchors of today make of a summary. */
enum summary_state {
    SUMMARY_HOLDS, /* what was alive still is, and nothing else */
    SUMMARY_DEAD,  /* nothing is alive */
    SUMMARY_STALE  /* the pages have to be counted again */
};

/* Frees what it owns; there is nothing afterwards. */
void summary_free(struct summary *summary);

/* True if it need not be stored. */
static inline bool summary_is_empty(const struct summary *summary) {
    return summary->span_count == 0 && !summary->unsure;
}

/* Takes in the stamps of `span`. Error: RD_ENOMEM. */
enum rd_err summary_cover(struct summary *summary, const struct span *span);

/* Adds the summary of a child to that of its parent. `dead`: nothing of it is alive any more.
 * Error: RD_ENOMEM. */
enum rd_err summary_add(struct summary *to, const struct summary *child, bool dead);

/* Judges it. */
enum summary_state summary_state(const struct summary *summary, const struct anchors *anchors);

/* True if it tells of elements that are dead, and take room. */
bool summary_has_dead(const struct summary *summary, const struct anchors *anchors);

/* Appends its encoding. Error: RD_ENOMEM. */
enum rd_err summary_encode(const struct summary *summary, struct buf *out);

/* Takes in an encoded one. Bytes that are none make it unsure. If it has been called before, for a
 * concurrent summary of the same pages, the greater count is kept. Error: RD_ENOMEM. */
enum rd_err summary_decode(struct resp_slice bytes, struct summary *into);

#endif
