/* The line of connections with large values; see large_line.h.
 *
 * Invariant: the timer is pending while somebody is in the line. */
#include "server/clients/large_line.h"

#include <assert.h>
#include <event2/event.h>

#include <utlist.h>

#include "server/clients/client_state.h"
#include "server/driver.h"
#include "server/server.h"

#define LOOK_US 2000 /* between two looks at those who wait */

void large_line_leave(struct client *client) {
    struct large_line *line = &client->clients->large_line;
    if (!client->large.held) {
        return;
    }
    DL_DELETE2(line->first, client, large.prev, large.next);
    client->large.held = false;
    if (line->first == NULL) {
        event_del(line->timer);
    }
}

static bool is_admitted(const struct client *client, uint64_t now_us) {
    return large_share_admit(&client->clients->large_line.share, client->large.bytes,
                             client->large.since_us, now_us);
}

static void on_timer(evutil_socket_t fd, short what, void *arg) {
    struct clients *clients = arg;
    struct client *client, *next;
    uint64_t now_us = driver_read_clock(clients->server->driver).mono_us;
    (void)fd;
    (void)what;
    DL_FOREACH_SAFE2(clients->large_line.first, client, next, large.next) {
        if (is_admitted(client, now_us)) {
            large_line_leave(client);
            client_touch(client);
        }
    }
}

/* Without memory for the timer the connection goes on. */
static void hold(struct client *client) {
    static const struct timeval look = {.tv_usec = LOOK_US};
    struct clients *clients = client->clients;
    struct large_line *line = &clients->large_line;
    if (line->timer == NULL) {
        line->timer = event_new(clients->server->base, -1, EV_PERSIST, on_timer, clients);
    }
    if (line->timer == NULL || (line->first == NULL && event_add(line->timer, &look) != 0)) {
        return;
    }
    DL_APPEND2(line->first, client, large.prev, large.next);
    client->large.held = true;
    clients->server->counters.large_values_delayed++;
}

/* True if more small rows were stored since the connection's last large value than its own
 * commands account for. Begins that count anew. */
static bool others_have_written(struct client *client) {
    struct large_place *place = &client->large;
    uint64_t small_rows = client->clients->large_line.share.small_rows;
    uint64_t own = place->commands - place->finished - (place->asked > 0);
    bool others = small_rows - place->small_rows > own;
    place->small_rows = small_rows;
    place->finished = place->commands - client->in_flight;
    return others;
}

void large_line_ask(struct client *client, uint64_t bytes) {
    struct large_place *place = &client->large;
    if (place->asked == place->commands + 1 || !client->authenticated) {
        return;
    }
    bool others = others_have_written(client);
    place->asked = place->commands + 1;
    place->bytes = bytes;
    place->since_us = driver_now(client->clients->server->driver).mono_us;
    if (others &&
        (client->clients->large_line.first != NULL || !is_admitted(client, place->since_us))) {
        hold(client);
    }
}

void large_line_free(struct large_line *line) {
    assert(line->first == NULL);
    if (line->timer != NULL) {
        event_free(line->timer);
    }
}
