/* A long script, or a command that reads or changes very many elements, is computed as a background
 * job (replica/joins/tree_job.h), so that the node serves other keys meanwhile.
 *
 * It runs on the same drafts as any other, but on private copies of its keys' views. When it has
 * ended, followers join its changes ahead (preview.h). Then a batch takes the drafts over, and
 * makes the entry.
 *
 * 1. A job's changes are taken only if its views are still the same. Otherwise it is done again.
 * 2. It locks its keys, so that this is rare: writes and other long commands wait. Short reads do
 *    not, and see the keys as they were before it.
 * 3. A script that has changed nothing counts as run when its job began, whatever came later. So
 *    one that can only read unlocks its keys as soon as it has all their nodes.
 * 4. A script that is killed fails at once, and nothing of its job is taken. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_LONG_COMMAND_H
#define RD_REPLICATION_OWNER_EXECUTION_LONG_COMMAND_H

#include "replication/owner/execution/batch_state.h"

/* The command, whose drafts are open, is long if it reads about so many nodes; see background.h.
 * 0: it is computed in a step in any case. */
uint32_t long_command_limit(const struct batch *batch, const struct command *command);

/* Starts the job for the batch's only command, whose drafts are open. Errors: RD_ENOMEM,
 * RD_ETOOBIG. */
enum rd_err long_command_start(struct batch *batch, const struct draft_making *making);

/* True while the command waits for its own job, or for a lock (rule 2). */
bool long_command_holds_up(const struct command *command);

/* True if the job that it has, or waits for, is that of a script. */
bool long_command_awaits_script(const struct command *command);

/* Unlocks the keys of its job if rule 3 allows. True if it has a job that locks nothing. */
bool long_command_try_unlock(struct command *command);

/* True if a script of the partition runs, or waits for another one that does. */
bool long_command_runs_script(const struct owners *owners, uint16_t partition);

/* Kills the script that runs, or else the oldest. False: there is none. */
bool long_command_kill_script(struct owners *owners);

/* True if its job, which it must have, was killed. Then it has been given its error (rule 4). */
bool long_command_fail_if_killed(struct command *command);

/* Kills the scripts whose senders are shutting down, and would have to wait for them. */
void long_command_tick(struct owners *owners);

/* Exchanges the batch's open drafts for those of the command's job, which has ended, and makes
 * `*out` what it has computed. False: the job is of no use. In both cases the batch must call
 * long_command_end when it has closed its drafts. */
bool long_command_take(struct batch *batch, const struct draft_making *making,
                       struct rmw_output *out, enum rd_err *err);

/* Gives up the command's job, if it has one. */
void long_command_end(struct command *command);

/* Asserts rules 2 and 3. */
void long_command_check(const struct command *command);

#endif
