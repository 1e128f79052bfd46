/* Which connections are subscribed to channels, and whether the other nodes know that some are.
 *
 * When a connection's subscriptions change, its output is held until the other nodes count that
 * (replication/cluster/broadcast/subscribers.h). Commands that it has sent meanwhile go on, so a
 * pipeline waits once.
 *
 * How they begin, and what they are sent: delivery.h. */
#ifndef RD_SERVER_CLIENTS_LISTENING_H
#define RD_SERVER_CLIENTS_LISTENING_H

#include "server/clients/client_types.h"

/* The on_change of `channels`: tells the node, and holds the output of the client `owner`. */
void listening_on_change(void *owner, const struct subscriber_count *count);

/* The connection's output is not held any more. Fine if it was not. */
void listening_release(struct client *client);

/* To be called when subscriptions have ended, or tracking has. */
void listening_ended(struct clients *clients);

/* True if the connection is subscribed to anything. */
bool listening_is(const struct client *client);

/* True if it is, and speaks RESP2: then it may call only what has COMMAND_LISTENER. */
bool listening_only(const struct client *client);

/* The number that is told with each subscription: of channels and patterns, or of shard channels.
 */
size_t listening_count(const struct client *client, enum channel_kind kind);

/* How many connections are subscribed to anything. */
size_t listening_clients(const struct clients *clients);

#endif
