/* ACL, and what other commands need of users. */
#ifndef RD_SERVER_COMMANDS_CONNECTION_CMD_ACL_H
#define RD_SERVER_COMMANDS_CONNECTION_CMD_ACL_H

#include "exec/table/command_table.h"
#include "server/clients/client_types.h"

struct transaction;

/* The row of ACL, in the chain of all commands. */
extern const struct command_table acl_rows;

/* The subcommands that only show something (cmd_acl.c). */
command_fn cmd_acl_cat, cmd_acl_dryrun, cmd_acl_genpass, cmd_acl_getuser, cmd_acl_help,
    cmd_acl_list, cmd_acl_log, cmd_acl_save, cmd_acl_users, cmd_acl_whoami;

/* Those that change users, on all nodes (cmd_acl_change.c). */
command_fn cmd_acl_deluser, cmd_acl_load, cmd_acl_setuser;

/* For a CONFIG SET that has set requirepass: on all nodes, it replaces the passwords that rules
 * have given the default user, as in Redis. `then` gets the reply to that CLIENT_USERS. */
enum call_progress cmd_acl_take_requirepass(struct call *call, reply_fn *then);

/* Writes Redis's error and returns false if there is no `aclfile`. */
bool cmd_acl_has_file(struct call *call);

/* For an EXEC with call->account: rights may have changed since the commands were queued. Replaces
 * each forbidden one by one that replies Redis's error. Errors: RD_ENOMEM; RD_EREFUSED: a SELECT is
 * forbidden. It cannot be replaced, since the keys behind it already name its database. */
enum rd_err cmd_acl_check_queued(struct call *call, struct transaction *transaction);

/* For a call that has become a local command of its transaction (exec_steps.h): an earlier step may
 * have changed the rights. True: it may not run, and the error is written. */
bool cmd_acl_refuses_step(struct call *call);

#endif
