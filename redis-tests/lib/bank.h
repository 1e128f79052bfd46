/* A bank: clients that rely on a strict database, while a test does harm to the servers.
 *
 * Each clerk is a thread. In turn it draws an id, takes a lock, moves money, and adds or takes a
 * job. A command that fails is not repeated, and the clerk goes on at the next node. The clerks
 * share what they were told, so they notice
 *
 *   - an id that is given twice, and an id or a read that is behind an earlier reply;
 *   - a second holder of the lock, which has no TTL;
 *   - accounts whose total is wrong;
 *   - a job that is taken twice, is lost, or exists though it was refused. */
#ifndef RD_REDIS_TESTS_BANK_H
#define RD_REDIS_TESTS_BANK_H

#include <stddef.h>

#include "redis-tests/lib/shop.h"

struct bank; /* opaque */

/* Starts the clerks in an empty database. Borrows `nodes`. End with bank_close. */
struct bank *bank_open(const struct shop_address *nodes, size_t count, int database);

/* Waits until `commands` more have succeeded, and asserts that nothing was wrong so far. */
void bank_wait(struct bank *bank, long commands);

/* Stops the clerks, and asserts that nothing was wrong, and that each node shows all that was
 * acknowledged. All nodes must be running. Frees and nulls. */
void bank_close(struct bank **handle);

#endif
