/* What may be demanded after a power failure, without `appendfsync always`.
 *
 * The machine may have lost its copy of each request that was not answered before its last sync.
 * Everything older must be as safe as it was, wherever it has been moved since. */
#ifndef RD_SIM_WORLD_OUTAGES_H
#define RD_SIM_WORLD_OUTAGES_H

#include "sim/world/history.h"

/* Machine `node` has lost its commits from `since_us` on; UINT64_MAX: none that had ended. */
void outages_note(struct history *history, uint32_t node, uint64_t since_us);

/* How many copies the request may have lost. */
static inline uint32_t outages_count(const struct op *op) {
    return (uint32_t)__builtin_popcountll(op->outages);
}

/* Rewrites the answers for the checkers, once. A lost copy counts like one at a fallback replica,
 * which readers may miss. A write that may have lost all its copies has an unknown outcome.
 * `w` is the quorum of requests that name none. */
void outages_discount(struct history *history, uint32_t w);

#endif
