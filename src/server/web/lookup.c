/* Lookups of keys. See lookup.h. */
#include "server/web/lookup.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <sys/socket.h>
#include <unistd.h>

#include "resp/writer.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/server.h"
#include "server/web/http.h"
#include "server/web/status.h"
#include "server/web/visitor.h"

#define CLIENT_NAME "status-page"
#define PATIENCE_SECONDS (HTTP_SECONDS - 3) /* so that the visitor is still there to be told */

static void write_command(struct resp_writer *w, const char *name, const struct buf *argument) {
    resp_write_array(w, argument != NULL ? 2 : 1);
    resp_write_text(w, name);
    if (argument != NULL) {
        resp_write_bulk(w, buf_data(argument), buf_len(argument));
    }
}

/* Errors: RD_ENOTFOUND (the query has no key), RD_ENOMEM. */
static enum rd_err write_commands(const char *query, struct buf *out) {
    struct buf key = {0}, database = {0};
    struct resp_writer w;
    enum rd_err selects = http_parameter(query, "db", &database);
    enum rd_err err = selects == RD_ENOMEM ? selects : http_parameter(query, "key", &key);
    if (err == RD_OK) {
        resp_writer_init(&w, out, 2);
        if (selects == RD_OK) {
            write_command(&w, "SELECT", &database);
        }
        write_command(&w, "DYNPREFLIST", &key);
        write_command(&w, "DYNREPLICAS", &key);
        write_command(&w, "DYNSIBLINGS", &key);
        write_command(&w, "QUIT", NULL);
        err = resp_writer_end(&w);
    }
    buf_free(&key);
    buf_free(&database);
    return err;
}

static void forget(struct lookup *lookup) {
    if (lookup->stream != NULL) {
        bufferevent_free(lookup->stream);
    }
    *lookup = (struct lookup){0};
}

static void give_up(struct lookup *lookup, const char *why) {
    http_refuse(lookup->request, HTTP_SERVUNAVAIL, why);
    forget(lookup);
}

/* All replies have come, or as much of them as we take. */
static void on_replies(struct bufferevent *stream, void *arg) {
    struct lookup *lookup = arg;
    struct evbuffer *input = bufferevent_get_input(stream);
    const struct resp_slice replies = {evbuffer_pullup(input, -1), evbuffer_get_length(input)};
    http_answer(lookup->request, replies.data == NULL && replies.len > 0 ? RD_ENOMEM : RD_OK,
                STATUS_DATA_TYPE, replies);
    forget(lookup);
}

static void on_end(struct bufferevent *stream, short what, void *arg) {
    if ((what & BEV_EVENT_TIMEOUT) != 0) {
        give_up(arg, "The lookup took too long. Clients may be paused, or the node overloaded.");
    } else {
        on_replies(stream, arg);
    }
}

/* Makes a client of `fd`, which is taken. False: there is no room for one. */
static bool connect_client(const struct visitor *visitor, int fd) {
    struct clients *clients = visitor->server->clients;
    size_t before = clients->count;
    clients_accept(clients, fd, visitor->address, NULL);
    if (clients->count == before) {
        return false;
    }
    struct client *client = clients->last;
    client_assign(client, visitor->account, true);
    client->proto = 3;
    (void)client_set_text(&client->name, CLIENT_NAME, sizeof CLIENT_NAME - 1);
    return true;
}

static bool start(struct lookup *lookup, const struct visitor *visitor,
                  const struct buf *commands) {
    static const struct timeval patience = {PATIENCE_SECONDS, 0};
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0) {
        return false;
    }
    if (connect_client(visitor, fds[1])) {
        lookup->stream =
            bufferevent_socket_new(visitor->server->base, fds[0], BEV_OPT_CLOSE_ON_FREE);
    }
    if (lookup->stream == NULL) {
        close(fds[0]);
        return false;
    }
    bufferevent_setcb(lookup->stream, on_replies, NULL, on_end, lookup);
    bufferevent_setwatermark(lookup->stream, EV_READ, LOOKUP_MOST_BYTES, LOOKUP_MOST_BYTES);
    return bufferevent_set_timeouts(lookup->stream, &patience, &patience) == 0 &&
           bufferevent_write(lookup->stream, buf_data(commands), buf_len(commands)) == 0 &&
           bufferevent_enable(lookup->stream, EV_READ | EV_WRITE) == 0;
}

void lookups_answer(struct lookups *lookups, const struct visitor *visitor) {
    struct evhttp_request *request = visitor->request;
    struct lookup *lookup = NULL;
    struct buf commands = {0};
    for (size_t i = 0; i < LOOKUPS_AT_A_TIME; i++) {
        lookup = lookups->places[i].request == NULL ? &lookups->places[i] : lookup;
    }
    enum rd_err err =
        write_commands(evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request)), &commands);
    if (err == RD_ENOTFOUND) {
        http_refuse(request, HTTP_BADREQUEST, "Name a key: /lookup?key=KEY");
    } else if (lookup == NULL) {
        http_refuse(request, HTTP_SERVUNAVAIL, "Too many lookups are under way. Try again.");
    } else {
        lookup->request = request;
        if (err != RD_OK || !start(lookup, visitor, &commands)) {
            give_up(lookup, "The node has no room for another client: it has reached maxclients, "
                            "or lacks memory or files.");
        }
    }
    buf_free(&commands);
}

void lookups_end(struct lookups *lookups) {
    for (size_t i = 0; i < LOOKUPS_AT_A_TIME; i++) {
        if (lookups->places[i].request != NULL) {
            give_up(&lookups->places[i], "The node is stopping.");
        }
    }
}
