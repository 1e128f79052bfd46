/* The search for one serial order of commands, by the rules of check_strict.h.
 *
 * Those of an ordinary database have one exception. Of two reads the later one may show an earlier
 * state, as long as it misses no write that was answered before it began.
 *
 * An op with `needs_predecessors` never takes effect without the earlier ones of its connection. */
#ifndef RD_SIM_CHECKS_SERIAL_ORDER_H
#define RD_SIM_CHECKS_SERIAL_ORDER_H

#include "sim/world/commands.h"

/* True if the two are commands of one connection that keep their order. */
static inline bool serial_order_binds(const struct op *a, const struct op *b) {
    return a->connection != 0 && a->connection == b->connection && a->kind != CLIENT_READ &&
           b->kind != CLIENT_READ;
}

/* Appends a sentence to `violation` unless it finds an order of `ops`. They are sorted by their
 * requests, and each has a reply or an unknown outcome. */
void serial_order_find(struct commands *commands, const struct op *const *ops, size_t count,
                       struct buf *violation);

#endif
