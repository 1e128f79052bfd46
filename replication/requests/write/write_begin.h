/* How a write becomes a request, and who coordinates it.
 *
 *   write_begin --the cluster is born--> this node is a home of the key? --yes--> op_write_start
 *       |                                                               \--no--> op_forward_start
 *       +--it is not--> PARKED --write_begin_parked--> the same
 *
 * op_write_start makes the new object and sends it to the replicas (op_write.h). op_forward_start
 * gives the write to a home, where write_begin_forwarded goes on with it.
 */
#ifndef RD_REPLICATION_REQUESTS_WRITE_WRITE_BEGIN_H
#define RD_REPLICATION_REQUESTS_WRITE_WRITE_BEGIN_H

#include <stdint.h>

#include "replication/values/context.h"
#include "resp/slice.h"

struct blob;
struct client_request;
struct coordinator;
struct request;
struct requester;

/* Begins a client's CLIENT_WRITE of `key` (a reference is taken), which is of `slot`;
 * what `client` says of the key is not looked at. Returns the request if this node is to
 * coordinate it: then op_write_start must follow. NULL: it is forwarded, parked or answered. */
struct request *write_begin(struct coordinator *co, const struct client_request *client,
                            struct blob *key, uint16_t slot);

/* Begins a write that the peer `from` has forwarded to this node, which may take it.
 * Answers the peer if that fails. */
void write_begin_forwarded(struct coordinator *co, const struct requester *from,
                           const struct client_request *client);

/* The cluster has been born: begins the writes that waited for that. */
void write_begin_parked(struct coordinator *co);

#endif
