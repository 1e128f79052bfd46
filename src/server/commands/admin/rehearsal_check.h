/* Asks all members whether their rehearsal (clients/spread/rehearsal.h) has seen conflicts for the
 * prefixes that DYNCLUSTER SPREAD names. A member that does not answer counts as having seen none:
 * the change itself needs all of them. */
#ifndef RD_SERVER_COMMANDS_ADMIN_REHEARSAL_CHECK_H
#define RD_SERVER_COMMANDS_ADMIN_REHEARSAL_CHECK_H

#include "replication/core/notice.h"
#include "server/clients/client_types.h"

/* Refuses the call if one of `count` arguments from `first` on is a prefix with conflicts in its
 * database. Else goes on with `next`, which finds the arguments kept and no call->state. Returns
 * what a command's function is to return. */
enum call_progress rehearsal_check(struct call *call, size_t first, size_t count, command_fn *next);

/* Answers a NOTICE_CONFIGURE with RELAYED_REHEARSAL. False: it has another command. */
bool rehearsal_check_answer(struct server *server, const struct notice *notice);

#endif
