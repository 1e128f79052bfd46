/* The commands on places on a map: a part of the table of all commands. */
#ifndef RD_EXEC_COMMANDS_GEO_ROWS_H
#define RD_EXEC_COMMANDS_GEO_ROWS_H

#include "exec/table/command_table.h"

extern const struct command_table geo_rows;

#endif
