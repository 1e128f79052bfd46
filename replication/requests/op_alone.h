/* Read-modify-writes of one key in a cluster of one node: without a request, and without a turn.
 *
 * With nobody else to ask or to tell, and the row in memory, reading, computing and replacing the
 * object are one step, which nothing can come between. It uses the same functions as a turn does
 * (op_rmw.h). Only the reply is kept until the commit, so the next command on the key need not wait
 * for that; if the commit fails, all that were computed on top of it fail too.
 *
 * A key that has a turn (a DEL, a transaction), a large collection, and a client that may have to
 * wait for elements, go the long way.
 */
#ifndef RD_REPLICATION_REQUESTS_OP_ALONE_H
#define RD_REPLICATION_REQUESTS_OP_ALONE_H

#include "base/pool.h"
#include "replication/core/client_op.h"
#include "replication/replica/replica.h"

struct coordinator;

/* Replies that wait for a commit. Zeroed: there are none. */
struct held_replies {
    struct held_reply *list; /* owned */
    struct pool spare;
};

/* Carries out a read-modify-write of `key`, which is of `slot`, and came at `since_us`. It is
 * answered in this step, or by op_alone_stored. False: nothing was done, and it needs a turn. */
bool op_alone_run(struct coordinator *co, struct held_replies *held,
                  const struct client_request *client, struct blob *key, uint16_t slot,
                  uint64_t since_us);

/* The replica has answered an ASKER_COMPUTED with `err`: gives the client its reply if that is
 * RD_OK. Returns the client's tag. */
uint64_t op_alone_stored(struct coordinator *co, struct held_replies *held,
                         const struct asker *asker, enum rd_err err);

/* Frees all; nobody is answered. */
void op_alone_free(struct held_replies *held);

#endif
