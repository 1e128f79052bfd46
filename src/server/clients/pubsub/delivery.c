/* Messages on their way to connections. See delivery.h. */
#include "server/clients/pubsub/delivery.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "replication/values/ring/database.h"
#include "resp/writer.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_state.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

/* Of messages that wait for the reply of a transaction. */
#define MOST_WITHHELD_BYTES (32u << 20)

struct waiter {
    struct waiter *prev, *next;
    struct call *call;
    void (*begin)(struct call *call);
    const enum hearing *hearing; /* it goes on when this is HEARING_ALL */
};

/* ---- who waits ------------------------------ */

/* A call that waits here asks the node for nothing. */
static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)call, (void)part, (void)reply;
    return CALL_WAITS;
}

static void free_waiter(void *state) {
    struct waiter *waiter = state;
    DL_DELETE(waiter->call->clients->listening.waiters, waiter);
    free(waiter);
}

/* `hearing`: which of the two in struct listening it waits for. */
static enum call_progress await(struct call *call, void (*begin)(struct call *call),
                                enum hearing *hearing) {
    struct listening *listening = &call->clients->listening;
    struct driver *driver = call_server(call)->driver;
    if (*hearing == HEARING_ALL) {
        begin(call);
        return CALL_DONE;
    }
    struct waiter *waiter = malloc(sizeof(*waiter));
    if (waiter == NULL || call_keep_args(call) != RD_OK) {
        free(waiter);
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *waiter = (struct waiter){.call = call, .begin = begin, .hearing = hearing};
    DL_APPEND(listening->waiters, waiter);
    call->state = waiter;
    call->free_state = free_waiter;
    call->on_reply = on_reply;
    if (*hearing == HEARING_NOTHING && hearing == &listening->hearing) {
        driver_listen(driver, true);
    } else if (*hearing == HEARING_NOTHING) {
        driver_notice(driver, &(struct notice){.kind = NOTICE_TRACK});
    }
    *hearing = HEARING_SOON;
    return CALL_WAITS;
}

enum call_progress delivery_await(struct call *call, void (*begin)(struct call *call)) {
    return await(call, begin, &call->clients->listening.hearing);
}

enum call_progress delivery_await_changes(struct call *call, void (*begin)(struct call *call)) {
    return await(call, begin, &call->clients->listening.changes);
}

void delivery_on_heard(void *clients) {
    struct listening *listening = &((struct clients *)clients)->listening;
    listening->hearing = listening->hearing == HEARING_SOON ? HEARING_ALL : listening->hearing;
    listening->changes = listening->changes == HEARING_SOON ? HEARING_ALL : listening->changes;
    /* One that is added meanwhile waits for the next time. */
    while (listening->waiters != NULL && *listening->waiters->hearing == HEARING_ALL) {
        struct call *call = listening->waiters->call;
        void (*begin)(struct call *call) = listening->waiters->begin;
        call->free_state(call->state);
        call->state = NULL;
        begin(call);
        call_end(call);
    }
    listening_ended(clients); /* those who have waited may be gone */
}

/* ---- messages ------------------------------ */

static void send(void *owner, const struct message *message, const struct resp_slice *pattern) {
    struct client *client = owner;
    struct resp_writer w;
    if (client->doomed) {
        return;
    }
    struct call_steps *steps = client->alone != NULL ? client->alone->steps : NULL;
    resp_writer_init(&w, steps != NULL ? &steps->messages : &client->out, client->proto);
    resp_write_push(&w, pattern != NULL ? 4 : 3);
    resp_write_text(&w, message->sharded ? "smessage" : pattern != NULL ? "pmessage" : "message");
    if (pattern != NULL) {
        resp_write_bulk(&w, pattern->data, pattern->len);
    }
    resp_write_bulk(&w, message->channel.data, message->channel.len);
    resp_write_bulk(&w, message->text.data, message->text.len);
    if (resp_writer_end(&w) != RD_OK ||
        (steps != NULL && buf_len(&steps->messages) > MOST_WITHHELD_BYTES)) {
        client->doomed = true; /* it could not know that it has missed something */
    }
    client_check_output(client);
    client_touch(client);
}

uint64_t delivery_count_subscribers(const struct clients *clients, bool sharded,
                                    struct resp_slice channel) {
    return channels_listeners(&clients->listening.channels, sharded ? CHANNEL_SHARD : CHANNEL_PLAIN,
                              channel);
}

static void send_unless_sentinel(void *owner, const struct message *message,
                                 const struct resp_slice *pattern) {
    if (!((const struct client *)owner)->at_sentinel_port) {
        send(owner, message, pattern);
    }
}

#define EVENT_PREFIX_BYTES (sizeof "__keyspace@" - 1)
#define OF_ZERO "0__:"
#define OF_STANDALONE DATABASE_STANDALONE_TEXT "__:"

/* True if the message is on a channel of keyspace events. `database`: OF_ZERO or OF_STANDALONE. */
static bool is_event(const struct message *message, const char *database) {
    const struct resp_slice name = message->channel;
    return !message->sharded &&
           (resp_slice_begins(name, "__keyspace@") || resp_slice_begins(name, "__keyevent@")) &&
           resp_slice_begins(
               (struct resp_slice){name.data + EVENT_PREFIX_BYTES, name.len - EVENT_PREFIX_BYTES},
               database);
}

/* Appends the channel of such an event with the other one of these two databases. */
static enum rd_err swap_database(const struct message *event, struct buf *out) {
    const bool is_zero = is_event(event, OF_ZERO);
    const struct resp_slice name = event->channel;
    const size_t rest = EVENT_PREFIX_BYTES + strlen(is_zero ? OF_ZERO : OF_STANDALONE);
    const enum rd_err err = buf_printf(out, "%.*s%s", (int)EVENT_PREFIX_BYTES,
                                       (const char *)name.data, is_zero ? OF_STANDALONE : OF_ZERO);
    return err != RD_OK ? err : buf_append(out, name.data + rest, name.len - rest);
}

static void send_if_mapped(void *owner, const struct message *message,
                           const struct resp_slice *pattern) {
    if (((const struct client *)owner)->is_mapped) {
        send(owner, message, pattern);
    }
}

static void send_unless_mapped(void *owner, const struct message *message,
                               const struct resp_slice *pattern) {
    if (!((const struct client *)owner)->is_mapped) {
        send_unless_sentinel(owner, message, pattern);
    }
}

/* Without memory an event is lost, here as in keyspace.c. */
void delivery_on_message(void *clients, const struct message *message) {
    const struct channels *channels = &((struct clients *)clients)->listening.channels;
    if (!is_event(message, OF_STANDALONE)) {
        channels_give(channels, message,
                      is_event(message, OF_ZERO) ? send_unless_mapped : send_unless_sentinel);
        return;
    }
    struct buf channel = {0};
    channels_give(channels, message, send_unless_mapped);
    if (swap_database(message, &channel) == RD_OK) {
        const struct message shown = {.channel = resp_slice_of(&channel), .text = message->text};
        channels_give(channels, &shown, send_if_mapped);
    }
    buf_free(&channel);
}

void delivery_publish(const struct call *call, const struct message *message) {
    struct buf channel = {0};
    if (!call->is_mapped || !is_event(message, OF_ZERO)) {
        driver_publish(call_server(call)->driver, message);
    } else if (swap_database(message, &channel) == RD_OK) {
        const struct message real = {.channel = resp_slice_of(&channel), .text = message->text};
        driver_publish(call_server(call)->driver, &real);
    }
    buf_free(&channel);
}

/* Those at the Sentinel port get no messages of other nodes. Nor does one that only takes the
 * invalidations of a cache, which is emptied instead. */
static bool expects_messages(const struct client *client) {
    return !client->at_sentinel_port && !client->doomed &&
           channels_of(&client->listener) > (client->is_target ? 1 : 0);
}

void delivery_on_missed(struct clients *clients) {
    size_t count = 0;
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        if (expects_messages(client)) {
            client_stop_listening(client);
            clients_dismiss(client);
            count++;
        }
    }
    if (count > 0) {
        log_line(
            clients->server->log, LOG_WARNING,
            "Disconnected %zu subscribers: messages were published that did not reach this node",
            count);
    }
}

struct local_message {
    struct message message; /* first: channels_give passes only this on */
    struct sentinel_view view;
};

static void send_if_of_view(void *owner, const struct message *message,
                            const struct resp_slice *pattern) {
    const struct client *client = owner;
    const struct sentinel_view view = ((const struct local_message *)message)->view;
    if ((client->tls != NULL) == view.tls && client->at_standalone_port == view.standalone) {
        send(owner, message, pattern);
    }
}

void delivery_publish_locally(struct clients *clients, const struct message *message,
                              const struct sentinel_view *view) {
    const struct local_message local = {*message, *view};
    channels_give(&clients->listening.channels, &local.message, send_if_of_view);
}
