/* Messages on their way to the connections that are subscribed, and when a subscription begins.
 *
 * A message goes to the output of each connection that it is for, between two replies. It comes
 * from the node (EFF_MESSAGE), also if a client of this node has published it: so a connection that
 * publishes to itself has the reply first.
 *
 * The first subscription on a node waits until the other nodes know that they have to send messages
 * here (EV_LISTEN, EFF_HEARD). */
#ifndef RD_SERVER_CLIENTS_PUBSUB_DELIVERY_H
#define RD_SERVER_CLIENTS_PUBSUB_DELIVERY_H

#include "exec/types/command.h"
#include "replication/core/message.h"

struct call;
struct clients;

/* Runs `begin`, which writes the reply, as soon as messages of all nodes come here, maybe at once.
 * By then the connection may have gone. Returns what the command's function is to return. */
enum call_progress delivery_await(struct call *call, void (*begin)(struct call *call));

/* The same, as soon as all nodes report the keys that change (tracking.h). */
enum call_progress delivery_await_changes(struct call *call, void (*begin)(struct call *call));

/* The node's EFF_HEARD and EFF_MESSAGE. `clients` is a struct clients, void for the driver's sake.
 */
void delivery_on_heard(void *clients);
void delivery_on_message(void *clients, const struct message *message);

/* The node's NOTICE_MESSAGES_MISSED: disconnects the subscribers, once they have what was sent to
 * them. That is how the clients of Redis learn of a gap. */
void delivery_on_missed(struct clients *clients);

/* Gives a message to subscribers at this node only: to those with TLS, or to those without. */
void delivery_publish_locally(struct clients *clients, const struct message *message, bool tls);

/* How many clients of this node have subscribed to the channel. */
uint64_t delivery_count_subscribers(const struct clients *clients, bool sharded,
                                    struct resp_slice channel);

#endif
