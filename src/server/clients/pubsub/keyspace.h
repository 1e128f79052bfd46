/* Keyspace notifications: the node that a client talks to publishes the events of that client's
 * commands, once, when they have succeeded. They are ordinary messages from there on (delivery.h).
 *
 * The events of a read-modify-write come with its reply (table/key_events.h). Those of a plain
 * write follow from the reply that the client gets. `expired` comes from a home replica
 * (replication/reap/expirations.h). */
#ifndef RD_SERVER_CLIENTS_PUBSUB_KEYSPACE_H
#define RD_SERVER_CLIENTS_PUBSUB_KEYSPACE_H

#include "replication/core/client_op.h"

struct call;
struct clients;

/* Publishes one event of `key`, a stored name, if notify-keyspace-events has its class.
 * `expired_ms`: as in struct message. */
void keyspace_publish(struct clients *clients, uint32_t event_class, struct resp_slice event,
                      struct resp_slice key, uint64_t expired_ms);

/* The same for a command whose events follow neither from a computation nor from its reply. Does
 * nothing unless call->observation.announces: only then are its arguments sure to be there. */
void keyspace_announce(struct call *call, uint32_t event_class, const char *event,
                       struct resp_slice key);

/* Before a CLIENT_RMW is submitted: has its events published when it is answered. Returns the part
 * for call_submit, in place of `part`. call->on_reply must be set, and the order must be the
 * caller's alone: its first byte may be changed. */
uint32_t keyspace_ask_events(struct call *call, uint32_t part,
                             const struct client_request *request);

/* A command that asks for each of its keys by itself has dealt with the answer for `key`. To be
 * called only if call->observation.announces. */
void keyspace_gathered(struct call *call, struct resp_slice key, const struct client_reply *reply);

/* The hooks of observation.h. */
void keyspace_begin(struct call *call);
void keyspace_end(struct call *call);

#endif
