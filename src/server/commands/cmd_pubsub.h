/* PUBSUB for scripts, which ask their client's node (table/pubsub_facts.h). */
#ifndef RD_SERVER_COMMANDS_CMD_PUBSUB_H
#define RD_SERVER_COMMANDS_CMD_PUBSUB_H

#include "resp/slice.h"

struct clients;

/* Appends each of `questions` and its facts to `told`. Errors: RD_ENOMEM; RD_EREFUSED: one is no
 * question; RD_ETOOLARGE: `told` has become larger than a transaction may be. */
enum rd_err cmd_pubsub_tell(const struct clients *clients, struct resp_slice questions,
                            struct buf *told);

#endif
