/* Invalidations in their place among replies. See invalidation.h. */
#include "server/clients/pubsub/invalidation.h"

#include <stdlib.h>

#include "replication/values/ring/database.h"
#include "server/clients/call_state.h"
#include "server/clients/calls/call.h"
#include "server/clients/common/tracker.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"

/* The keys that a call holds, or of a batch, are a set, kept as the subscriptions of one
 * listener. */
struct held_invalidations {
    struct channels names;
    struct listener keys;
    bool all;
};

/* ---- writing ------------------------------ */

/* Closes a connection that could not be told: that has a client empty its cache. */
static void give_up(struct client *client) {
    client->doomed = true;
    client_touch(client);
}

static void end_push(struct client *client, struct resp_writer *w) {
    if (resp_writer_end(w) != RD_OK) {
        give_up(client);
    }
    client_check_output(client);
    client_touch(client);
}

/* RESP2 has no pushes: there it is a message, for a connection that is subscribed. `names`: as
 * clients know them; NULL: all keys. */
static void write_invalidation(struct client *client, struct buf *out,
                               const struct resp_slice *names, size_t count) {
    struct resp_writer w;
    resp_writer_init(&w, out, client->proto);
    resp_write_push(&w, client->proto == 3 ? 2 : 3);
    if (client->proto == 3) {
        resp_write_text(&w, "invalidate");
    } else {
        resp_write_text(&w, "message");
        resp_write_text(&w, "__redis__:invalidate");
    }
    if (names == NULL) {
        resp_write_null(&w);
    } else {
        resp_write_array(&w, count);
        for (size_t i = 0; i < count; i++) {
            resp_write_bulk(&w, names[i].data, names[i].len);
        }
    }
    end_push(client, &w);
}

static void write_broken(struct client *client, struct buf *out) {
    struct resp_writer w;
    resp_writer_init(&w, out, client->proto);
    resp_write_push(&w, 2);
    resp_write_text(&w, "tracking-redir-broken");
    resp_write_int(&w, (int64_t)client->tracker->options.redirect);
    end_push(client, &w);
}

/* `out`: where it goes if it is for the client's own connection. */
static void deliver(struct client *client, struct buf *out, const struct resp_slice *names,
                    size_t count) {
    struct client *target = client->tracker->target;
    if (target != NULL && target != client) {
        if (!target->doomed && (target->proto == 3 || listening_is(target))) {
            write_invalidation(target, &target->out, names, count);
        }
    } else if (client->doomed || client->proto != 3) {
        return;
    } else if (target == NULL && client->tracker->options.redirect != 0) {
        write_broken(client, out);
    } else {
        write_invalidation(client, out, names, count);
    }
}

/* ---- sets of keys ------------------------------ */

/* Adds `key` (NULL: all) to a set, which is made if it is NULL. */
static void add_key(struct client *client, struct held_invalidations **set,
                    const struct resp_slice *key) {
    struct held_invalidations *held = *set;
    if (held == NULL) {
        held = *set = calloc(1, sizeof *held);
        if (held == NULL) {
            give_up(client);
            return;
        }
        held->names.seed = client->clients->listening.channels.seed;
    }
    held->all = held->all || key == NULL ||
                channels_add(&held->names, &held->keys, CHANNEL_PLAIN, *key) != RD_OK;
}

static void free_set(struct held_invalidations **set) {
    if (*set != NULL) {
        channels_leave(&(*set)->names, &(*set)->keys);
        free(*set);
        *set = NULL;
    }
}

static void append_name(void *arg, struct resp_slice key) {
    struct resp_slice **end = arg;
    *(*end)++ = database_shown(key);
}

static int compare_names(const void *a, const void *b) {
    return resp_slice_compare(*(const struct resp_slice *)a, *(const struct resp_slice *)b);
}

/* How many of the sorted names have the prefix of the first one: prefixes do not overlap. */
static size_t count_of_prefix(const struct tracker *tracker, const struct resp_slice *names,
                              size_t count) {
    struct resp_slice prefix;
    size_t same = 1;
    if (channels_prefix_of(&tracker->prefixes, names[0], &prefix)) {
        while (same < count && channels_has_prefix(names[same], prefix)) {
            same++;
        }
    }
    return same;
}

