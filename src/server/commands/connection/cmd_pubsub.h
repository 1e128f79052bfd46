/* PUBSUB for scripts, which ask their client's node (table/transactions/pubsub_facts.h). */
#ifndef RD_SERVER_COMMANDS_CONNECTION_CMD_PUBSUB_H
#define RD_SERVER_COMMANDS_CONNECTION_CMD_PUBSUB_H

#include "replication/core/message.h"
#include "resp/slice.h"

struct call;
struct command;

/* Appends the facts of a subcommand of PUBSUB that has some (pubsub_facts.h). Error: RD_ENOMEM. */
enum rd_err cmd_pubsub_find_facts(const struct call *call, const struct command *row,
                                  const struct resp_slice *argv, size_t argc, struct buf *facts);

#endif
