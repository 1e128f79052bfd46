/* See subscribers.h. A message is a number: that of its connection times SPAN, plus its place
 * among the messages of that connection. */
#include "sim/servers/subscribers.h"

#include <inttypes.h>
#include <stdlib.h>

#include "replication/cluster/broadcast/messages.h"
#include "sim/servers/caller.h"
#include "sim/servers/kernel/tcp.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { SUBSCRIBERS = 3, SPAN = 1000000, LONGEST_BURST = 3 };

/* A node tells of a gap when its links are back. It may be paused, and a subscriber read late. */
#define GAP_US (MESSAGES_HEALING_US + 4 * SECOND)

struct subscriber {
    struct caller caller;
    int64_t *last; /* owned: of each publishing connection, the last message; 0: none */
    size_t count, cap;
    uint64_t gap_us; /* when its connection has first skipped a message; 0: never */
};

static void publish(struct site *site) {
    struct caller caller = caller_at(site, site_draw_node(site, 0), SECOND);
    for (uint64_t sent = 0; !site->clients_end; fiber_rest(&site->kernel, 0, 200 * MS)) {
        const uint64_t burst = kernel_draw(&site->kernel, 1, LONGEST_BURST);
        caller_wander(&caller);
        bool is_served = caller_connect(&caller, 0);
        for (uint64_t i = 0; i < burst && is_served; i++) {
            caller_add(&caller, "PUBLISH news %" PRIu64, caller.connection * SPAN + ++sent);
        }
        is_served = is_served && caller_send(&caller, 0);
        for (uint64_t i = 0; i < burst && is_served; i++) {
            struct blob *reply = caller_receive(&caller);
            is_served = caller_outcome(&caller, reply) == CALLER_REPLIED;
            blob_unref(reply);
        }
        if (!is_served) {
            caller_go_elsewhere(&caller);
        }
    }
    caller_hang_up(&caller);
}

static void judge_message(struct subscriber *subscriber, int64_t message) {
    struct site *site = subscriber->caller.site;
    size_t i = 0;
    while (i < subscriber->count && subscriber->last[i] / SPAN != message / SPAN) {
        i++;
    }
    if (i == subscriber->count) {
        subscriber->last = mem_grow(subscriber->last, &subscriber->cap, ++subscriber->count,
                                    sizeof *subscriber->last);
    } else if (message <= subscriber->last[i]) {
        site_fail(site, "messages: a subscriber at n%d gets %" PRId64 " after %" PRId64,
                  subscriber->caller.node, message, subscriber->last[i]);
    } else if (message > subscriber->last[i] + 1 && subscriber->gap_us == 0) {
        subscriber->gap_us = site->kernel.now_us;
    }
    subscriber->last[i] = message;
    site_count(site, SITE_EVENT_MESSAGE);
}

/* The event's text is "NAME OLD-HOST OLD-PORT NEW-HOST NEW-PORT". */
static void note_master(struct site *site, struct resp_slice event) {
    size_t end = event.len - 1;
    while (event.data[end] != ' ') {
        end--;
    }
    site->master = event.data[end - 1] - '0';
    site_count(site, SITE_EVENT_NEW_MASTER);
}

static void take_message(struct subscriber *subscriber, const struct blob *message) {
    struct resp_words words = {0};
    reply_words(message, &words);
    if (words.count == 3 && resp_slice_begins(words.items[0], "message")) {
        if (resp_slice_begins(words.items[1], "news")) {
            judge_message(subscriber, reply_number(words.items[2]));
        } else {
            note_master(subscriber->caller.site, words.items[2]);
        }
    }
    resp_words_free(&words);
}

/* Returns when the connection has ended, or the clients do. As client libraries do, it sends a
 * PING when nothing comes. */
static void listen_at_node(struct subscriber *subscriber) {
    struct caller *caller = &subscriber->caller;
    struct kernel *kernel = &caller->site->kernel;
    struct blob *message = caller_ask(caller, "SUBSCRIBE news +switch-master");
    subscriber->count = subscriber->gap_us = 0;
    while (message != NULL && !reply_has_error(message) &&
           (!caller->site->clients_end || subscriber->gap_us != 0)) {
        if (subscriber->gap_us != 0 && kernel->now_us > subscriber->gap_us + GAP_US) {
            site_fail(caller->site, "messages: n%d has not told of the gap at %" PRIu64 " us",
                      caller->node, subscriber->gap_us);
        }
        take_message(subscriber, message);
        blob_unref(message);
        if (kernel_chance(kernel, 50)) {
            site_count(caller->site, SITE_EVENT_NOT_READING);
            fiber_rest(kernel, 0, SECOND);
        }
        if (buf_len(&caller->in) == 0 && caller->socket->in.bytes == 0) {
            fiber_wait(kernel, caller->socket, kernel->now_us + 500 * MS);
        }
        if (buf_len(&caller->in) == 0 && caller->socket->in.bytes == 0) {
            caller_add(caller, "PING");
        }
        message = caller_send(caller, 0) ? caller_receive(caller) : NULL;
    }
    blob_unref(message);
}

static void *run_subscriber(void *arg) {
    struct site *site = arg;
    struct subscriber subscriber = {.caller = caller_at(site, site_draw_node(site, 0), 2 * SECOND)};
    while (!site->clients_end) {
        listen_at_node(&subscriber);
        caller_go_elsewhere(&subscriber.caller);
    }
    free(subscriber.last);
    return NULL;
}

void *subscribers_run(void *arg) {
    struct site *site = arg;
    struct fiber *fibers[SUBSCRIBERS];
    for (unsigned i = 0; i < SUBSCRIBERS; i++) {
        fibers[i] = fiber_start(&site->kernel, SITE_NEAR_HOST, run_subscriber, site);
    }
    publish(site);
    for (unsigned i = 0; i < SUBSCRIBERS; i++) {
        (void)fiber_join(&site->kernel, fibers[i]);
    }
    return NULL;
}