static void deliver_set(struct client *client, struct buf *out,
                        const struct held_invalidations *set) {
    const size_t count = channels_of(&set->keys);
    struct resp_slice *names = set->all ? NULL : calloc(count + 1, sizeof *names), *end = names;
    if (names == NULL) {
        deliver(client, out, NULL, 0);
        return;
    }
    channels_each(&set->names, CHANNEL_PLAIN, append_name, (void *)&end);
    qsort(names, count, sizeof *names, compare_names);
    for (size_t i = 0; i < count;) {
        const size_t same = count_of_prefix(client->tracker, names + i, count - i);
        deliver(client, out, names + i, same);
        i += same;
    }
    free(names);
}

/* ---- holding ------------------------------ */

/* True if an invalidation has to come behind the call's reply. */
static bool goes_first(const struct call *call) {
    const struct observation *observation = &call->observation;
    return call_has_ended(call)
               ? !call->muted
               : observation->holds_back && (call->end_wait == NULL || observation->takes);
}

static struct call *last_to_go_first(const struct client *client) {
    struct call *last = NULL;
    if (client->last_call != NULL && goes_first(client->last_call)) {
        return client->last_call;
    }
    for (struct call *call = client->first_call; call != NULL; call = call->next) {
        last = goes_first(call) ? call : last;
    }
    return last;
}

/* Where an invalidation goes now; NULL: a call holds it. Calls `hold` with each call that is to
 * hold it. */
static struct buf *route(struct client *client, void (*hold)(struct call *call, const void *arg),
                         const void *arg) {
    struct call *waiting = client->alone, *last = last_to_go_first(client);
    if (waiting != NULL && waiting->end_wait != NULL && waiting->observation.reads) {
        hold(waiting, arg); /* XREAD BLOCK may wait for ever: the client is told now, and again */
    }
    if (last != NULL && !call_has_ended(last)) {
        hold(last, arg);
        return NULL;
    }
    return last != NULL ? &last->out : &client->out;
}

static void hold_key(struct call *call, const void *key) {
    add_key(call->client, &call->observation.held, key);
}

void invalidation_send(struct client *client, const struct resp_slice *key) {
    struct buf *out = route(client, hold_key, key);
    if (out != NULL && key == NULL) {
        deliver(client, out, NULL, 0);
    } else if (out != NULL) {
        const struct resp_slice name = database_shown(*key);
        deliver(client, out, &name, 1);
    }
}

void invalidation_cancel(struct call *call, struct resp_slice key) {
    struct held_invalidations *held = call->observation.held;
    if (held != NULL) {
        channels_remove(&held->names, &held->keys, CHANNEL_PLAIN, key);
    }
}

/* Sends what the call holds. */
static void pass_on(struct call *call, bool to_client) {
    struct client *client = call->client;
    if (call->observation.held != NULL && client != NULL && client->tracker != NULL) {
        deliver_set(client, to_client ? &client->out : &call->out, call->observation.held);
    }
    free_set(&call->observation.held);
}

void invalidation_note_taking(struct call *call, bool takes) {
    call->observation.takes = takes && call->observation.holds_back;
    if (!takes) {
        pass_on(call, true); /* a call that waits is the connection's only one */
    }
}

void invalidation_release(struct call *call) {
    pass_on(call, call->direct);
    invalidation_drop(call);
}

void invalidation_drop(struct call *call) {
    free_set(&call->observation.held);
    call->observation.holds_back = call->observation.takes = false;
}

/* ---- batches ------------------------------ */

void invalidation_add(struct client *client, struct resp_slice key) {
    add_key(client, &client->tracker->batch, &key);
}

static void hold_name(void *call, struct resp_slice key) {
    hold_key(call, &key);
}

static void hold_batch(struct call *call, const void *arg) {
    const struct held_invalidations *batch = arg;
    if (batch->all) {
        hold_key(call, NULL);
    }
    channels_each(&batch->names, CHANNEL_PLAIN, hold_name, call);
}

void invalidation_send_batch(struct client *client) {
    const struct held_invalidations *batch = client->tracker->batch;
    struct buf *out = batch != NULL ? route(client, hold_batch, batch) : NULL;
    if (out != NULL) {
        deliver_set(client, out, batch);
    }
    invalidation_drop_batch(client);
}

void invalidation_drop_batch(struct client *client) {
    free_set(&client->tracker->batch);
}
