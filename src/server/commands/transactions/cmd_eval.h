/* Scripts behind MULTI, and FCALL. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_CMD_EVAL_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_CMD_EVAL_H

#include "exec/types/command.h"

struct call;
struct transaction;

/* Carries out a transaction that has scripts, whose contents it takes over. */
enum call_progress cmd_eval_queued(struct call *call, struct transaction *transaction);

/* FCALL and FCALL_RO. */
command_fn cmd_fcall;

#endif
