/* The line of connections in their TLS handshake; see handshake_line.h.
 *
 * Invariant: `called` is the number of connections with `is_called`. */
#include "server/clients/handshake_line.h"

#include <utlist.h>

#include "server/clients/client_state.h"
#include "server/config/config.h"
#include "server/server.h"

#define READS_PER_HANDSHAKE 2 /* with fewer, connections are accepted faster than they are served */

static bool has_room(const struct clients *clients) {
    const struct handshake_line *line = &clients->handshake_line;
    return line->called + line->reads <
           READS_PER_HANDSHAKE * (uint64_t)clients->server->config->max_new_tls_connections;
}

void handshake_line_leave(struct client *client) {
    struct handshake_line *line = &client->clients->handshake_line;
    if (client->handshake.waits) {
        DL_DELETE2(line->first, client, handshake.prev, handshake.next);
    }
    line->called -= client->handshake.is_called;
    client->handshake.waits = client->handshake.is_called = false;
}

bool handshake_line_admit(struct client *client) {
    struct handshake_line *line = &client->clients->handshake_line;
    if (client->handshake.is_called || (line->first == NULL && has_room(client->clients))) {
        handshake_line_leave(client);
        line->reads++;
        return true;
    }
    if (!client->handshake.waits) {
        DL_APPEND2(line->first, client, handshake.prev, handshake.next);
        client->handshake.waits = true;
    }
    return false;
}

void handshake_line_advance(struct clients *clients) {
    struct handshake_line *line = &clients->handshake_line;
    line->reads = 0;
    while (line->first != NULL && has_room(clients)) {
        struct client *client = line->first;
        handshake_line_leave(client);
        client->handshake.is_called = true;
        line->called++;
        client_touch(client);
    }
}

bool handshake_line_tick(struct client *client) {
    return !client->greeted && !client->handshake.waits &&
           ++client->handshake.seconds > CLIENT_HANDSHAKE_SECONDS;
}
