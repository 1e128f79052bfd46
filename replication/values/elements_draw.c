/* Elements of a large collection that are drawn by chance. See elements_draw in elements.h.
 *
 * An index only decides whether the element is one of those that have been taken. Otherwise the
 * source draws it by a seed. So the next attempt draws the same, though the commands before it have
 * found and removed more by then, and one attempt finds the missing pages of all commands. */
#include <assert.h>
#include <stdlib.h>

#include "base/prng.h"
#include "replication/values/elements_private.h"
#include "replication/values/large.h"

/* A script that pops until nothing is left would never end while its pops find nothing. */
#define MOST_MISSES 256

/* Fills `names`. False: some are not at hand. */
static bool draw_names(const struct elements *elements, uint64_t seed, const uint32_t *drawn,
                       uint32_t count, bool repeat, struct resp_slice *names) {
    struct elements_source *source = elements->source;
    const uint32_t taken = elements->living.count;
    struct prng prng;
    bool all = true;
    prng_seed(&prng, seed);
    for (uint32_t i = 0; i < count; i++) {
        if (drawn[i] < taken) {
            names[i] = elements_taken_at(elements, drawn[i])->name;
        }
    }
    for (uint32_t i = 0; i < count && !source->wants_all; i++) {
        const uint64_t own_seed = prng_u64(&prng);
        if (drawn[i] >= taken) { /* what has been found is taken, and is not drawn again */
            all &= source->draw(source, own_seed, &names[i]) &&
                   (repeat || elements_find(elements, names[i]) != NULL);
        }
    }
    for (uint32_t i = 0; repeat && i < count && !source->wants_all; i++) {
        all &= names[i].data != NULL && elements_find(elements, names[i]) != NULL;
    }
    return all && !source->wants_all;
}

void elements_draw(const struct elements *elements, uint64_t seed, uint32_t *drawn, uint32_t count,
                   bool repeat) {
    struct elements_source *source = elements->source;
    const uint32_t total = elements_count(elements);
    assert(repeat || count <= total);
    if (source == NULL || source->draw == NULL || count == 0) {
        return;
    }
    if (count > total / 2 && (!repeat || total <= LARGE_MOST_AT_ONCE)) {
        (void)elements_have_all(elements);
        return;
    }
    struct resp_slice *names = calloc(count, sizeof *names);
    const bool all = names != NULL && draw_names(elements, seed, drawn, count, repeat, names);
    for (uint32_t i = 0; i < count; i++) {
        drawn[i] = all ? elements_index(elements, names[i]) : UINT32_MAX;
    }
    if (names == NULL) {
        (void)fail(reading(elements), RD_ENOMEM);
    } else if (!all && (source->wants_all || ++source->misses > MOST_MISSES)) {
        (void)fail(reading(elements), RD_EAGAIN);
    }
    free(names);
}
