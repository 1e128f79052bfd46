/* Counts of pages. See page_counts.h. */
#include "replication/values/page_counts.h"

#include <stdlib.h>
#include <string.h>

struct page_count {
    uint64_t name, digest;
    uint32_t count; /* 0: the place is free */
    uint32_t span_count;
    struct span spans[PAGE_COUNTS_SPANS];
};

void page_counts_free(struct page_counts *counts) {
    free(counts->items);
    counts->items = NULL;
}

void page_counts_keep(struct page_counts *counts, uint64_t name, const struct summary *own) {
    if (own->count == 0 || own->span_count > PAGE_COUNTS_SPANS)
        return;
    for (size_t i = 0; i < own->span_count; i++)
        if (!summary_spans(own)[i].alive)
            return;
    if (counts->items == NULL)
        counts->items = calloc(PAGE_COUNTS_MOST, sizeof *counts->items);
    if (counts->items == NULL)
        return;
    struct page_count *kept = &counts->items[name % PAGE_COUNTS_MOST];
    *kept = (struct page_count){.name = name,
                                .digest = own->digest,
                                .count = (uint32_t)own->count,
                                .span_count = own->span_count};
    memcpy(kept->spans, summary_spans(own), own->span_count * sizeof *kept->spans);
}

enum rd_err page_counts_find(const struct page_counts *counts, uint64_t name,
                             const struct anchors *anchors, struct summary *out) {
    if (counts->items == NULL)
        return RD_ENOTFOUND;
    struct page_count *kept = &counts->items[name % PAGE_COUNTS_MOST];
    const struct summary was = {.many = kept->spans, .span_count = kept->span_count};
    if (kept->count == 0 || kept->name != name || summary_state(&was, anchors) != SUMMARY_HOLDS)
        return RD_ENOTFOUND;
    enum rd_err err = RD_OK;
    out->count = kept->count;
    out->digest = kept->digest;
    for (size_t i = 0; i < kept->span_count && err == RD_OK; i++)
        err = summary_cover(out, &kept->spans[i]);
    return err;
}
