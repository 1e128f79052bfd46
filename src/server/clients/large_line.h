/* Connections that wait to send a large value, while small writes have their share of the node
 * (server/large_share.h).
 *
 * A connection is held when the length of a large argument has arrived. The value itself stays in
 * the socket, so waiting costs no memory, and no request-timeout runs yet. Nothing is locked while
 * a value arrives: a client that sends slowly holds up nobody.
 *
 * A connection is only held for the small writes of others, so one that loads small and large
 * values by itself runs at full speed.
 */
#ifndef RD_SERVER_CLIENTS_LARGE_LINE_H
#define RD_SERVER_CLIENTS_LARGE_LINE_H

#include "server/clients/client_types.h"

/* `bytes`, at least LARGE_SHARE_BYTES, are missing of an argument: holds the connection if it has
 * to wait, at most once per command. When it may go on it is touched (client_touch). */
void large_line_ask(struct client *client, uint64_t bytes);

/* Takes the connection out of the line, if it is held. */
void large_line_leave(struct client *client);

/* Frees the timer. Nobody may be waiting. */
void large_line_free(struct large_line *line);

#endif
