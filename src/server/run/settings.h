/* What CONFIG SET changes takes effect here, at once.
 *
 * Most values are read from the configuration whenever they are needed. Some parts of the server
 * keep a copy: the node, the links to peers, the store, TLS, the log, the limit of open files. The
 * table in settings.c says which function gives each of them a new value. */
#ifndef RD_SERVER_RUN_SETTINGS_H
#define RD_SERVER_RUN_SETTINGS_H

#include "server/memory_plan.h"

struct server;

/* Has `server`, which is complete, take the cluster's stored settings, and every change of its
 * configuration from now on. */
void settings_follow(struct server *server);

/* The users have changed: so may what new nodes must prove. Logs the doors (config/doors.h) that
 * have opened. */
void settings_follow_users(struct server *server);

/* Divides the memory by the configuration, for a node with so many key records. */
struct memory_plan settings_plan_memory(const struct server *server, uint64_t record_count);

/* Brings the store's cache and memtables closer to that. To be called periodically. */
void settings_fit_memory(struct server *server);

#endif
