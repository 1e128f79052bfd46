/* Runs the node's mover (exec/table/spread/mover.h) in the server's loop, as `mover` of struct
 * server. */
#ifndef RD_SERVER_RUN_MOVES_H
#define RD_SERVER_RUN_MOVES_H

#include <stdint.h>

#include "base/err.h"

struct client_reply;
struct server;

/* Makes the mover, once the driver is there. Error: RD_ENOMEM. */
enum rd_err moves_start(struct server *server);

/* Takes a NOTICE_SPREAD. */
void moves_on_record(struct server *server);

/* Takes a NOTICE_SPREAD_SLICE. */
void moves_on_slice(struct server *server);

/* Takes the answer to a request if that is the mover's. False: it is a call's. */
bool moves_take_reply(struct server *server, uint64_t tag, struct client_reply *reply);

/* Frees the mover, if there is one. */
void moves_stop(struct server *server);

#endif
