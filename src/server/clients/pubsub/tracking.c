/* The table of tracked keys and prefixes. See tracking.h.
 *
 * Keys and prefixes are kept as channels are (channels.h), with connections as their listeners.
 * clients->tracking exists as long as any connection tracks. */
#include "server/clients/pubsub/tracking.h"

#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "base/bounds.h"
#include "exec/table/key_names.h"
#include "exec/table/transactions/call_trace.h"
#include "exec/table/transactions/spread_names.h"
#include "exec/types/values.h"
#include "replication/node/node.h"
#include "replication/values/ring/database.h"
#include "replication/version/bytes.h"
#include "server/acl/check.h"
#include "server/clients/calls/call.h"
#include "server/clients/common/key_timers.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/invalidation.h"
#include "server/clients/spread/spread_gate.h"
#include "server/driver.h"
#include "server/server.h"

#define GATHER_EXPIRY_MS 100         /* each replica finds an expiry at a tick of its own */
#define TIMER_MARGIN_MS 10           /* libevent's clock is coarse */
#define TIMER_MOST_MS (86400 * 1000) /* a field that lives longer is invalidated early */
#define EVICTIONS_PER_KEY 16         /* so a table that is too large shrinks bit by bit */
#define CHANGE_BUCKETS 16384         /* keys that share one may be invalidated needlessly */

struct tracking {
    struct clients *clients;
    struct tracker *trackers;
    struct channels keys, prefixes;
    struct key_timers gathering; /* for BCAST. count: notices so far; number: their fingerprint */
    struct event *batch_timer;   /* owned: ends the wait of batches for the keys in `gathering` */
    struct key_timers fields;    /* number: when the first field expires, in wall ms */
    uint64_t changes;            /* of keys, so far */
    uint64_t last_change[CHANGE_BUCKETS]; /* its number, by the hash of the key */
};

static void count_bytes(const struct tracker *tracker) {
    tracker->client->tracked_bytes = tracker->keys.bytes + tracker->prefixes.bytes;
}

/* ---- values that a client has set itself ------------------------------ */

static uint64_t hash_key(const struct client *client, struct resp_slice key) {
    return hash_xxh64(key.data, key.len, client->clients->tracking->keys.seed);
}

static uint64_t *own_value(const struct client *client, struct resp_slice key) {
    return &client->tracker->own_values[hash_key(client, key) % TRACKER_OWN_VALUES];
}

/* The value of a SET, SETEX or PSETEX that has no condition; else NULL. */
static const struct resp_slice *plain_value(const struct call *call) {
    if (call->row->value == value_setex) {
        return &call->argv[3];
    }
    bool plain = strcmp(call->row->name, "set") == 0 && !value_set_reads(call->argv, call->argc);
    return plain ? &call->argv[2] : NULL;
}

/* ---- changes ------------------------------ */

static uint64_t *last_change(struct tracking *tracking, struct resp_slice key) {
    return &tracking
                ->last_change[hash_xxh64(key.data, key.len, tracking->keys.seed) % CHANGE_BUCKETS];
}

static void invalidate_readers(struct tracking *tracking, struct resp_slice key) {
    struct client *client;
    *last_change(tracking, key) = ++tracking->changes;
    while ((client = channels_first_owner(&tracking->keys, CHANNEL_PLAIN, key)) != NULL) {
        channels_remove(&tracking->keys, &client->tracker->keys, CHANNEL_PLAIN, key);
        count_bytes(client->tracker);
        invalidation_send(client, &key);
    }
}

/* Whether any connection has a prefix of a key. */
struct prefix_search {
    struct resp_slice name;
    bool found;
};

static void try_prefix(void *arg, struct resp_slice prefix) {
    struct prefix_search *search = arg;
    search->found |= channels_has_prefix(search->name, prefix);
}

static bool is_broadcast(const struct tracking *tracking, struct resp_slice key) {
    struct prefix_search search = {.name = database_shown(key)};
    channels_each(&tracking->prefixes, CHANNEL_PLAIN, try_prefix, &search);
    return search.found && database_of(key) < DATABASE_SCRIPTS;
}

static void send_batches(struct tracking *tracking) {
    (void)evtimer_del(tracking->batch_timer);
    for (struct tracker *tracker = tracking->trackers; tracker != NULL; tracker = tracker->next) {
        invalidation_send_batch(tracker->client);
    }
}

