/* SUBSCRIBE, PUBLISH and their kin, and PUBSUB. Who is subscribed to what: channels.h; how messages
 * reach connections: delivery.h. */
#include "server/commands/connection/cmd_pubsub.h"

#include <stdlib.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/sentinel_channels.h"
#include "exec/table/transactions/pubsub_facts.h"
#include "replication/cluster/broadcast/subscriber_counts.h"
#include "replication/version/bytes.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/delivery.h"
#include "server/clients/pubsub/receivers.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/driver.h"
#include "server/server.h"

/* ---- subscriptions ------------------------------ */

/* What is told of a change: the same words, and the same place among replies, as of a message. */
static void tell(struct call *call, const char *what, const struct resp_slice *name,
                 enum channel_kind kind) {
    struct resp_writer *w = call_reply(call);
    resp_write_push(w, 3);
    resp_write_text(w, what);
    if (name != NULL) {
        resp_write_bulk(w, name->data, name->len);
    } else {
        resp_write_null(w);
    }
    resp_write_int(w, (int64_t)listening_count(call->client, kind));
}

static void subscribe(struct call *call, const char *what, enum channel_kind kind) {
    struct client *client = call->client;
    struct channels *channels = &call->clients->listening.channels;
    if (client == NULL) {
        call_error(call, "ERR the connection has gone");
        return;
    }
    call->muted = false; /* CLIENT REPLY is about replies */
    for (size_t i = 1; i < call->argc; i++) {
        if (channels_add(channels, &client->listener, kind, call->argv[i]) != RD_OK) {
            client->doomed = true; /* half of a subscription is none */
            client_touch(client);
            call_fail(call, RD_ENOMEM, NULL);
            return;
        }
        tell(call, what, &call->argv[i], kind);
    }
}

static void begin_channels(struct call *call) {
    subscribe(call, "subscribe", CHANNEL_PLAIN);
}

static void begin_patterns(struct call *call) {
    subscribe(call, "psubscribe", CHANNEL_PATTERN);
}

static void begin_shard_channels(struct call *call) {
    subscribe(call, "ssubscribe", CHANNEL_SHARD);
}

enum call_progress cmd_subscribe(struct call *call) {
    return delivery_await(call, begin_channels);
}

enum call_progress cmd_psubscribe(struct call *call) {
    return delivery_await(call, begin_patterns);
}

enum call_progress cmd_ssubscribe(struct call *call) {
    return delivery_await(call, begin_shard_channels);
}

/* Ends the subscriptions that are named, or all of the kind. */
static enum call_progress unsubscribe(struct call *call, const char *what, enum channel_kind kind) {
    struct client *client = call->client;
    struct channels *channels = &call->clients->listening.channels;
    struct resp_slice name;
    if (client == NULL) {
        return call_error(call, "ERR the connection has gone");
    }
    call->muted = false;
    for (size_t i = 1; i < call->argc; i++) {
        channels_remove(channels, &client->listener, kind, call->argv[i]);
        tell(call, what, &call->argv[i], kind);
    }
    if (call->argc == 1 && !channels_any(&client->listener, kind, &name)) {
        tell(call, what, NULL, kind);
    }
    while (call->argc == 1 && channels_any(&client->listener, kind, &name)) {
        struct buf kept = {0}; /* the name goes with its last subscription */
        if (buf_append(&kept, name.data, name.len) != RD_OK) {
            client->doomed = true;
            client_touch(client);
            return call_fail(call, RD_ENOMEM, NULL);
        }
        name = resp_slice_of(&kept);
        channels_remove(channels, &client->listener, kind, name);
        tell(call, what, &name, kind);
        buf_free(&kept);
    }
    listening_ended(call->clients);
    return CALL_DONE;
}

enum call_progress cmd_unsubscribe(struct call *call) {
    return unsubscribe(call, "unsubscribe", CHANNEL_PLAIN);
}

enum call_progress cmd_punsubscribe(struct call *call) {
    return unsubscribe(call, "punsubscribe", CHANNEL_PATTERN);
}

enum call_progress cmd_sunsubscribe(struct call *call) {
    return unsubscribe(call, "sunsubscribe", CHANNEL_SHARD);
}

