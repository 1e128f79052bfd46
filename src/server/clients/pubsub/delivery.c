/* Messages on their way to connections. See delivery.h. */
#include "server/clients/pubsub/delivery.h"

#include <stdlib.h>
#include <utlist.h>

#include "resp/writer.h"
#include "server/clients/call.h"
#include "server/clients/client_list.h"
#include "server/clients/client_state.h"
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
        void (*begin)(struct call * call) = listening->waiters->begin;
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

void delivery_on_message(void *clients, const struct message *message) {
    channels_give(&((struct clients *)clients)->listening.channels, message, send_unless_sentinel);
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

static void send_if_tls(void *owner, const struct message *message,
                        const struct resp_slice *pattern) {
    if (((const struct client *)owner)->tls != NULL) {
        send(owner, message, pattern);
    }
}

static void send_if_plain(void *owner, const struct message *message,
                          const struct resp_slice *pattern) {
    if (((const struct client *)owner)->tls == NULL) {
        send(owner, message, pattern);
    }
}

void delivery_publish_locally(struct clients *clients, const struct message *message, bool tls) {
    channels_give(&clients->listening.channels, message, tls ? send_if_tls : send_if_plain);
}