static void on_batch_timer(evutil_socket_t fd, short what, void *tracking) {
    (void)fd, (void)what;
    send_batches(tracking);
}

/* Sends the batches, unless `gathering` keys may still join them: then they wait for a while. */
static void end_batches(struct tracking *tracking, size_t gathering) {
    static const struct timeval delay = {.tv_usec = TRACKING_GATHER_MS * 1000L};
    if (gathering == 0 || (!evtimer_pending(tracking->batch_timer, NULL) &&
                           evtimer_add(tracking->batch_timer, &delay) != 0)) {
        send_batches(tracking);
    }
}

/* True if the client is not to learn the key's name. It may have cached the key under earlier
 * rights, and is then told to empty its cache instead. */
static bool withhold(struct tracker *tracker, struct resp_slice key) {
    struct client *client = tracker->client;
    if (!client->guarded || acl_reads_key(&client->account->user, key, client->is_mapped)) {
        return false;
    }
    if (tracker->has_new_rights) {
        tracker->has_new_rights = false;
        invalidation_send(client, NULL);
    }
    return true;
}

/* Adds the key to the batches of those who have a prefix of it, and may read it. end_batches is to
 * follow. */
static void broadcast(struct tracking *tracking, struct resp_slice key, uint64_t fingerprint) {
    for (struct tracker *tracker = tracking->trackers; tracker != NULL; tracker = tracker->next) {
        struct resp_slice prefix;
        if (!channels_prefix_of(&tracker->prefixes, database_shown(key), &prefix) ||
            withhold(tracker, key)) {
            continue;
        }
        uint64_t *own = own_value(tracker->client, key);
        if (fingerprint == 0 || *own != (hash_key(tracker->client, key) ^ fingerprint)) {
            *own = 0;
            invalidation_add(tracker->client, key);
        }
    }
}

static void on_gathered(void *arg, const struct key_timer *timer) {
    struct tracking *tracking = arg;
    broadcast(tracking, timer->key, timer->number);
    end_batches(tracking, key_timers_count(&tracking->gathering) - 1);
}

static void gather(struct tracking *tracking, struct resp_slice key, uint64_t fingerprint) {
    struct key_timer *timer = key_timers_find(&tracking->gathering, key);
    const struct node *node = driver_node(tracking->clients->server->driver);
    const uint64_t n = least(*node_live(node)->member_count, node_count_replicas(node).near);
    if (timer == NULL && n > 1) {
        const bool is_expiry = fingerprint == NOTICE_EXPIRY_FINGERPRINT;
        timer = key_timers_add(&tracking->gathering, key,
                               is_expiry ? GATHER_EXPIRY_MS : TRACKING_GATHER_MS);
    }
    if (timer == NULL) {
        broadcast(tracking, key, fingerprint);
        return;
    }
    timer->number = timer->count == 0 || timer->number == fingerprint ? fingerprint : 0;
    if (++timer->count >= n) {
        broadcast(tracking, key, timer->number);
        key_timers_remove(&tracking->gathering, timer);
    }
}

void tracking_changed(struct clients *clients, const struct buf *keys) {
    struct tracking *tracking = clients->tracking;
    struct resp_slice key, fingerprint;
    size_t at = 0;
    bool broadcasts = false;
    while (tracking != NULL && client_reply_next_key(keys, &at, &key) &&
           client_reply_next_key(keys, &at, &fingerprint)) {
        invalidate_readers(tracking, key);
        if (is_broadcast(tracking, key)) {
            gather(tracking, key, fingerprint.len == 8 ? bytes_get_u64(fingerprint.data) : 0);
            broadcasts = true;
        }
    }
    if (broadcasts) {
        end_batches(tracking, key_timers_count(&tracking->gathering));
    }
}

void tracking_all_changed(struct clients *clients) {
    struct tracking *tracking = clients->tracking;
    if (tracking == NULL) {
        return;
    }
    key_timers_clear(&tracking->gathering);
    for (struct tracker *tracker = tracking->trackers; tracker != NULL; tracker = tracker->next) {
        channels_leave(&tracking->keys, &tracker->keys);
        memset(tracker->own_values, 0, sizeof tracker->own_values);
        count_bytes(tracker);
        invalidation_drop_batch(tracker->client);
        invalidation_send(tracker->client, NULL);
    }
}

