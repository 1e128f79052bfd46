/* The hooks of observation.h, and the node's notices. See observers.h. */
#include "server/clients/pubsub/observers.h"

#include "exec/types/event_classes.h"
#include "replication/version/bytes.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/delivery.h"
#include "server/clients/pubsub/hot_count.h"
#include "server/clients/pubsub/invalidation.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/clients/pubsub/monitor.h"
#include "server/clients/pubsub/tracking.h"
#include "server/server.h"

static void begin(struct call *call) {
    call->observation.begun = true;
    hot_count_begin(call);
    monitor_show(call);
    tracking_begin(call);
    keyspace_begin(call);
}

static void end(struct call *call) {
    hot_count_end(call);
    keyspace_end(call);
    tracking_end(call);
}

static void drop(struct call *call) {
    hot_count_drop(call);
    invalidation_drop(call);
}

static void leave(struct client *client, bool closes) {
    if (closes) {
        tracking_lose_target(client);
    }
    monitor_stop(client);
    tracking_stop(client);
    observers_update(client->clients);
}

void observers_update(struct clients *clients) {
    static const struct observer_hooks hooks = {begin, end, drop, leave};
    clients->hooks = &hooks;
    clients->observed = clients->server->config->notify_keyspace_events != 0 ||
                        clients->tracking != NULL || clients->monitors != NULL ||
                        clients->hot_keys != NULL;
}

/* The other nodes count all changes of subscriptions up to this one (listening.h). */
static void release_listeners(struct clients *clients, uint64_t change) {
    struct client *client;
    while ((client = clients->listening.held) != NULL && client->awaited_change <= change) {
        listening_release(client);
        client_touch(client);
    }
}

static void publish_expiries(struct clients *clients, uint32_t event_class, const char *event,
                             const struct buf *keys) {
    struct resp_slice key, time;
    size_t at = 0;
    while (client_reply_next_key(keys, &at, &key) && client_reply_next_key(keys, &at, &time)) {
        keyspace_publish(clients, event_class, resp_slice_text(event), key,
                         bytes_get_u64(time.data));
    }
}

void observers_on_notice(void *arg, const struct notice *notice) {
    struct clients *clients = arg;
    struct resp_slice key;
    switch (notice->kind) {
    case NOTICE_CLASSES:
        clients->server->config->notify_keyspace_events = (int64_t)(notice->classes & INT32_MAX);
        observers_update(clients);
        break;
    case NOTICE_EXPIRED:
        publish_expiries(clients, EVENTS_EXPIRED, "expired", &notice->keys);
        break;
    case NOTICE_EVICTED:
        for (size_t at = 0; client_reply_next_key(&notice->keys, &at, &key);) {
            clients->server->counters.evicted_keys++;
            keyspace_publish(clients, EVENTS_EVICTED, resp_slice_text("evicted"), key, 0);
        }
        break;
    case NOTICE_FIELDS_EXPIRED:
        publish_expiries(clients, EVENTS_HASH, "hexpired", &notice->keys);
        break;
    case NOTICE_SUBSCRIBERS_KNOWN:
        release_listeners(clients, notice->change);
        break;
    case NOTICE_MESSAGES_MISSED:
        delivery_on_missed(clients);
        break;
    case NOTICE_CHANGED:
        tracking_changed(clients, &notice->keys);
        break;
    case NOTICE_ALL_CHANGED:
        tracking_all_changed(clients);
        break;
    default:
        break;
    }
}
