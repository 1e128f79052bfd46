/* Bags: keys that hold collections, one of each kind, and are changed by read-modify-writes only.
 *
 * An order is "*", the kind as a digit (of enum kind), and edits separated by spaces:
 *
 *     x=12    the element x gets the value 12
 *     -x      it goes
 *     >12     12 is pushed to the right end of a list, <12 to the left
 *     !       the left end of a list is popped
 *     +x      x, a digit or nothing, is incremented
 *     $x      x gets the value 1, and an expiry of its own that never comes
 *     ~       all elements go, as by DEL
 *     ?       all values are replied; with # only their number
 *     ^       all values of a list by index, or of a sorted set by score, as ranges find them
 *     %       BAGS_WRONG, if the ends of a sorted set's order are not as its members are
 *     /       the computation fails with RD_ETOOLARGE, after the edits before
 *     &       the computation says that it has taken 200 ms, as a script would
 *     @5000   the key expires at that wall time in ms; @0: never
 *
 * A value of 8 digits is a score, and such scores are in the order of these numbers.
 *
 * The reply is a list of the values that have been replaced or removed, each with a comma behind
 * it, of a set the names; or WRONGTYPE. So whoever looks at all replies knows which should be
 * there. */
#ifndef RD_SIM_BAGS_H
#define RD_SIM_BAGS_H

#include "replication/core/rmw_port.h"
#include "replication/values/object.h"

#define BAGS_KEYS 4
#define BAGS_WRONG "wrong"

/* The key of bag `i` < BAGS_KEYS: a new blob. */
struct blob *bags_key(uint32_t i);

/* What it holds. */
enum kind bags_kind(uint32_t i);

/* True of such an order. */
bool bags_is_order(const struct blob *order);

/* Computes one, on a single key. */
enum rd_err bags_compute(const struct rmw_input *in, struct rmw_output *out);

/* As rmw_element_fn. Of several edits it names the first, so that wrong guesses are tried too. */
struct resp_slice bags_element(void *arg, const struct blob *order);

/* Appends what a reader sees of a collection at `wall_ms`: "x=12 y=13" by name, of a list "12 13"
 * by position, of a set "x y"; of a string its value. */
void bags_text(const struct object *object, uint64_t wall_ms, struct buf *out);

#endif