/* ---- fields that expire ------------------------------ */

static void on_field_expired(void *arg, const struct key_timer *timer) {
    invalidate_readers(arg, timer->key);
}

static bool is_too_many(const struct tracking *tracking, size_t count) {
    int64_t most = tracking->clients->server->config->tracking_table_max_keys;
    return most > 0 && count > (uint64_t)most;
}

void tracking_field_expires(struct clients *clients, struct resp_slice key, uint64_t expires_ms) {
    struct tracking *tracking = clients->tracking;
    struct driver *driver = clients->server->driver;
    if (tracking == NULL || expires_ms == 0) {
        return;
    }
    struct key_timer *timer = key_timers_find(&tracking->fields, key);
    if (timer != NULL && timer->number <= expires_ms) {
        return;
    }
    if (timer != NULL) {
        key_timers_remove(&tracking->fields, timer);
    }
    uint64_t now_ms = node_clock_ms(driver_node(driver), driver_now(driver));
    uint64_t ms = expires_ms > now_ms ? expires_ms - now_ms : 0;
    ms = ms < TIMER_MOST_MS ? ms + TIMER_MARGIN_MS : TIMER_MOST_MS;
    bool full = is_too_many(tracking, key_timers_count(&tracking->fields) + 1);
    timer = full ? NULL : key_timers_add(&tracking->fields, key, ms);
    if (timer != NULL) {
        timer->number = expires_ms;
    } else {
        invalidate_readers(tracking, key);
    }
}

/* ---- reads ------------------------------ */

/* The keys that have been in the table longest make room. */
static void evict(struct tracking *tracking) {
    for (unsigned i = 0; i < EVICTIONS_PER_KEY; i++) {
        struct buf key = {0}; /* the name goes with its last reader */
        struct resp_slice oldest;
        if (!is_too_many(tracking, channels_count(&tracking->keys, CHANNEL_PLAIN)) ||
            !channels_oldest(&tracking->keys, CHANNEL_PLAIN, &oldest)) {
            return;
        }
        if (buf_append(&key, oldest.data, oldest.len) != RD_OK) {
            tracking_all_changed(tracking->clients);
            return;
        }
        invalidate_readers(tracking, oldest.len > 0 ? resp_slice_of(&key) : resp_slice_text(""));
        buf_free(&key);
    }
}

static void note_read(struct client *client, struct resp_slice key) {
    struct tracking *tracking = client->clients->tracking;
    if (client->tracker->options.bcast) {
        *own_value(client, key) = 0; /* it may get an older value than its own */
    } else if (channels_add(&tracking->keys, &client->tracker->keys, CHANNEL_PLAIN, key) != RD_OK) {
        invalidation_send(client, &key);
    }
    evict(tracking);
    count_bytes(client->tracker);
}

/* Notes the keys of a command whose reply may be cached. Of a script, all declared keys count. */
static void note_reads(struct call *call, const struct command *row, const struct resp_slice *argv,
                       size_t argc) {
    struct observation *observation = &call->observation;
    const bool script =
        row->route == ROUTE_EVAL || row->route == ROUTE_EVALSHA || row->route == ROUTE_FCALL;
    if ((row->flags & COMMAND_READONLY) == 0 && !script) {
        return;
    }
    const struct command_keys keys = command_keys(row, argv, argc);
    if (keys.count > 0 || script) {
        observation->reads = observation->holds_back = true;
    }
    observation->tracks_script |= script;
    observation->changes = call->clients->tracking->changes;
    for (size_t i = 0; i < keys.count; i++) {
        note_read(call->client, argv[command_key(&keys, i)]);
    }
}

bool tracking_wants_trace(const struct call *call) {
    const struct tracker *tracker = call->client != NULL ? call->client->tracker : NULL;
    return call->observation.tracks_script && tracker != NULL &&
           (!tracker->options.bcast || tracker->options.noloop);
}

