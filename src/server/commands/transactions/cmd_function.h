/* The subcommands of FUNCTION. FCALL is with EVAL, in cmd_eval.c. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_CMD_FUNCTION_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_CMD_FUNCTION_H

#include "exec/types/command.h"

/* In a payload of FUNCTION DUMP this byte stands before the code of each library, as in Redis. */
#define FUNCTION_RDB_LIBRARY 245

/* cmd_function.c: what shows the libraries. */
command_fn cmd_function_dump;
command_fn cmd_function_help;
command_fn cmd_function_list;
command_fn cmd_function_stats;

/* cmd_function_load.c: what changes them. */
command_fn cmd_function_delete;
command_fn cmd_function_flush;
command_fn cmd_function_load;
command_fn cmd_function_restore;

#endif
