/* The subcommands of PUBSUB: a part of the table of all commands. */
#ifndef RD_SERVER_COMMANDS_PUBSUB_ROWS_H
#define RD_SERVER_COMMANDS_PUBSUB_ROWS_H

#include "exec/types/command.h"

#define PUBSUB_SUBCOMMANDS 6
extern const struct command pubsub_subcommands[PUBSUB_SUBCOMMANDS];

#endif
