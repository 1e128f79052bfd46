/* The commands on Bloom filters: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_BLOOM_BLOOM_COMMANDS_H
#define RD_EXEC_TYPES_BLOOM_BLOOM_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table bloom_rows;

#endif
