/* The clients of PLAN_LEASES. They read a few keys of a whole database at all nodes, often enough
 * to keep read leases alive, and write these keys as check_fresh.h needs it.
 *
 * A wrong read is possible only for milliseconds. So whenever a reply has news of a key, that key
 * is read at once at every node, also at one that is paused. */
#ifndef RD_SIM_APPS_READERS_H
#define RD_SIM_APPS_READERS_H

#include "sim/checks/facts.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

#define READERS_CLIENT (UINT32_MAX - 1) /* in their ops */
#define READERS_DATABASE 1
#define READERS_OTHER_DATABASE 2 /* its keys are there only to be evicted */

struct readers; /* opaque */

/* What they have met. */
struct readers_counts {
    uint64_t leased_at_owner, leased_at_follower; /* reads that took less than a round trip */
    uint64_t expired, evicted;                    /* keys that were seen to go */
};

/* Borrows all four. Verdicts go to the last two. Free with readers_free. */
struct readers *readers_new(struct world *world, const struct plan *plan, struct facts *facts,
                            struct buf *violation);

/* Frees and nulls; NULL in it is ignored. */
void readers_free(struct readers **handle);

/* Sends a read to each running machine that has a bit in `machines`, and now and then a write to
 * any. Then runs the world for `us`. */
void readers_run(struct readers *readers, uint32_t machines, uint64_t us);

/* For the world's hooks: one of their ops is answered. */
void readers_answer(struct readers *readers, const struct op *op);

/* Says whether the cluster is healthy and has an owner. Only then must a read show the writes that
 * its node has sent before it, as a read after a push must see the BLMOVEs that it has woken. */
void readers_set_calm(struct readers *readers, bool is_calm);

/* From now on their keys with a TTL may be evicted. */
void readers_expect_evictions(struct readers *readers);

/* Sends a key with a TTL for READERS_OTHER_DATABASE to each running machine. */
void readers_fill_other_database(struct readers *readers);

/* A bit for each machine whose node takes itself for the owner of their database. */
uint32_t readers_owners(const struct readers *readers);

/* An open write that an owner has computed, except at one machine; NULL: none. Borrowed. */
const struct op *readers_open_write(const struct readers *readers, uint32_t except);

/* Their counts so far. */
struct readers_counts readers_counts(const struct readers *readers);

#endif
