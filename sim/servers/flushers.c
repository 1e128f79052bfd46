/* See flushers.h. */
#include "sim/servers/flushers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "sim/servers/caller.h"
#include "sim/world/reply.h"

enum { FLUSHES = 3, TRUNCATED_KEYS = 1000, PAGED_KEYS = 300 };
enum { MOST_WRITES = 60, LATER_WRITES = 4, WATCHED_KEYS = 6 };

#define LEAD_US (15 * MS) /* of a flush that is to meet a fault, at most */

struct writer {
    struct caller caller;
    int database;
    uint64_t name; /* in all its keys */
    unsigned count, last;
    uint64_t rest_us; /* between two writes, at most */
    struct {
        uint64_t asked_us, answered_us;
        bool is_acknowledged, is_there;
    } writes[MOST_WRITES];
};

struct watcher {
    struct caller caller;
    int database;
    bool is_over;
    uint64_t emptied_us; /* when it has first found no key; UINT64_MAX: not yet */
};

static bool is_spread(const struct site *site) {
    return site->plan.spreading != SPREADS_NEVER;
}

static bool is_strict(const struct site *site) {
    return !is_spread(site) && site->order.seed % 3 == 0;
}

/* Where no other client needs them, each flush has a database of its own. So a write that has
 * failed, and may yet run, does not end the flushes. */
static int database_of_flush(const struct site *site, unsigned number) {
    return FLUSHERS_DATABASE - (site->plan.only_flushes ? (int)number : 0);
}

static bool spreads_at_first(const struct site *site) {
    return is_spread(site) && (site->plan.is_calm || site->plan.only_flushes);
}

void flushers_prepare(struct site *site) {
    for (unsigned i = 0; i < (site->plan.only_flushes ? FLUSHES : 1); i++) {
        const int database = database_of_flush(site, i);
        if (is_strict(site)) {
            blob_unref(caller_insist(site, 1, 0, "DYNCLUSTER STRICT %d", database));
        } else if (spreads_at_first(site)) {
            blob_unref(caller_insist(site, 1, database, "DYNCLUSTER SPREAD s:"));
        }
    }
}

static struct caller caller_at_port(struct site *site, int node) {
    struct caller caller = caller_at(site, node, 20 * SECOND);
    caller.port = SITE_PORT;
    return caller;
}

/* A SET is stamped with its node's time, and an APPEND earlier. */
static void *run_writer(void *arg) {
    struct writer *writer = arg;
    struct caller *caller = &writer->caller;
    struct kernel *kernel = &caller->site->kernel;
    while (writer->count < writer->last && caller_connect(caller, writer->database)) {
        const unsigned i = writer->count++;
        writer->writes[i].asked_us = kernel->now_us;
        struct blob *reply =
            caller_ask(caller, "%s %c:%" PRIu64 ":%u x", i % 2 == 0 ? "SET" : "APPEND",
                       i % 5 == 4 ? 'w' : 's', writer->name, i);
        writer->writes[i].answered_us = kernel->now_us;
        writer->writes[i].is_acknowledged = caller_outcome(caller, reply) == CALLER_REPLIED;
        blob_unref(reply);
        fiber_rest(kernel, 0, i < MOST_WRITES / 2 ? 0 : writer->rest_us);
    }
    caller_hang_up(caller);
    return NULL;
}

