/* Connections that wait for a step of their TLS handshake.
 *
 * Each read of such a connection may cost a millisecond of cryptography. It is not enough to accept
 * few at a time: those that were accepted long before may all speak at once. So one iteration of
 * the loop has only the reads of max-new-tls-connections-per-cycle handshakes, and the other
 * connections wait in the order in which they spoke. */
#ifndef RD_SERVER_CLIENTS_HANDSHAKE_LINE_H
#define RD_SERVER_CLIENTS_HANDSHAKE_LINE_H

#include "server/clients/client_types.h"

/* A connection in its handshake has sent something. True: it may be read now. False: it has joined
 * the line, and is touched (client_touch) when it may go on. */
bool handshake_line_admit(struct client *client);

/* At the end of an iteration of the loop: calls those that are to be read in the next one. */
void handshake_line_advance(struct clients *clients);

/* The connection is about to be freed. */
void handshake_line_leave(struct client *client);

/* To be called once a second. True if the handshake has taken more than CLIENT_HANDSHAKE_SECONDS,
 * not counting the time in the line. */
bool handshake_line_tick(struct client *client);

#endif
