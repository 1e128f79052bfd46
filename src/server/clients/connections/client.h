/* One connection: bytes in, commands, replies in order, bytes out.
 *
 * Commands are taken as long as the pace allows, fewer than CLIENT_MAX_IN_FLIGHT are unfinished, none of them is a barrier that waits, and less
 * than CLIENT_MAX_UNSENT_BYTES of replies wait for the peer to take them or are to be expected; else bytes stay in the socket, which slows the peer
 * down. How long the reply to a command will be nobody knows before it has come: it is taken to be as long as the last ones were, and what a read
 * has brought in vain is let go (call_answers.c). So what is kept for a peer that reads is little more than
 * CLIENT_MAX_UNSENT_BYTES and its largest reply; what the node is reading for it comes on top.
 *
 * Many libraries write a whole pipeline before they read the first reply. To slow such a peer down
 * would stop both sides for ever. So when a peer has taken nothing for CLIENT_PATIENCE_MS, all that
 * it sends is read, and its commands are carried out, as in Redis: the replies that pile up are
 * bounded by client-output-buffer-limit, the commands that wait by client-query-buffer-limit, and
 * all clients together by maxmemory-clients (client_list.c). Once it reads it is as before.
 */
#ifndef RD_SERVER_CLIENTS_CONNECTIONS_CLIENT_H
#define RD_SERVER_CLIENTS_CONNECTIONS_CLIENT_H

#include "server/clients/client_state.h"

/* Makes a connection of `fd` (nonblocking) and the TLS session over it (NULL: none), which are taken, also on error, and starts to read. Error:
 * RD_ENOMEM. */
enum rd_err client_new(struct clients *clients, int fd, struct tls *tls, const char *address,
                       struct client **out);

/* Closes and frees. Its calls go on without it. Never from within a call. */
void client_free(struct client *client);

/* Reads commands out of the input as far as allowed and runs them. A connection that must wait for room in the pace's window, or for others who
 * do, goes to the end of their list. */
void client_parse(struct client *client);

/* The same for a connection that has waited and was taken out of the list: it is its turn, for some commands. */
void client_parse_turn(struct client *client);

/* True if there is something that waits for what was sent to make room. */
static inline bool client_may_have_room(const struct client *client) {
    return !client->reading || client->reads_put_off || buf_len(&client->in) > 0;
}

/* How many requests are on their way. Each write of a run counts (write_run.h). */
static inline size_t clients_count_requests(const struct clients *clients) {
    return clients->tickets.open + clients->riders + clients->run.count;
}

/* True if the node takes another command now: see pace.h, and quorum_wait.h for late requests. */
static inline bool client_pace_allows(const struct clients *clients) {
    return clients_count_requests(clients) <
           clients->pace.window + clients->quorum_waits.late_count;
}

/* Adds what is to be written to the server's volley; it must not change until that has been fired. */
void client_send(struct client *client);

/* Behind that volley: waits for the socket to take the rest, if any. Returns false if the connection is to be closed. */
bool client_goes_on(struct client *client);

/* The line that protected-mode refuses the peer of `fd` with; NULL: it is welcome. */
const char *client_denial(const struct clients *clients, int fd);

/* Behind each read of a TLS session, which has given `got`: says why it has failed, or, when the handshake has ended, what it would have said to a plain
 * connection at once. */
void client_follow_tls(struct client *client, ssize_t got);

#endif