static void *run_watcher(void *arg) {
    struct watcher *watcher = arg;
    struct caller *caller = &watcher->caller;
    struct site *site = caller->site;
    for (uint64_t rest_us = 0; !watcher->is_over && caller_connect(caller, watcher->database);
         rest_us += 100) {
        struct blob *reply = caller_ask(caller, "EXISTS w:a w:b w:c w:d w:e w:f");
        const bool is_counted = caller_outcome(caller, reply) == CALLER_REPLIED;
        const bool was_empty = watcher->emptied_us != UINT64_MAX;
        if (is_counted && reply_integer(reply) == 0) {
            watcher->emptied_us = least(watcher->emptied_us, site->kernel.now_us);
        } else if (is_counted && (reply_integer(reply) != WATCHED_KEYS || was_empty)) {
            site_fail(site, "not atomic: a reader finds %d keys beside a flush%s",
                      (int)reply_integer(reply), was_empty ? ", after it had found none" : "");
        }
        blob_unref(reply);
        fiber_rest(&site->kernel, 0, rest_us);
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

/* `emptied_us`: when a client first knew that the keys were gone. */
static void judge(struct site *site, const struct writer *writer, uint64_t asked_us,
                  uint64_t emptied_us, bool is_done) {
    bool has_kept_one = false;
    for (unsigned i = 0; i < writer->count; i++) {
        const bool is_there = writer->writes[i].is_there;
        const char *verdict = NULL;
        if (!writer->writes[i].is_acknowledged) {
            continue;
        }
        if (is_there && writer->writes[i].answered_us < asked_us) {
            verdict = "not flushed";
        } else if (!is_there && writer->writes[i].asked_us > emptied_us) {
            verdict = "lost after a flush";
        } else if (!is_there && has_kept_one && is_done) {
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

static bool is_acknowledged(struct caller *caller, const char *command) {
    struct blob *reply = caller_ask(caller, "%s", command);
    const bool has_replied = caller_outcome(caller, reply) == CALLER_REPLIED;
    blob_unref(reply);
    return has_replied;
}

bool flushers_try(struct site *site, int node, int database, const char *command) {
    struct kernel *kernel = &site->kernel;
    struct caller flusher = caller_at_port(site, node);
    struct writer writer = {.caller = caller_at_port(site, site_draw_node(site, 0)),
                            .database = database,
                            .name = kernel->now_us,
                            .last = MOST_WRITES - LATER_WRITES,
                            .rest_us = site->plan.only_flushes ? 100 * MS : 0};
    struct watcher watcher = {.caller = caller_at_port(site, site_draw_node(site, 0)),
                              .database = database,
                              .emptied_us = UINT64_MAX};
    if (!caller_connect(&flusher, database)) {
        return true;
    }
    if (!is_acknowledged(&flusher, "MSET w:a 1 w:b 1 w:c 1 w:d 1 w:e 1 w:f 1")) {
        caller_hang_up(&flusher);
        return false;
    }
    struct fiber *writing = fiber_start(kernel, SITE_NEAR_HOST, run_writer, &writer);
    struct fiber *watching = fiber_start(kernel, SITE_NEAR_HOST, run_watcher, &watcher);
    fiber_rest(kernel, 0, 10 * MS);
    const uint64_t asked_us = kernel->now_us;
    const bool is_done = is_acknowledged(&flusher, command);
    const uint64_t answered_us = is_done ? kernel->now_us : UINT64_MAX;
    caller_hang_up(&flusher);
    writer.last = writer.count;
    watcher.is_over = true;
    (void)fiber_join(kernel, writing);
    (void)fiber_join(kernel, watching);
    writer.last += LATER_WRITES;
    writer.caller.node = site_draw_node(site, 0);
    (void)run_writer(&writer);
    if (is_done || watcher.emptied_us != UINT64_MAX) {
        list_keys(site, node, &writer);
        judge(site, &writer, asked_us, least(answered_us, watcher.emptied_us), is_done);
    }
    return is_done && !has_failed_write(&writer);
}

/* If it `spreads`, its keys begin to move just then. False: it may yet write them. */
static bool fill(struct site *site, int database, unsigned count, bool spreads) {
    struct caller caller = caller_at_port(site, site_draw_node(site, 0));
    struct blob *reply =
        caller_connect(&caller, database)
            ? caller_ask(&caller,
                         "EVAL \"for i = 1, %u do redis.call('set', '%c:old' .. i, "
                         "i) end\" 0",
                         count, spreads ? 's' : 'w')
            : NULL;
    const bool is_filled = caller_outcome(&caller, reply) == CALLER_REPLIED;
    blob_unref(reply);
    if (is_filled && spreads) {
        blob_unref(caller_ask(&caller, "DYNCLUSTER SPREAD s:"));
    }
    caller_hang_up(&caller);
    return is_filled;
}

static bool flush_at_any_time(struct site *site, unsigned number) {
    struct kernel *kernel = &site->kernel;
    const bool spreads = number == 0 && is_spread(site) && !spreads_at_first(site);
    const bool is_large = spreads || (number == 1 && kernel_chance(kernel, 2));
    fiber_rest(kernel, 0, 3 * SECOND);
    return (!is_large || fill(site, FLUSHERS_DATABASE, TRUNCATED_KEYS, spreads)) &&
           flushers_try(site, site_draw_node(site, 0), FLUSHERS_DATABASE, "FLUSHDB");
}

static bool flush_at_a_fault(struct site *site, unsigned number) {
    struct kernel *kernel = &site->kernel;
    const int database = database_of_flush(site, number);
    if (!fill(site, database, kernel_chance(kernel, 2) ? TRUNCATED_KEYS : PAGED_KEYS, false)) {
        return false;
    }
    while (site->fault_us < kernel->now_us + LEAD_US && !site->clients_end) {
        fiber_sleep(kernel, 50 * MS);
    }
    const uint64_t begin_us = site->fault_us - kernel_draw(kernel, 0, LEAD_US);
    fiber_sleep(kernel, begin_us - least(begin_us, kernel->now_us));
    return flushers_try(site, site_draw_node(site, 0), database,
                        kernel_chance(kernel, 2) ? "FLUSHDB" : "FLUSHDB ASYNC");
}

static void count_flush(const struct site *site) {
    if (is_spread(site)) {
        site_count(site, SITE_EVENT_SPREAD_FLUSH);
    } else if (is_strict(site)) {
        site_count(site, SITE_EVENT_STRICT_FLUSH);
    } else if (site->plan.has_regions) {
        site_count(site, SITE_EVENT_REGIONAL_FLUSH);
    }
}

void *flushers_run(void *arg) {
    struct site *site = arg;
    for (unsigned i = 0; i < FLUSHES && !site->clients_end; i++) {
        if (site->plan.only_flushes ? flush_at_a_fault(site, i) : flush_at_any_time(site, i)) {
            count_flush(site);
        } else if (!site->plan.only_flushes) {
            break;
        }
    }
    return NULL;
}
