/* A server's life: its parts are put together here, run, and taken apart. What they share is
 * server.h, and none of them knows this. */
#ifndef RD_SERVER_RUN_SERVER_RUN_H
#define RD_SERVER_RUN_SERVER_RUN_H

#include "server/server.h"

/* Puts a server together: log, store, driver, clients, listeners. Takes `*config` (nulls it) on
 * success only. `reason`: one sentence on error. `dir` must be the absolute path of the process's
 * current directory. Errors: those of driver_new and store_open. */
enum rd_err server_new(struct config **config, const char *executable, struct server **out,
                       char reason[CONFIG_REASON_BYTES]);

/* Runs the loop until server_stop was called (SIGTERM and SIGINT do) and what was in flight is
 * done, 5 s at most. */
void server_run(struct server *server);

/* Ends server_run soon: stops accepting, lets requests in flight finish. May be called from
 * anywhere in the loop (SHUTDOWN). */
void server_stop(struct server *server);

/* After server_run, if server->outdated: sets the store aside, which is an old copy
 * (node_is_outdated), and puts a server together that has an empty one. The others are its
 * seeds, too, and fill it. Errors: as server_new, and those of setting it aside; `*server` is NULL
 * then. */
enum rd_err server_begin_anew(struct server **server, char reason[CONFIG_REASON_BYTES]);

/* Closes everything cleanly, frees and nulls. */
void server_free(struct server **server);

#endif
