/* MONITOR: connections that are shown each command of this node's clients as it begins.
 *
 * As in Redis, administrative commands are left out and passwords are redacted. A monitor that
 * reads too slowly is closed by the `pubsub` limits of client-output-buffer-limit. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_MONITOR_H
#define RD_SERVER_CLIENTS_PUBSUB_MONITOR_H

#include "resp/slice.h"

struct call;
struct client;
struct clients;

/* Makes the connection a monitor, and an ordinary one again. Both are fine if it is so already. */
void monitor_start(struct client *client);
void monitor_stop(struct client *client);

/* Shows a call that is about to run to all monitors; of EXEC, the queued commands before it. */
void monitor_show(const struct call *call);

/* Shows what scripts have called, when they have ended. Borrows the bytes of a call trace. */
void monitor_show_script(const struct clients *clients, struct resp_slice trace);

#endif