/* ---- messages ------------------------------ */

static const struct subscriber_counts *elsewhere_of(const struct call *call) {
    return node_live(driver_node(call_server(call)->driver))->subscribers;
}

static enum call_progress publish(struct call *call, bool sharded) {
    const struct message message = {
        .sharded = sharded, .channel = call->argv[1], .text = call->argv[2]};
    if (sentinel_channels_refuse(&message)) {
        return call_error(call, SENTINEL_CHANNEL_REFUSAL);
    }
    const uint64_t receivers = receivers_count(call_server(call), &message);
    delivery_publish(call, &message);
    resp_write_int(call_reply(call), (int64_t)receivers);
    return CALL_DONE;
}

enum call_progress cmd_publish(struct call *call) {
    return publish(call, false);
}

enum call_progress cmd_spublish(struct call *call) {
    return publish(call, true);
}

/* ---- PUBSUB ------------------------------ */

/* The names that have subscribers at any node, each once. */
struct names {
    const struct channels *own;
    struct buf *facts;                /* NULL: they are only counted */
    const struct resp_slice *pattern; /* NULL: all */
    uint64_t count;
    enum rd_err err;
};

static void add_name(void *arg, struct resp_slice name) {
    struct names *names = arg;
    names->count++;
    if (names->facts != NULL && names->err == RD_OK &&
        (names->pattern == NULL || channels_match(*names->pattern, name))) {
        names->err = client_reply_add_key(names->facts, name);
    }
}

static void add_name_of_elsewhere(void *arg, const struct subscriber_count *count) {
    const struct names *names = arg;
    if (channels_listeners(names->own, count->kind, count->name) == 0) {
        add_name(arg, count->name);
    }
}

static void find_names(const struct subscriber_counts *elsewhere, enum channel_kind kind,
                       struct names *names) {
    channels_each(names->own, kind, add_name, names);
    subscriber_counts_each(elsewhere, kind, add_name_of_elsewhere, names);
}

static enum rd_err add_count(struct buf *facts, uint64_t count) {
    uint8_t bytes[8];
    bytes_put_u64(bytes, count);
    return buf_append(facts, bytes, sizeof bytes);
}

/* Clients that know the cluster ask each node, and add the answers up. */
static const struct subscriber_counts *shown_elsewhere(const struct call *call) {
    static const struct subscriber_counts none;
    return master_view(call) != NULL ? &none : elsewhere_of(call);
}

static uint64_t count_subscribers(const struct call *call, enum channel_kind kind,
                                  struct resp_slice channel) {
    return channels_listeners(&call->clients->listening.channels, kind, channel) +
           subscriber_counts_get(shown_elsewhere(call), kind, channel);
}

enum rd_err cmd_pubsub_find_facts(const struct call *call, const struct command *row,
                                  const struct resp_slice *argv, size_t argc, struct buf *facts) {
    enum channel_kind kind = strstr(row->name, "shard") != NULL ? CHANNEL_SHARD : CHANNEL_PLAIN;
    struct names names = {.own = &call->clients->listening.channels};
    enum rd_err err = RD_OK;
    if (pubsub_shape(row) == PUBSUB_COUNT) {
        find_names(shown_elsewhere(call), CHANNEL_PATTERN, &names);
        return add_count(facts, names.count);
    }
    if (pubsub_shape(row) == PUBSUB_NAMES) {
        names.facts = facts;
        names.pattern = argc > 2 ? &argv[2] : NULL;
        find_names(shown_elsewhere(call), kind, &names);
        return names.err;
    }
    for (size_t i = 2; i < argc && err == RD_OK; i++) {
        err = add_count(facts, count_subscribers(call, kind, argv[i]));
    }
    return err;
}

enum call_progress cmd_pubsub_facts(struct call *call) {
    struct buf facts = {0};
    enum rd_err err = cmd_pubsub_find_facts(call, call->row, call->argv, call->argc, &facts);
    if (err == RD_OK) {
        pubsub_facts_write(call->row, call->argv, call->argc, &facts, call_reply(call));
    }
    buf_free(&facts);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}
