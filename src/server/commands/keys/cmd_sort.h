/* SORT and SORT_RO outside of transactions. */
#ifndef RD_SERVER_COMMANDS_KEYS_CMD_SORT_H
#define RD_SERVER_COMMANDS_KEYS_CMD_SORT_H

#include "exec/types/command.h"

/* The function of both. */
command_fn cmd_sort;

#endif
