/* Invalidations in their place among replies. See invalidation.h. */
#include "server/clients/invalidation.h"

#include <stdlib.h>

#include "replication/values/database.h"
#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/tracker.h"

/* The keys that a call holds are a set, kept as the subscriptions of one listener. */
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

/* RESP2 has no pushes: there it is a message, for a connection that is subscribed. */
static void write_invalidation(struct client *client, struct buf *out,
                               const struct resp_slice *key) {
    struct resp_writer w;
    resp_writer_init(&w, out, client->proto);
    resp_write_push(&w, client->proto == 3 ? 2 : 3);
    if (client->proto == 3) {
        resp_write_text(&w, "invalidate");
    } else {
        resp_write_text(&w, "message");
        resp_write_text(&w, "__redis__:invalidate");
    }
    if (key == NULL) {
        resp_write_null(&w);
    } else {
        const struct resp_slice shown = database_shown(*key);
        resp_write_array(&w, 1);
        resp_write_bulk(&w, shown.data, shown.len);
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
static void deliver(struct client *client, struct buf *out, const struct resp_slice *key) {
    struct client *target = client->tracker->target;
    if (target != NULL && target != client) {
        if (!target->doomed && (target->proto == 3 || listening_is(target))) {
            write_invalidation(target, &target->out, key);
        }
    } else if (client->doomed || client->proto != 3) {
        return;
    } else if (target == NULL && client->tracker->options.redirect != 0) {
        write_broken(client, out);
    } else {
        write_invalidation(client, out, key);
    }
}

/* ---- holding ------------------------------ */

static void hold(struct call *call, const struct resp_slice *key) {
    struct held_invalidations *held = call->observation.held;
    if (held == NULL) {
        held = call->observation.held = calloc(1, sizeof *held);
        if (held == NULL) {
            give_up(call->client);
            return;
        }
        held->names.seed = call->clients->listening.channels.seed;
    }
    held->all = held->all || key == NULL ||
                channels_add(&held->names, &held->keys, CHANNEL_PLAIN, *key) != RD_OK;
}

/* True if an invalidation has to come behind the call's reply. */
static bool goes_first(const struct call *call) {
    return call->done ? !call->muted : call->observation.holds_back && call->end_wait == NULL;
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

void invalidation_send(struct client *client, const struct resp_slice *key) {
    struct call *waiting = client->alone, *last = last_to_go_first(client);
    if (waiting != NULL && waiting->end_wait != NULL && waiting->observation.reads) {
        hold(waiting, key); /* XREAD BLOCK may wait for ever: the client is told now, and again */
    }
    if (last != NULL && !last->done) {
        hold(last, key);
    } else {
        deliver(client, last != NULL ? &last->out : &client->out, key);
    }
}

void invalidation_cancel(struct call *call, struct resp_slice key) {
    struct held_invalidations *held = call->observation.held;
    if (held != NULL) {
        channels_remove(&held->names, &held->keys, CHANNEL_PLAIN, key);
    }
}

static void deliver_held(void *arg, struct resp_slice key) {
    struct call *call = arg;
    deliver(call->client, call->direct ? &call->client->out : &call->out, &key);
}

void invalidation_release(struct call *call) {
    const struct held_invalidations *held = call->observation.held;
    struct client *client = call->client;
    if (held != NULL && client != NULL && client->tracker != NULL) {
        if (held->all) {
            deliver(client, call->direct ? &client->out : &call->out, NULL);
        } else {
            channels_each(&held->names, CHANNEL_PLAIN, deliver_held, call);
        }
    }
    invalidation_drop(call);
}

void invalidation_drop(struct call *call) {
    struct held_invalidations *held = call->observation.held;
    if (held != NULL) {
        channels_leave(&held->names, &held->keys);
        free(held);
    }
    call->observation.held = NULL;
    call->observation.holds_back = false;
}
