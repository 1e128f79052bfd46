/* Lists, closes or unblocks the connections of other members, for CLIENT at a standalone port.
 *
 * Each member applies the filter to its own connections. One that does not answer is left out
 * without an error: its clients are cut off too, or about to be. */
#ifndef RD_SERVER_COMMANDS_CONNECTION_REMOTE_CLIENTS_H
#define RD_SERVER_COMMANDS_CONNECTION_REMOTE_CLIENTS_H

#include "replication/core/notice.h"
#include "server/clients/client_types.h"
#include "server/commands/connection/client_filter.h"

/* The numbers are sent to other nodes. */
enum client_action : uint8_t {
    CLIENT_ACTION_LIST,
    CLIENT_ACTION_LIST_MAPPED, /* with the numbers of databases of database_map.h */
    CLIENT_ACTION_KILL,        /* this and the next ones need a filter with an id or an address */
    CLIENT_ACTION_TIME_OUT,    /* CLIENT UNBLOCK */
    CLIENT_ACTION_INTERRUPT,   /* the same with ERROR */
    CLIENT_ACTIONS
};

/* Has the other members act, and goes on with `on_reply`. The `keys` of its reply have the list of
 * each member, and `number` counts the connections that were closed or unblocked. */
enum call_progress remote_clients_ask(struct call *call, enum client_action action,
                                      const struct client_filter *filter, reply_fn *on_reply);

/* Answers a NOTICE_CONFIGURE with RELAYED_CLIENTS. False: the notice has another command. */
bool remote_clients_answer(struct server *server, const struct notice *notice);

#endif
