/* Lookups of keys. See lookup.h. */
#include "server/web/lookup.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replication/values/ring/database_name.h"
#include "resp/writer.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/server_health.h"
#include "server/commands/keys/replica_value.h"
#include "server/config/config.h"
#include "server/driver.h"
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

/* `words`: as in struct value_reads. */
static void write_read(struct resp_writer *w, const char *const *words, const struct buf *key) {
    size_t count = 0;
    while (words[count] != NULL) {
        count++;
    }
    if (count == 0) {
        return;
    }
    resp_write_array(w, count + 1);
    resp_write_text(w, words[0]);
    resp_write_bulk(w, buf_data(key), buf_len(key));
    for (size_t i = 1; i < count; i++) {
        resp_write_text(w, words[i]);
    }
}

/* What the visitor has asked for. */
struct question {
    struct buf key, database;
    bool selects;
    bool is_standalone;              /* the client begins where those of standalone-port do */
    const struct value_reads *reads; /* of the value itself; NULL: it is about the replicas */
    enum client_lookup lookup;
};

/* Errors: RD_ENOTFOUND (the name is neither "old" nor "new"), RD_ENOMEM. */
static enum rd_err read_name(const char *query, enum client_lookup *out) {
    struct buf name = {0};
    enum rd_err err = http_parameter(query, "name", &name);
    if (err == RD_ENOTFOUND) {
        *out = LOOKUP_KEY;
        err = RD_OK;
    } else if (resp_slice_equal(resp_slice_of(&name), resp_slice_text("old"))) {
        *out = LOOKUP_OLD_NAME;
    } else if (resp_slice_equal(resp_slice_of(&name), resp_slice_text("new"))) {
        *out = LOOKUP_NEW_NAME;
    } else if (err == RD_OK) {
        err = RD_ENOTFOUND;
    }
    buf_free(&name);
    return err;
}

/* Errors: RD_ENOTFOUND (the query has no key, or an unknown type or name), RD_ENOMEM. */
static enum rd_err read_question(const struct visitor *visitor, struct question *out) {
    const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(visitor->request));
    struct buf type = {0};
    const enum rd_err selects = http_parameter(query, "db", &out->database);
    const enum rd_err has_type = http_parameter(query, "type", &type);
    out->reads = has_type == RD_OK ? replica_value_reads(resp_slice_of(&type)) : NULL;
    buf_free(&type);
    if (selects == RD_ENOMEM || has_type == RD_ENOMEM) {
        return RD_ENOMEM;
    }
    out->is_standalone =
        config_serves_standalone(visitor->server->config) &&
        resp_slice_equal(resp_slice_of(&out->database), resp_slice_text(DATABASE_STANDALONE_WORD));
    out->selects = selects == RD_OK && !out->is_standalone;
    if (has_type == RD_OK && out->reads == NULL) {
        return RD_ENOTFOUND;
    }
    const enum rd_err err = read_name(query, &out->lookup);
    return err != RD_OK ? err : http_parameter(query, "key", &out->key);
}

/* The replicas are asked before DYNSIBLINGS, whose read would repair them. The length comes
 * before the elements, which may be cut off. */
static enum rd_err write_commands(const struct question *question, struct buf *out) {
    static const char *const replicas[] = {"DYNREPLICAS", "VALUES", NULL};
    struct resp_writer w;
    resp_writer_init(&w, out, 2);
    if (question->selects) {
        write_command(&w, "SELECT", &question->database);
    }
    if (question->reads != NULL) {
        write_read(&w, question->reads->length, &question->key);
        write_read(&w, question->reads->start, &question->key);
    } else {
        write_command(&w, "DYNPREFLIST", &question->key);
        write_read(&w, replicas, &question->key);
        write_command(&w, "DYNSIBLINGS", &question->key);
    }
    write_command(&w, "QUIT", NULL);
    return resp_writer_end(&w);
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
static bool connect_client(const struct visitor *visitor, const struct question *question, int fd) {
    struct clients *clients = visitor->server->clients;
    size_t before = clients->count;
    clients_accept(clients, fd, visitor->address, NULL);
    if (clients->count == before) {
        return false;
    }
    struct client *client = clients->last;
    client_assign(client, visitor->account, true);
    client->proto = 3;
    client->lookup = question->lookup;
    client->no_touch = true;
    if (question->is_standalone) {
        client->database = server_standalone_database(driver_node(visitor->server->driver));
        client->is_mapped = client->database != 0; /* so that the rule db=0 allows it */
    }
    (void)client_set_name(client, CLIENT_NAME, sizeof CLIENT_NAME - 1);
    return true;
}

static bool start(struct lookup *lookup, const struct visitor *visitor,
                  const struct question *question, const struct buf *commands) {
    static const struct timeval patience = {PATIENCE_SECONDS, 0};
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0) {
        return false;
    }
    if (connect_client(visitor, question, fds[1])) {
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
    struct question question = {0};
    struct buf commands = {0};
    for (size_t i = 0; i < LOOKUPS_AT_A_TIME; i++) {
        lookup = lookups->places[i].request == NULL ? &lookups->places[i] : lookup;
    }
    enum rd_err err = read_question(visitor, &question);
    err = err != RD_OK ? err : write_commands(&question, &commands);
    if (err == RD_ENOTFOUND) {
        http_refuse(request, HTTP_BADREQUEST,
                    "Name a key: /lookup?key=KEY[&db=DATABASE][&type=TYPE][&name=old|new]");
    } else if (lookup == NULL) {
        http_refuse(request, HTTP_SERVUNAVAIL, "Too many lookups are under way. Try again.");
    } else {
        lookup->request = request;
        if (err != RD_OK || !start(lookup, visitor, &question, &commands)) {
            give_up(lookup, "The node has no room for another client: it has reached maxclients, "
                            "or lacks memory or files.");
        }
    }
    buf_free(&commands);
    buf_free(&question.key);
    buf_free(&question.database);
}

void lookups_end(struct lookups *lookups) {
    for (size_t i = 0; i < LOOKUPS_AT_A_TIME; i++) {
        if (lookups->places[i].request != NULL) {
            give_up(&lookups->places[i], "The node is stopping.");
        }
    }
}