/* The notice of a change may have overtaken the script's answer. */
static void note_script_read(struct call *call, struct resp_slice key) {
    struct tracking *tracking = call->clients->tracking;
    struct client *client = call->client;
    if (client->tracker->options.bcast ||
        *last_change(tracking, key) <= call->observation.changes) {
        note_read(client, key);
    } else {
        invalidation_send(client, &key);
    }
}

/* False: it is no command, but the remark that ends a full trace; or there is no memory. */
static bool note_traced_call(struct call *call, const struct traced_call *traced,
                             struct key_names *names) {
    const struct command *parent;
    const struct resp_slice *argv = traced->argv;
    const struct command *row =
        command_resolve(call->clients->commands, argv, traced->argc, &parent);
    if (row == NULL || !command_arity_ok(row, traced->argc)) {
        return false;
    }
    if ((row->flags & COMMAND_READONLY) == 0) {
        return true;
    }
    const struct command_keys keys = command_keys(row, argv, traced->argc);
    if (key_names_make(names, traced->database, &keys, &argv, traced->argc) != RD_OK) {
        return false;
    }
    for (size_t i = 0; i < keys.count; i++) {
        const struct resp_slice key = argv[command_key(&keys, i)];
        (void)spread_names_apply(spread_gate_record(call), key);
        note_script_read(call, key);
    }
    return true;
}

void tracking_note_script(struct call *call, struct resp_slice trace) {
    struct key_names names = {};
    struct traced_call traced;
    bool is_complete = true;
    size_t at = 0;
    if (!tracking_wants_trace(call)) {
        return;
    }
    while (is_complete && call_trace_next(trace, &at, &traced)) {
        is_complete = note_traced_call(call, &traced, &names);
        free(traced.argv);
    }
    key_names_trim(&names, 0);
    if (!is_complete || at < trace.len) {
        invalidation_send(call->client, NULL);
    }
}

static void note_queued_reads(struct call *call) {
    const struct resp_slice queued = resp_slice_of(&call->client->transaction.commands);
    for (size_t at = 0; at < queued.len;) {
        const struct command *parent;
        struct resp_slice *argv;
        size_t argc;
        if (value_take_args(queued, &at, &argv, &argc) != RD_OK) {
            call->observation.reads = call->observation.holds_back = true;
            invalidation_send(call->client, NULL);
            return;
        }
        note_reads(call, command_resolve(call->clients->commands, argv, argc, &parent), argv, argc);
        free(argv);
    }
}

/* CLIENT CACHING holds for the next command, or the next transaction. */
static bool takes_caching(struct call *call) {
    struct client *client = call->client;
    const struct tracker_options *options = &client->tracker->options;
    bool said = client->caching_said;
    if (strncmp(call->row->name, "client|", 7) != 0 && strcmp(call->row->name, "multi") != 0) {
        client->caching_said = false;
    }
    return options->optin ? said : !(options->optout && said);
}

void tracking_begin(struct call *call) {
    struct client *client = call->client;
    if (client == NULL || client->tracker == NULL) {
        return;
    }
    const struct tracker_options *options = &client->tracker->options;
    if (takes_caching(call) && !call->muted) {
        if (strcmp(call->row->name, "exec") == 0) {
            note_queued_reads(call);
        } else {
            note_reads(call, call->row, call->argv, call->argc);
        }
    }
    /* What a write replies may be cached, too: the value that the client has sent. */
    bool writes = command_writes(call->row) || call->row->joint == VALUE_SCRIPT ||
                  strcmp(call->row->name, "exec") == 0;
    call->observation.holds_back |= writes && !call->muted;
    const struct resp_slice *value = options->bcast && options->noloop ? plain_value(call) : NULL;
    if (value != NULL) {
        *own_value(client, call->argv[1]) =
            hash_key(client, call->argv[1]) ^ notice_fingerprint(*value);
    }
}

void tracking_end(struct call *call) {
    struct client *client = call->client;
    if (call->failed && tracking_skips_own(call) && client->tracker->options.bcast &&
        call->observation.announces && plain_value(call) != NULL) {
        *own_value(client, call->argv[1]) = 0; /* another's SET may have been taken for this one */
        invalidation_send(client, &call->argv[1]);
    }
    invalidation_release(call);
}

bool tracking_skips_own(const struct call *call) {
    return call->client != NULL && call->client->tracker != NULL &&
           call->client->tracker->options.noloop;
}

