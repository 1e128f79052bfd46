/* Tallies: counters (values/counter.h), in a string or in the fields of a hash, in fuzz runs.
 * tally_order.h has the commands on them.
 *
 * Each increment of a counter adds another power of 4. So the digits of a value to
 * the base 4 say which increments are in it, and how often. */
#ifndef RD_SIM_TALLIES_H
#define RD_SIM_TALLIES_H

#include "base/prng.h"
#include "replication/core/rmw_port.h"
#include "sim/plan.h"
#include "sim/world.h"

/* Counters come in four lanes: strings and fields, each only incremented or also removed. When one
 * has had TALLIES_DIGITS increments its lane goes on with the next, up to TALLIES_PER_LANE. */
#define TALLIES_LANES 4
#define TALLIES_PER_LANE 12
#define TALLIES_DIGITS 30
#define TALLIES_HAS_REMOVALS 1 /* bits of a lane's number */
#define TALLIES_IN_A_HASH 2

/* What a fuzz run has done with its counters. Begins zeroed. */
struct tallies {
    uint32_t increments[TALLIES_LANES];
    bool gathered[TALLIES_LANES][TALLIES_PER_LANE]; /* parts have been made a base (counting.h) */
};

/* Fills key and order of the next request, with new blobs. Strings are counted once all running
 * nodes know the level at which they add up. */
void tallies_draw(struct tallies *tallies, const struct world *world, struct prng *prng,
                  struct op *request);

/* Looks at a row that a node stores. */
void tallies_see(struct tallies *tallies, const struct effect *put);

/* The key of counter `number` in `lane`, a new blob; `field`: its name there, "" of a string. */
struct blob *tallies_key(uint32_t lane, uint32_t number, char field[16]);

/* Judges that counter by the history; `last` is a read of all its replicas, or the order "?",
 * after all has healed.
 * No increment counts twice; each that was acknowledged counts, unless a removal has seen it; none
 * counts that an acknowledged removal has seen. Returns false and fills `text` if not. */
bool check_tally(const struct tallies *tallies, const struct history *history, uint32_t lane,
                 uint32_t number, const struct op *last, char text[160]);

#endif
