/* Searches several long bundles side by side, only so that memory brings what that looks at. See
 * bundle.h.
 *
 * Each step of a binary search waits for memory. Here all searches take a step before any takes
 * the next, and so wait together. */
#include <assert.h>

#include "base/prefetch.h"
#include "replication/values/bundle.h"

#define NAME_BYTES 32 /* memcmp reads so many at once, perhaps from the next line */

struct search {
    struct resp_slice name;
    uint32_t from, to;
    struct bundle outline; /* last, since it ends in a flexible array; an outline leaves that out */
};

static uint32_t middle_of(const struct search *search) {
    return search->from + (search->to - search->from) / 2;
}

/* Returns whether the search goes on. */
static bool step(struct search *search) {
    const uint32_t middle = middle_of(search);
    const int order = resp_slice_compare(bundle_name(&search->outline, middle), search->name);
    if (order < 0)
        search->from = middle + 1;
    else
        search->to = middle;
    return order != 0 && search->from < search->to;
}

void bundle_expect(const struct blob *const *rows, const struct resp_slice *names, size_t count) {
    struct search searches[BUNDLE_EXPECTED], *open[BUNDLE_EXPECTED];
    size_t open_count = 0;
    assert(count <= BUNDLE_EXPECTED);
    for (size_t i = 0; i < count; i++) {
        struct search *search = &searches[open_count];
        if (!bundle_outline(rows[i], &search->outline))
            continue;
        search->name = names[i];
        search->from = 0;
        search->to = search->outline.count;
        open[open_count++] = search;
    }
    while (open_count > 0) {
        size_t kept = 0;
        for (size_t i = 0; i < open_count; i++) {
            const uint8_t *start = bundle_element_start(&open[i]->outline, middle_of(open[i]));
            prefetch_to_read(start);
            prefetch_to_read(start + NAME_BYTES);
        }
        for (size_t i = 0; i < open_count; i++)
            if (step(open[i]))
                open[kept++] = open[i];
        open_count = kept;
    }
}
