/* See flushers.h. */
#include "sim/servers/flushers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/servers/caller.h"
#include "sim/world/reply.h"

enum { FLUSHES = 3, TRUNCATED_KEYS = 1000, MOST_WRITES = 60, LATER_WRITES = 4 };

#define QUICK_US (150 * MS) /* a flush waits for a fifth of request-timeout for a silent node */

struct writer {
    struct caller caller;
    int database;
    uint64_t name; /* in all its keys */
    unsigned count, last;
    struct {
        uint64_t asked_us, answered_us;
        bool is_acknowledged, is_there;
    } writes[MOST_WRITES];
};

static bool is_spread(const struct site *site) {
    return site->plan.spreading != SPREADS_NEVER;
}

static bool is_strict(const struct site *site) {
    return !is_spread(site) && site->order.seed % 2 == 0;
}

void flushers_prepare(struct site *site) {
    if (is_strict(site)) {
        blob_unref(caller_insist(site, 1, 0, "DYNCLUSTER STRICT %d", FLUSHERS_DATABASE));
    } else if (is_spread(site) && site->plan.is_calm) {
        blob_unref(caller_insist(site, 1, FLUSHERS_DATABASE, "DYNCLUSTER SPREAD s:"));
    }
}

static struct caller caller_at_port(struct site *site, int node) {
    struct caller caller = caller_at(site, node, 20 * SECOND);
    caller.port = SITE_PORT;
    return caller;
}

/* A SET is stamped with its node's time, and an APPEND earlier. The sharded database holds no SET,
 * so there these would not keep their order. */
static void *run_writer(void *arg) {
    struct writer *writer = arg;
    struct caller *caller = &writer->caller;
    struct kernel *kernel = &caller->site->kernel;
    while (writer->count < writer->last && caller_connect(caller, writer->database)) {
        const unsigned i = writer->count++;
        writer->writes[i].asked_us = kernel->now_us;
        struct blob *reply = caller_ask(caller, "%s %c:%" PRIu64 ":%u x",
                                        i % 2 == 0 && writer->database != 0 ? "SET" : "APPEND",
                                        i % 5 == 4 ? 'w' : 's', writer->name, i);
        writer->writes[i].answered_us = kernel->now_us;
        writer->writes[i].is_acknowledged = caller_outcome(caller, reply) == CALLER_REPLIED;
        blob_unref(reply);
    }
    caller_hang_up(caller);
    return NULL;
}

/* Notes which keys of the writer are there. No other may be. */
static void list_keys(struct site *site, int node, struct writer *writer) {
    struct caller caller = caller_at_port(site, node);
    struct resp_words keys = {0};
    struct blob *reply = NULL;
    while (caller_outcome(&caller, reply) != CALLER_REPLIED) {
        blob_unref(reply);
        reply = caller_connect(&caller, writer->database) ? caller_ask(&caller, "KEYS *") : NULL;
        caller_go_elsewhere(&caller);
    }
    reply_words(reply, &keys);
    for (size_t i = 0; i < keys.count; i++) {
        char name[64], *end = NULL;
        (void)snprintf(name, sizeof name, "%.*s", (int)keys.items[i].len,
                       (const char *)keys.items[i].data);
        if (strtoull(name + 2, &end, 10) == writer->name) {
            writer->writes[strtoul(end + 1, NULL, 10) % MOST_WRITES].is_there = true;
        } else {
            site_fail(site, "not flushed: %s is there after a flush", name);
        }
    }
    resp_words_free(&keys);
    blob_unref(reply);
}

