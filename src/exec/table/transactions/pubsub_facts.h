/* What PUBSUB tells, as data: only the client's node knows it, but a script may run at another one.
 *
 * The facts of CHANNELS and SHARDCHANNELS are names, packed by client_reply_add_key. Those of the
 * other subcommands are counts of 8 bytes: one for each channel, or the one of NUMPAT.
 *
 * A script's call of PUBSUB is a question (questions.h). */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_PUBSUB_FACTS_H
#define RD_EXEC_TABLE_TRANSACTIONS_PUBSUB_FACTS_H

#include "resp/slice.h"
#include "resp/writer.h"

struct command;

enum pubsub_shape { PUBSUB_NO_FACTS, PUBSUB_NAMES, PUBSUB_COUNTS, PUBSUB_COUNT };

/* Which facts a command tells; PUBSUB_NO_FACTS of all but the subcommands of PUBSUB. */
enum pubsub_shape pubsub_shape(const struct command *row);

/* Writes the reply of a command that has facts. These may come from a peer: where they end too soon
 * there is no further name, or a count of 0. */
void pubsub_facts_write(const struct command *row, const struct resp_slice *argv, size_t argc,
                        const struct buf *facts, struct resp_writer *w);

/* Appends to `reply` what a script gets for such a command. The rest is as of questions_ask. */
enum rd_err pubsub_facts_ask(const struct buf *told, struct buf *questions,
                             const struct command *row, const struct resp_slice *argv, size_t argc,
                             struct buf *reply);

#endif
