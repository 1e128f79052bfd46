/* How an invalidation reaches a client that caches keys.
 *
 * A read may have fetched the old value while the notice of the change overtakes it. If the
 * invalidation came first, the client would cache the old value for ever. So an invalidation never
 * passes the reply of a read that has begun: it is held until the last such read has ended, and
 * goes to the output behind that reply. Writes hold invalidations in the same way, since Redis
 * sends a write's reply first, and a client may cache the value that it has written.
 *
 * A BCAST client gets one invalidation for each prefix, with all keys of a batch; others get one
 * for each key. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_INVALIDATION_H
#define RD_SERVER_CLIENTS_PUBSUB_INVALIDATION_H

#include "resp/slice.h"

struct call;
struct client;

/* Tells a client that tracks that `key`, a stored name, has changed; NULL: that all may have.
 * Without memory for that it is told the latter, or closed. */
void invalidation_send(struct client *client, const struct resp_slice *key);

/* BCAST: adds a key to the client's batch, which invalidation_send_batch sends. */
void invalidation_add(struct client *client, struct resp_slice key);
void invalidation_send_batch(struct client *client);

/* Frees the client's batch unsent. */
void invalidation_drop_batch(struct client *client);

/* A call that waits for elements holds invalidations only while it tries to take one (`takes`). */
void invalidation_note_taking(struct call *call, bool takes);

/* NOLOOP: the call has changed `key` itself, so invalidations of it that the call holds are
 * dropped. */
void invalidation_cancel(struct call *call, struct resp_slice key);

/* The call's reply is written: sends what it has held. */
void invalidation_release(struct call *call);

/* Frees what it holds. */
void invalidation_drop(struct call *call);

#endif
