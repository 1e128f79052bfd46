/* CLIENT LIST and CLIENT INFO.
 *
 * At a standalone port the list has the connections of all members (relay.h). One that does not
 * answer is left out without an error: its clients are cut off too, or about to be. */
#ifndef RD_SERVER_COMMANDS_CONNECTION_CMD_CLIENT_LIST_H
#define RD_SERVER_COMMANDS_CONNECTION_CMD_CLIENT_LIST_H

#include "replication/core/notice.h"

struct server;

/* Answers a NOTICE_CONFIGURE with RELAYED_LIST. False: the notice has another command. */
bool cmd_client_list_answer(struct server *server, const struct notice *notice);

#endif
