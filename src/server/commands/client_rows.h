/* The subcommands of CLIENT, and MONITOR and LOLWUT: parts of the table of all commands. */
#ifndef RD_SERVER_COMMANDS_CLIENT_ROWS_H
#define RD_SERVER_COMMANDS_CLIENT_ROWS_H

#include "exec/table/command_table.h"

#define CLIENT_SUBCOMMANDS 19

extern const struct command client_subcommands[CLIENT_SUBCOMMANDS];
extern const struct command_table monitor_rows;

#endif
