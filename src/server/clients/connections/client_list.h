/* All client connections of a server, and what they share.
 *
 * server_run.c accepts and calls in; each turn of the loop ends with clients_flush, which writes each connection once.
 */
#ifndef RD_SERVER_CLIENTS_CONNECTIONS_CLIENT_LIST_H
#define RD_SERVER_CLIENTS_CONNECTIONS_CLIENT_LIST_H

#include "server/clients/client_types.h"

/* Makes an empty list for `server`, whose clients may call `commands` (both borrowed for its life; its base must exist, config and driver by the first
 * clients_accept). Error: RD_ENOMEM. Free with clients_free. */
enum rd_err clients_new(struct server *server, const struct command_table *commands,
                        struct clients **out);

/* Closes all connections, frees and nulls. No reply may come afterwards. */
void clients_free(struct clients **clients);

/* Takes a new connection: `fd` (taken), `address`: "ip:port" of the peer (copied), `tls`: what it must speak TLS with (borrowed; NULL: it speaks
 * plainly). Refuses it with one error line where maxclients or protected-mode say so. */
void clients_accept(struct clients *clients, int fd, const char *address, struct tls_context *tls);

/* The end of a turn: takes commands on where that had stopped, writes what is to be written, closes what is to be closed. */
void clients_flush(struct clients *clients);

/* The node's answer to the request `tag`. `clients` is a struct clients, void for the driver's sake; members of
 * `reply` may be moved out. */
void clients_on_reply(void *clients, uint64_t tag, struct client_reply *reply);

/* The same for a read that was answered with what memory had. */
void clients_on_glance(void *clients, uint64_t tag, const struct client_glance *glance);

/* The driver's on_expected: brings those calls into the processor's cache. */
void clients_on_expected(void *arg, const uint64_t *tags, size_t count);

/* How many connections have unfinished commands or unsent replies: 0 when a stopping server may end. */
size_t clients_busy(const struct clients *clients);

/* Reads nothing more from the connection, and closes it when what is in flight has been answered.
 * A blocking command gets no reply. */
void clients_dismiss(struct client *client);

/* The same for all connections. */
void clients_stop(struct clients *clients);

#endif
