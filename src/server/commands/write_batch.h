/* Writes of one pipeline to one key, sent together.
 *
 * They must take effect in their order, and would each wait for a commit and a round trip. So those
 * that wait behind each other go as one transaction (table/transaction.h), and each gets its part
 * of the reply. An error of the replicas is that of all. If the transaction is refused for what
 * only some of them may be to blame for, they are sent again one by one. */
#ifndef RD_SERVER_COMMANDS_WRITE_BATCH_H
#define RD_SERVER_COMMANDS_WRITE_BATCH_H

#include <stdbool.h>

struct call;

/* True of a call that may be in a batch: a write of one key, whose arguments are right. */
typedef bool write_batch_fits_fn(const struct call *call);

/* Sends a running call together with those that follow it, up to the first that does not fit. Then
 * it waits. False: it would be alone, or there is no memory, and nothing was done. */
bool write_batch_begin(struct call *first, write_batch_fits_fn *fits);

#endif
