/* A command that reads or changes very many elements is computed as a background job
 * (replica/joins/tree_job.h), so that the node serves other keys meanwhile.
 *
 * It runs on the same drafts as any other, but on private copies of its keys' views. Other commands
 * on these keys wait. When it has ended, followers join its changes ahead (preview.h). Then a batch
 * takes the drafts over, if the views are still the same, and makes the entry. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_LONG_COMMAND_H
#define RD_REPLICATION_OWNER_EXECUTION_LONG_COMMAND_H

#include "replication/owner/execution/batch_state.h"

/* The command, whose drafts are open, is long if it reads about so many nodes; see background.h.
 * 0: it is computed in a step in any case. */
uint32_t long_command_limit(const struct batch *batch, const struct command *command);

/* Starts the job for the batch's only command, whose drafts are open. Errors: RD_ENOMEM,
 * RD_ETOOBIG. */
enum rd_err long_command_start(struct batch *batch, const struct draft_making *making);

/* True while a job has the command, or one of its keys. */
bool long_command_holds_up(const struct command *command);

/* Exchanges the batch's open drafts for those of the command's job, which has ended, and makes
 * `*out` what it has computed. False: the job is of no use. In both cases the batch must call
 * long_command_end when it has closed its drafts. */
bool long_command_take(struct batch *batch, const struct draft_making *making,
                       struct rmw_output *out, enum rd_err *err);

/* Gives up the command's job, if it has one. */
void long_command_end(struct command *command);

#endif
