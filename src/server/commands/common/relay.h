/* Commands that go on to all other members once they have succeeded here. At the standalone ports
 * the cluster is to look like one server. See replication/cluster/broadcast/config_relay.h. */
#ifndef RD_SERVER_COMMANDS_COMMON_RELAY_H
#define RD_SERVER_COMMANDS_COMMON_RELAY_H

#include "replication/core/notice.h"
#include "server/clients/client_types.h"

/* True if the call has come to a standalone port, also if its connection has gone. */
bool relay_is_standalone(const struct call *call);

/* True if it has, and there are other members. */
bool relay_reaches_others(const struct call *call);

/* Passes the command on, with its `pairs` (copied) or the length of its pause. The call then ends
 * with OK, or an error that names the members that were missed. The reply to RELAYED_KILL is
 * call->number plus the connections that the others have closed. */
enum call_progress relay_submit(struct call *call, enum relayed_command command,
                                struct resp_slice pairs, uint64_t pause_ms);

#endif