static void judge(struct site *site, const struct writer *writer, uint64_t asked_us,
                  uint64_t answered_us) {
    bool has_kept_one = false;
    for (unsigned i = 0; i < writer->count; i++) {
        const bool is_there = writer->writes[i].is_there;
        const char *verdict = NULL;
        if (!writer->writes[i].is_acknowledged) {
            continue;
        }
        if (is_there && writer->writes[i].answered_us < asked_us) {
            verdict = "not flushed";
        } else if (!is_there && writer->writes[i].asked_us > answered_us) {
            verdict = "lost after a flush";
        } else if (!is_there && has_kept_one && answered_us - asked_us < QUICK_US) {
            verdict = "not atomic";
        }
        if (verdict != NULL) {
            site_fail(site, "%s: write %" PRIu64 ":%u, beside the flush at %" PRIu64, verdict,
                      writer->name, i, asked_us);
        }
        has_kept_one |= is_there;
    }
}

static bool has_failed_write(const struct writer *writer) {
    bool has_failed = false;
    for (unsigned i = 0; i < writer->count; i++) {
        has_failed |= !writer->writes[i].is_acknowledged;
    }
    return has_failed;
}

bool flushers_try(struct site *site, int node, int database, const char *command) {
    struct kernel *kernel = &site->kernel;
    struct caller flusher = caller_at_port(site, node);
    struct writer writer = {.caller = caller_at_port(site, site_draw_node(site, 0)),
                            .database = database,
                            .name = kernel->now_us,
                            .last = MOST_WRITES - LATER_WRITES};
    if (!caller_connect(&flusher, database)) {
        return true;
    }
    struct fiber *fiber = fiber_start(kernel, SITE_NEAR_HOST, run_writer, &writer);
    fiber_rest(kernel, 0, 10 * MS);
    const uint64_t asked_us = kernel->now_us;
    struct blob *reply = caller_ask(&flusher, "%s", command);
    const uint64_t answered_us = kernel->now_us;
    const bool is_done = caller_outcome(&flusher, reply) == CALLER_REPLIED;
    blob_unref(reply);
    caller_hang_up(&flusher);
    writer.last = writer.count;
    (void)fiber_join(kernel, fiber);
    writer.last += LATER_WRITES;
    writer.caller.node = site_draw_node(site, 0);
    (void)run_writer(&writer);
    if (is_done) {
        list_keys(site, node, &writer);
        judge(site, &writer, asked_us, answered_us);
    }
    return is_done && !has_failed_write(&writer);
}

/* The first time its keys begin to move just then. False: it may yet write them. */
static bool fill(struct site *site, bool spreads) {
    struct caller caller = caller_at_port(site, site_draw_node(site, 0));
    struct blob *reply =
        caller_connect(&caller, FLUSHERS_DATABASE)
            ? caller_ask(&caller,
                         "EVAL \"for i = 1, %d do redis.call('set', '%c:old' .. i, "
                         "i) end\" 0",
                         TRUNCATED_KEYS, spreads ? 's' : 'w')
            : NULL;
    const bool is_filled = caller_outcome(&caller, reply) == CALLER_REPLIED;
    blob_unref(reply);
    if (is_filled && spreads) {
        blob_unref(caller_ask(&caller, "DYNCLUSTER SPREAD s:"));
    }
    caller_hang_up(&caller);
    return is_filled;
}

void *flushers_run(void *arg) {
    struct site *site = arg;
    struct kernel *kernel = &site->kernel;
    bool goes_on = true;
    for (unsigned i = 0; i < FLUSHES && goes_on && !site->clients_end; i++) {
        const bool spreads = i == 0 && is_spread(site) && !site->plan.is_calm;
        const bool is_large = spreads || (i == 1 && kernel_chance(kernel, 2));
        fiber_rest(kernel, 0, 3 * SECOND);
        goes_on = (!is_large || fill(site, spreads)) &&
                  flushers_try(site, site_draw_node(site, 0), FLUSHERS_DATABASE, "FLUSHDB");
        if (goes_on && (is_spread(site) || is_strict(site))) {
            site_count(site, is_spread(site) ? SITE_EVENT_SPREAD_FLUSH : SITE_EVENT_STRICT_FLUSH);
        }
    }
    return NULL;
}
