/* Who connections are, and what they may do: the users (server/acl/) put to work.
 *
 * A connection is `guarded` unless it is logged in as a user who may do everything, and only the
 * calls of guarded connections are looked at. Whenever users change, all connections are brought in
 * line at once. */
#ifndef RD_SERVER_CLIENTS_CONNECTIONS_ACCESS_H
#define RD_SERVER_CLIENTS_CONNECTIONS_ACCESS_H

#include "server/clients/client_types.h"

#define ACCESS_LOADING "LOADING this node is fetching the users from the other nodes; try again"

struct users_view;

/* Makes the access of a node that has the default user only. Error: RD_ENOMEM. */
enum rd_err access_new(const struct command_table *commands, struct access **out);

/* Frees and nulls; all connections and calls must have gone. */
void access_free(struct access **access);

/* The cluster's users have changed, or may have. `arg` is a struct clients, void for the
 * driver's sake. */
void access_on_users(void *arg, const struct users_view *users);

/* requirepass was changed before this node started or joined, and it has only now heard of that.
 * Closes the connections that may have come in without the new one. */
void access_on_missed_password(struct clients *clients);

/* Closes the connections of the standalone ports, which refuse the commands of applications from
 * now on. Further calls do nothing. */
void access_close_standalone_ports(struct clients *clients);

/* The account of the user with this name, if it is on and has this password; else NULL. */
struct acl_account *access_find_user(const struct clients *clients, struct resp_slice name,
                                     struct resp_slice password);

/* Logs the call's connection in, if the password is that user's. Else false: the refusal is in the
 * logs, the connection is who it was, and the caller writes the error. */
bool access_log_in(struct call *call, struct resp_slice name, struct resp_slice password);

/* For a call of a guarded connection, before its keys get their stored names. True: it may not run,
 * and the error is written. Else call->account says whose rights it has. */
bool access_refuses(struct call *call);

/* A call whose keys have their stored names, for acl_check. Borrows its arguments. */
struct acl_call access_stored_call(const struct call *call);

/* Notes in ACL LOG that call->account was denied something. `context`: as in struct acl_denial. */
void access_note(const struct call *call, const struct acl_verdict *verdict, const char *context);

#endif