/* Not where the call reads as well: what it has read behind its write may be cached. And not for
 * scripts, which may read too. */
void tracking_own_change(struct call *call, struct resp_slice key) {
    if (!tracking_skips_own(call) || call->client->tracker->options.bcast ||
        call->observation.reads || call->row->joint == VALUE_SCRIPT) {
        return;
    }
    struct tracker *tracker = call->client->tracker;
    channels_remove(&call->clients->tracking->keys, &tracker->keys, CHANNEL_PLAIN, key);
    count_bytes(tracker);
    invalidation_cancel(call, key);
}

/* ---- connections ------------------------------ */

static struct tracking *new_tracking(struct clients *clients) {
    struct tracking *tracking = calloc(1, sizeof *tracking);
    uint64_t seed = clients->listening.channels.seed;
    struct event_base *base = clients->server->base;
    struct event *timer = tracking != NULL ? evtimer_new(base, on_batch_timer, tracking) : NULL;
    if (timer == NULL) {
        free(tracking);
        return NULL;
    }
    tracking->clients = clients;
    tracking->keys.seed = tracking->prefixes.seed = seed;
    tracking->gathering = (struct key_timers){base, seed, on_gathered, tracking, NULL};
    tracking->batch_timer = timer;
    tracking->fields = (struct key_timers){base, seed, on_field_expired, tracking, NULL};
    return tracking;
}

enum rd_err tracking_start(struct client *client, const struct tracker_options *options,
                           struct client *target) {
    struct clients *clients = client->clients;
    if (client->tracker == NULL) {
        struct tracker *tracker = calloc(1, sizeof *tracker);
        if (tracker != NULL && clients->tracking == NULL) {
            clients->tracking = new_tracking(clients);
        }
        if (tracker == NULL || clients->tracking == NULL) {
            free(tracker);
            return RD_ENOMEM;
        }
        tracker->client = tracker->keys.owner = tracker->prefixes.owner = client;
        DL_APPEND(clients->tracking->trackers, tracker);
        client->tracker = tracker;
    }
    client->tracker->options = *options;
    client->tracker->target = target;
    if (target != NULL) {
        target->is_target = true;
    }
    return RD_OK;
}

enum rd_err tracking_add_prefix(struct client *client, struct resp_slice prefix) {
    enum rd_err err = channels_add(&client->clients->tracking->prefixes, &client->tracker->prefixes,
                                   CHANNEL_PLAIN, prefix);
    count_bytes(client->tracker);
    return err;
}

void tracking_stop(struct client *client) {
    struct clients *clients = client->clients;
    struct tracking *tracking = clients->tracking;
    struct tracker *tracker = client->tracker;
    if (tracker == NULL) {
        return;
    }
    channels_leave(&tracking->keys, &tracker->keys);
    channels_leave(&tracking->prefixes, &tracker->prefixes);
    invalidation_drop_batch(client);
    DL_DELETE(tracking->trackers, tracker);
    free(tracker);
    client->tracker = NULL;
    client->tracked_bytes = 0;
    client->caching_said = false;
    if (tracking->trackers == NULL) {
        key_timers_clear(&tracking->gathering);
        key_timers_clear(&tracking->fields);
        event_free(tracking->batch_timer);
        free(tracking);
        clients->tracking = NULL;
        listening_ended(clients);
    }
}

void tracking_lose_target(struct client *client) {
    const struct tracking *tracking = client->clients->tracking;
    struct tracker *tracker = client->is_target && tracking != NULL ? tracking->trackers : NULL;
    for (; tracker != NULL; tracker = tracker->next) {
        tracker->target = tracker->target == client ? NULL : tracker->target;
    }
}

struct tracking_counts tracking_count(const struct clients *clients) {
    const struct tracking *tracking = clients->tracking;
    struct tracking_counts counts = {0};
    if (tracking == NULL) {
        return counts;
    }
    for (const struct tracker *at = tracking->trackers; at != NULL; at = at->next) {
        counts.clients++;
        counts.items += channels_of(&at->keys);
    }
    counts.keys = channels_count(&tracking->keys, CHANNEL_PLAIN);
    counts.prefixes = channels_count(&tracking->prefixes, CHANNEL_PLAIN);
    return counts;
}
