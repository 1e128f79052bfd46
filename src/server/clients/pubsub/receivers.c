/* This node's subscriptions and the other nodes' counts, added up. See receivers.h. */
#include "server/clients/pubsub/receivers.h"

#include "server/clients/common/channels.h"
#include "server/clients/connections/client_list.h"
#include "server/driver.h"
#include "server/server.h"

static const struct subscriber_counts *elsewhere_of(const struct server *server) {
    return node_live(driver_node(server->driver))->subscribers;
}

struct tally {
    struct resp_slice channel;
    uint64_t count;
};

static void add_if_matches(void *arg, const struct subscriber_count *pattern) {
    struct tally *tally = arg;
    tally->count += channels_match(pattern->name, tally->channel) ? pattern->count : 0;
}

static uint64_t count_in(const struct subscriber_counts *counts, const struct message *message) {
    const enum channel_kind kind = message->sharded ? CHANNEL_SHARD : CHANNEL_PLAIN;
    struct tally tally = {message->channel, subscriber_counts_get(counts, kind, message->channel)};
    if (!message->sharded) {
        subscriber_counts_each(counts, CHANNEL_PATTERN, add_if_matches, &tally);
    }
    return tally.count;
}

uint64_t receivers_count_in(void *counts, const struct message *message) {
    return count_in(counts, message);
}

uint64_t receivers_count(void *server, const struct message *message) {
    const struct server *own = server;
    return channels_give(&own->clients->listening.channels, message, NULL) +
           count_in(elsewhere_of(own), message);
}

struct copying {
    const struct channels *own;
    struct subscriber_counts *to;
    enum channel_kind kind;
    enum rd_err err;
};

static void add_count(void *arg, const struct subscriber_count *count) {
    struct copying *copying = arg;
    struct subscriber_count sum = *count;
    sum.count += subscriber_counts_get(copying->to, count->kind, count->name);
    copying->err = copying->err != RD_OK ? copying->err : subscriber_counts_set(copying->to, &sum);
}

static void add_own(void *arg, struct resp_slice name) {
    const struct copying *copying = arg;
    const size_t count = channels_listeners(copying->own, copying->kind, name);
    add_count(arg, &(struct subscriber_count){.kind = copying->kind, .name = name, .count = count});
}

enum rd_err receivers_copy(const struct server *server, struct subscriber_counts *out) {
    struct copying copying = {.own = &server->clients->listening.channels, .to = out};
    out->seed = copying.own->seed;
    for (int kind = 0; kind < CHANNEL_KINDS; kind++) {
        copying.kind = (enum channel_kind)kind;
        channels_each(copying.own, copying.kind, add_own, &copying);
        subscriber_counts_each(elsewhere_of(server), copying.kind, add_count, &copying);
    }
    return copying.err;
}
