/* The promise of strict databases: all replies are those of one server that runs the commands one
 * after the other. Nothing excuses a violation.
 *
 * 1. A command with a reply takes effect between its request and that reply, and after the earlier
 *    commands of its connection that have replies.
 * 2. A command of unknown outcome takes effect once, at any time after its request, or never. It
 *    does not do so after a later command of its connection that has a reply.
 * 3. A command that was told that nothing was written never takes effect.
 * 4. A key or field with a TTL may expire at any time, and then stays expired. Only a CLIENT_READ
 *    may find it expired for itself alone, and that has no order with its connection. */
#ifndef RD_SIM_CHECKS_CHECK_STRICT_H
#define RD_SIM_CHECKS_CHECK_STRICT_H

#include "sim/checks/facts.h"
#include "sim/world/history.h"

/* Checks the ops that have `is_strict`, whose keys were absent before the first of them. Counts a
 * FACT_STRICT for each reply. Appends a violation to `violation` if that is empty. */
void check_strict(const struct history *history, struct facts *facts, struct buf *violation);

#endif
