/* The rows of the commands that run scripts. */
#ifndef RD_EXEC_COMMANDS_EVAL_ROWS_H
#define RD_EXEC_COMMANDS_EVAL_ROWS_H

#include "exec/table/command_table.h"

extern const struct command_table eval_rows;

#endif
