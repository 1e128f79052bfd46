/* From calls to keyspace notifications. See keyspace.h. */
#include "server/clients/pubsub/keyspace.h"

#include <assert.h>
#include <string.h>

#include "base/digits.h"
#include "exec/table/key_events.h"
#include "exec/types/event_classes.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pubsub/tracking.h"
#include "server/driver.h"
#include "server/server.h"

/* In the number of a request's part: events follow its reply. */
#define PART_WITH_EVENTS (UINT32_C(1) << 31)

/* Of a channel, before and behind the database. */
#define KEYSPACE_HEAD "__keyspace@"
#define KEYEVENT_HEAD "__keyevent@"
#define HEAD_END "__:"

static int64_t classes_of(const struct clients *clients) {
    return clients->server->config->notify_keyspace_events;
}

/* True if an event of a command may be published. Many only listen to those of the node. */
static bool has_events_of_commands(const struct clients *clients) {
    const int64_t channels = EVENTS_KEYSPACE | EVENTS_KEYEVENT;
    return (classes_of(clients) & channels) != 0 &&
           (classes_of(clients) & ~(channels | EVENTS_EXPIRED | EVENTS_EVICTED)) != 0;
}

/* ---- publishing ------------------------------ */

/* Without memory the event is lost, as any message may be. */
static void publish_on(struct clients *clients, const char *kind, uint32_t database,
                       struct resp_slice subject, struct message message) {
    struct buf channel = {0};
    uint8_t head[sizeof KEYSPACE_HEAD + DIGITS_MAX + sizeof HEAD_END];
    uint8_t *end = digits_put(mempcpy(head, kind, strlen(kind)), database);
    end = mempcpy(end, HEAD_END, strlen(HEAD_END));
    if (buf_append(&channel, head, (size_t)(end - head)) == RD_OK &&
        buf_append(&channel, subject.data, subject.len) == RD_OK) {
        message.channel = resp_slice_of(&channel);
        driver_publish(clients->server->driver, &message);
    }
    buf_free(&channel);
}

void keyspace_publish(struct clients *clients, uint32_t event_class, struct resp_slice event,
                      struct resp_slice key, uint64_t expired_ms) {
    int64_t classes = classes_of(clients);
    uint32_t database = database_selected(key);
    if ((classes & event_class) == 0 || database >= DATABASE_SCRIPTS) {
        return;
    }
    if ((classes & EVENTS_KEYSPACE) != 0) {
        publish_on(clients, KEYSPACE_HEAD, database, database_shown(key),
                   (struct message){.text = event, .expired_ms = expired_ms});
    }
    if ((classes & EVENTS_KEYEVENT) != 0) {
        publish_on(clients, KEYEVENT_HEAD, database, event,
                   (struct message){.text = database_shown(key), .expired_ms = expired_ms});
    }
}

static void announce(struct call *call, const struct key_event *event) {
    if (event->event_class == 0) {
        tracking_field_expires(call->clients, event->key, event->field_expires_ms);
        return;
    }
    if (event->event_class != EVENTS_MISS) {
        tracking_own_change(call, event->key);
    }
    keyspace_publish(call->clients, event->event_class, event->name, event->key, 0);
}

static void announce_all(struct call *call, struct resp_slice events) {
    struct key_event event;
    for (size_t at = 0; key_events_next(events, &at, &event);) {
        announce(call, &event);
    }
}

void keyspace_announce(struct call *call, uint32_t event_class, const char *event,
                       struct resp_slice key) {
    if (call->observation.announces) {
        announce(call, &(struct key_event){
                           .event_class = event_class, .name = resp_slice_text(event), .key = key});
    }
}

/* ---- read-modify-writes ------------------------------ */

/* Takes the events off the reply before the command sees it. */
static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    struct resp_slice events;
    size_t len = 0;
    if ((part & PART_WITH_EVENTS) != 0 && reply->err == RD_OK) {
        if (key_events_find(resp_slice_of(&reply->reply), &len, &events)) {
            announce_all(call, events);
            buf_truncate(&reply->reply, len);
        } else {
            reply->err = RD_EUNKNOWN;
        }
    }
    return call->observation.on_reply(call, part & ~PART_WITH_EVENTS, reply);
}

uint32_t keyspace_ask_events(struct call *call, uint32_t part,
                             const struct client_request *request) {
    struct clients *clients = call->clients;
    struct observation *observation = &call->observation;
    const bool may_cache = call->client != NULL && call->client->tracker != NULL;
    if ((!has_events_of_commands(clients) && !may_cache) || observation->by_hand ||
        database_of((struct resp_slice){request->key, request->key_len}) >= DATABASE_SCRIPTS) {
        return part;
    }
    assert(call->on_reply != NULL && (part & PART_WITH_EVENTS) == 0);
    if (call->on_reply != on_reply) {
        observation->on_reply = call->on_reply;
        call->on_reply = on_reply;
    }
    request->value->bytes[0] |= KEY_EVENTS_WANTED;
    return part | PART_WITH_EVENTS;
}

/* ---- plain reads and writes ------------------------------ */

static void announce_miss(struct call *call, struct resp_slice key) {
    if (call->observation.missed && (call->row->flags & COMMAND_READONLY) != 0) {
        keyspace_announce(call, EVENTS_MISS, "keymiss", key);
    }
    call->observation.missed = false;
}

void keyspace_gathered(struct call *call, struct resp_slice key, const struct client_reply *reply) {
    bool deletes = (call->row->flags & COMMAND_WRITE) != 0 && call->row->joint == VALUE_SUMMED;
    if (deletes && reply->existed) {
        keyspace_announce(call, EVENTS_GENERIC, "del", key);
    }
    announce_miss(call, key);
}

void keyspace_begin(struct call *call) {
    int64_t classes = classes_of(call->clients);
    bool wanted = (call->row->flags & COMMAND_WRITE) != 0
                      ? has_events_of_commands(call->clients) || tracking_skips_own(call)
                      : (call->row->flags & COMMAND_READONLY) != 0 && (classes & EVENTS_MISS) != 0;
    call->observation.reads_first =
        (classes & (EVENTS_NEW | EVENTS_OVERWRITTEN | EVENTS_TYPE_CHANGED)) != 0;
    call->observation.announces =
        wanted && command_has_keys(call->row) && call_keep_args(call) == RD_OK;
}

void keyspace_end(struct call *call) {
    struct key_watch watch = {.commands = call->clients->commands,
                              .row = call->row,
                              .argv = call->argv,
                              .argc = call->argc};
    struct buf events = {0};
    bool came_with_reply = call->observation.on_reply != NULL;
    if (!call->observation.announces || call->observation.by_hand || came_with_reply ||
        call->failed) {
        return;
    }
    if ((call->row->flags & COMMAND_WRITE) == 0) {
        const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
        if (keys.count == 1) {
            announce_miss(call, call->argv[command_key(&keys, 0)]);
        }
        return;
    }
    key_watch_begin(&watch);
    key_watch_end(&watch, call_written_reply(call), &events);
    announce_all(call, resp_slice_of(&events));
    buf_free(&events);
}
