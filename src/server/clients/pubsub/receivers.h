/* How many subscriptions, at all nodes, a message is for: what PUBLISH replies. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_RECEIVERS_H
#define RD_SERVER_CLIENTS_PUBSUB_RECEIVERS_H

#include "replication/cluster/broadcast/subscriber_counts.h"

struct server;

/* That number now. `server` is a struct server, void for the sake of transaction_tools. */
uint64_t receivers_count(void *server, const struct message *message);

/* Fills `out`, which is zeroed, with the counts of all nodes, for use by another thread. Free it
 * with subscriber_counts_clear, also after an error. Error: RD_ENOMEM. */
enum rd_err receivers_copy(const struct server *server, struct subscriber_counts *out);

/* The number by a struct subscriber_counts. */
uint64_t receivers_count_in(void *counts, const struct message *message);

#endif
