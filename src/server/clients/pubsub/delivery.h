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
struct sentinel_view;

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

/* Publishes the message of a call at all nodes. In the channels of keyspace events the database is
 * translated for mapped clients (exec/table/database_map.h), here and on delivery. */
void delivery_publish(const struct call *call, const struct message *message);

/* Gives a message only to the subscribers at this node that have come by this kind of port. */
void delivery_publish_locally(struct clients *clients, const struct message *message,
                              const struct sentinel_view *view);

/* How many clients of this node have subscribed to the channel. */
uint64_t delivery_count_subscribers(const struct clients *clients, bool sharded,
                                    struct resp_slice channel);

#endif
