/* How this server runs the commands of src/exec/. */
#ifndef RD_SERVER_COMMANDS_ROUTES_H
#define RD_SERVER_COMMANDS_ROUTES_H

#include "exec/types/command.h"

/* A function for each route but ROUTE_NONE. */
extern command_fn *const command_routes[ROUTE_COUNT];

#endif
