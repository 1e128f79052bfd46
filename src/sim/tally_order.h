/* The simulator's commands on counters, as a node computes them.
 *
 * An order is "#", the name of the field (none: the key is a string), and one of:
 *
 *     +12     adds 12, as INCRBY does
 *     =12     puts 12 in its place, as GETSET does
 *     !       removes it, as GETDEL does
 *     ?       only reads it
 *     @5000   the key expires at that wall time in ms; @0: never
 *
 * The reply is the value that was there before; nothing if there was none. */
#ifndef RD_SIM_TALLY_ORDER_H
#define RD_SIM_TALLY_ORDER_H

#include "replication/core/rmw_port.h"

struct tally_order {
    struct resp_slice field;
    uint8_t sign;
    int64_t number;
};

/* True of such an order. */
bool tallies_is_order(const struct blob *order);

/* Computes one, on a single key. */
enum rd_err tallies_compute(const struct rmw_input *in, struct rmw_output *out);

/* Takes an order apart; the field is borrowed from it. */
struct tally_order tally_order_read(const struct blob *order);

/* The number that `text` is; 0 if it is none. */
int64_t tally_number(struct resp_slice text);

/* The value that the order finds, borrowed from `in`; empty if there is none. */
struct resp_slice tally_value_before(const struct rmw_input *in, const struct tally_order *order);

#endif
