/* Writes of one pipeline to one key, sent together.
 *
 * They must take effect in their order, and would each wait for a commit and a round trip. So those
 * that wait behind each other go as one transaction (table/transaction.h), and each gets its part
 * of the reply. An error of the replicas is that of all. If the transaction is refused for what
 * only some of them may be to blame for, they are sent again one by one.
 *
 * Of plain SETs that follow each other only the last one is sent: it would replace the others. */
#ifndef RD_SERVER_COMMANDS_WRITE_BATCH_H
#define RD_SERVER_COMMANDS_WRITE_BATCH_H

#include <stdbool.h>

#include "base/err.h"

struct call;
struct client_request;

/* Which calls go together, and how. */
struct write_batch_kind {
    /* True of a call that may be in a batch: a write of one key, whose arguments are right. */
    bool (*fits)(const struct call *call);
    /* If each replaces the whole key and replies OK: fills `*out` with the request of one, whose
     * value is a new reference. Error: RD_ENOMEM. NULL: they go as a transaction. */
    enum rd_err (*overwrite)(const struct call *call, struct client_request *out);
};

/* Sends a running call together with those that follow it, up to the first that does not fit. Then
 * it waits. False: it would be alone, or there is no memory, and nothing was done. */
bool write_batch_begin(struct call *first, const struct write_batch_kind *kind);

#endif
