/* Tallies: counters (values/counter.h), in a string or in the fields of a hash.
 *
 * An order is "#", the name of the field (none: the key is a string), and one of:
 *
 *     +12     adds 12, as INCRBY does
 *     =12     puts 12 in its place, as GETSET does
 *     !       removes it, as GETDEL does
 *     @5000   the key expires at that wall time in ms; @0: never
 *
 * The reply is the value that was there before; nothing if there was none.
 *
 * In fuzz runs each increment of a counter adds another power of 4. So the digits of a value to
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

/* What a fuzz run has done with its counters. Begins zeroed. */
struct tallies {
    uint32_t increments[TALLIES_LANES];
    bool gathered[TALLIES_LANES][TALLIES_PER_LANE]; /* parts have been made a base (counting.h) */
};

/* True of such an order. */
bool tallies_is_order(const struct blob *order);

/* Computes one, on a single key. */
enum rd_err tallies_compute(const struct rmw_input *in, struct rmw_output *out);

/* Fills key and order of the next request, with new blobs. Strings are counted once all running
 * nodes know the level at which they add up. */
void tallies_draw(struct tallies *tallies, const struct world *world, struct prng *prng,
                  struct op *request);

/* Looks at a row that a node stores. */
void tallies_see(struct tallies *tallies, const struct effect *put);

/* The key of counter `number` in `lane`, a new blob; `field`: its name there, "" of a string. */
struct blob *tallies_key(uint32_t lane, uint32_t number, char field[16]);

/* Judges that counter by the history; `last` is a read of all its replicas after all has healed.
 * No increment counts twice; each that was acknowledged counts, unless a removal has seen it; none
 * counts that an acknowledged removal has seen. Returns false and fills `text` if not. */
bool check_tally(const struct tallies *tallies, const struct history *history, uint32_t lane,
                 uint32_t number, const struct op *last, char text[160]);

#endif
