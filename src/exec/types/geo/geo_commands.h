/* The commands on places on a map: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_GEO_GEO_COMMANDS_H
#define RD_EXEC_TYPES_GEO_GEO_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table geo_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_geosearch; /* and all others that look for places near one */

#endif
