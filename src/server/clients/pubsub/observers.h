/* Joins the features that watch what commands do: keyspace notifications (keyspace.h), client-side
 * caching (tracking.h) and MONITOR (monitor.h). */
#ifndef RD_SERVER_CLIENTS_PUBSUB_OBSERVERS_H
#define RD_SERVER_CLIENTS_PUBSUB_OBSERVERS_H

#include "replication/core/notice.h"

struct clients;

/* To be called when one of them may have been switched on or off: calls are watched as long as any
 * is in use (observation.h). */
void observers_update(struct clients *clients);

/* The node's EFF_NOTICE. `arg` is a struct clients, void for the driver's sake. */
void observers_on_notice(void *arg, const struct notice *notice);

#endif
