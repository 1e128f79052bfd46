/* Searches several long bundles side by side. See bundle.h.
 *
 * Each step of a binary search waits for memory. Here all searches take a step before any takes
 * the next, and so wait together. */
#include <assert.h>

#include "base/prefetch.h"
#include "replication/values/bundle.h"

#define NAME_BYTES 32 /* memcmp reads so many at once, perhaps from the next line */

/* A search whose result is `search->at` to `to`. */
struct open_search {
    struct bundle_search *search;
    uint32_t to, middle;
    struct piece_of_row piece; /* that has the element in the middle, */
    const uint8_t *start;      /* which begins here */
};

static void fetch_middle(struct open_search *open) {
    const struct bundle *bundle = open->search->bundle;
    open->middle = open->search->at + (open->to - open->search->at) / 2;
    if (open->middle < open->piece.first || open->middle >= open->piece.end)
        open->piece = bundle_piece(bundle, open->middle);
    open->start = bundle_start_in_piece(bundle, &open->piece, open->middle);
    prefetch_to_read(open->start);
    prefetch_to_read(open->start + NAME_BYTES);
}

/* Returns whether the search goes on. */
static bool step(struct open_search *open) {
    struct bundle_search *search = open->search;
    const int order = resp_slice_compare(bundle_name_at(open->start), search->name);
    search->found |= order == 0;
    if (order == 0 && search->bundle->names == search->bundle->count)
        search->at = open->middle;
    if (order < 0)
        search->at = open->middle + 1;
    else
        open->to = open->middle;
    return search->at < open->to;
}

void bundle_search_all(struct bundle_search *searches, size_t count) {
    struct open_search open[BUNDLE_EXPECTED];
    assert(count <= BUNDLE_EXPECTED);
    for (size_t i = 0; i < count; i++) {
        searches[i].at = 0;
        searches[i].found = false;
        open[i] = (struct open_search){.search = &searches[i], .to = searches[i].bundle->count};
    }
    while (count > 0) {
        for (size_t i = 0; i < count; i++)
            fetch_middle(&open[i]);
        for (size_t i = count; i > 0; i--)
            if (!step(&open[i - 1]))
                open[i - 1] = open[--count];
    }
}

void bundle_expect(const struct blob *const *rows, const struct resp_slice *names, size_t count) {
    struct bundle outlines[BUNDLE_EXPECTED]; /* without the flexible array at their ends */
    struct bundle_search searches[BUNDLE_EXPECTED];
    size_t found = 0;
    assert(count <= BUNDLE_EXPECTED);
    for (size_t i = 0; i < count; i++)
        if (bundle_outline(rows[i], &outlines[i]))
            searches[found++] = (struct bundle_search){.bundle = &outlines[i], .name = names[i]};
    bundle_search_all(searches, found);
}
