/* How an invalidation reaches a client that caches keys.
 *
 * A read may have fetched the old value while the notice of the change overtakes it. If the
 * invalidation came first, the client would cache the old value for ever. So an invalidation never
 * passes the reply of a read that has begun: it is held until the last such read has ended, and
 * goes to the output behind that reply. */
#ifndef RD_SERVER_CLIENTS_INVALIDATION_H
#define RD_SERVER_CLIENTS_INVALIDATION_H

#include "resp/slice.h"

struct call;
struct client;

/* Tells a client that tracks that `key`, a stored name, has changed; NULL: that all may have.
 * Without memory for that it is told the latter, or closed. */
void invalidation_send(struct client *client, const struct resp_slice *key);

/* NOLOOP: the call has changed `key` itself, so invalidations of it that the call holds are
 * dropped. */
void invalidation_cancel(struct call *call, struct resp_slice key);

/* The call's reply is written: sends what it has held. */
void invalidation_release(struct call *call);

/* Frees what it holds. */
void invalidation_drop(struct call *call);

#endif
