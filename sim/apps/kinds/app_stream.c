/* A stream with a consumer group. Producers add entries. A consumer reads a few, acknowledges most
 * of them and deletes some. No entry is lost or skipped, no delivery or acknowledgement is
 * forgotten, and only one consumer gets an entry. Each read has a consumer of its own. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/apps/ledger.h"
#include "sim/world/reply.h"

enum verb { CREATE, ADD, DELIVER, ACKNOWLEDGE, DELETE, LOOK };

#define ENTRY_WORDS 3   /* its id, one field, and the value */
#define PENDING_WORDS 4 /* its id, the consumer, and two numbers */

static bool has_group(const struct app *app) {
    for (size_t i = 0; i < app->count; i++) {
        if (app->calls[i]->verb == CREATE && call_has_reply(app->calls[i])) {
            return true;
        }
    }
    return false;
}

static void begin(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 10);
    if (!has_group(step->app)) {
        step_call(step, CREATE);
        step_say(step, "XGROUP CREATE @events mailers 0 MKSTREAM");
    } else if (drawn < 6) {
        for (uint64_t left = drawn == 0 ? 3 : 1; left > 0; left--) {
            step_say(step, "XADD @events * n %" PRIu64, step_call(step, ADD)->id);
        }
    } else if (drawn < 9) {
        step_say(step, "XREADGROUP GROUP mailers %" PRIu64 " COUNT 3 STREAMS @events >",
                 step_call(step, DELIVER)->id);
    } else {
        step_call(step, LOOK);
        step_say(step, "XLEN @events");
    }
}

static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    for (size_t i = 1; last->verb == DELIVER && i < reply->count; i += ENTRY_WORDS) {
        const uint64_t drawn = prng_below(step->prng, 4);
        if (drawn == 0) {
            continue;
        }
        char *id = step_call(step, drawn == 1 ? DELETE : ACKNOWLEDGE)->name;
        snprintf(id, APP_NAME_BYTES, "%.*s", (int)reply->items[i].len, reply->items[i].data);
        if (drawn == 1) {
            step_say(step, "XACK @events mailers %s\nXDEL @events %s", id, id);
        } else {
            step_say(step, "XACK @events mailers %s", id);
        }
    }
}

struct ledgers {
    struct ledger entries, undelivered, pending;
};

/* Adds the entries among the words from `first` on. */
static void add_entries(struct ledger *ledger, enum entry_kind kind, const struct app_call *call,
                        const struct resp_words *reply, size_t first) {
    for (size_t i = first; i + ENTRY_WORDS <= reply->count; i += ENTRY_WORDS) {
        ledger_add(ledger, kind, call, reply->items[i], reply_number(reply->items[i + 2]));
    }
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledgers *ledgers = arg;
    const struct resp_slice id = resp_slice_text(call->name);
    if (call->verb == ADD) {
        ledger_add(&ledgers->entries, ENTRY_PUT, call, reply->items[0], (int64_t)call->id);
        ledger_add(&ledgers->undelivered, ENTRY_PUT, call, reply->items[0], (int64_t)call->id);
    } else if (call->verb == DELIVER) {
        add_entries(&ledgers->undelivered, ENTRY_TAKEN, call, reply, 1);
        for (size_t i = 1; i < reply->count; i += ENTRY_WORDS) {
            ledger_add(&ledgers->pending, ENTRY_PUT, call, reply->items[i], (int64_t)call->id);
        }
    } else if (call->verb == ACKNOWLEDGE || call->verb == DELETE) {
        if (reply_number(reply->items[0]) > 0) {
            ledger_add(&ledgers->pending, ENTRY_REMOVED, call, id, 0);
        }
        if (call->verb == DELETE && reply_number(reply->items[1]) > 0) {
            ledger_add(&ledgers->entries, ENTRY_REMOVED, call, id, 0);
        }
    }
}

/* False: there is no reply, or the group has been destroyed with its copies. */
static bool read_words(const struct op *op, struct resp_words *words) {
    if (op != NULL) {
        reply_words(op->result, words);
    }
    return op != NULL && op->result->bytes[0] != '-';
}

static bool group_must_exist(const struct audit *audit) {
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == CREATE && call_has_reply(call) && reply_is(call->op->result, "OK") &&
            audit_may_be_lost(audit, call->op, "events") == EXCUSE_NONE) {
            return true;
        }
    }
    return false;
}

/* Whether an entry is due also depends on notes that are older than the entry. */
static enum excuse may_lose_notes(const struct audit *audit) {
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == CREATE && call_has_reply(call) &&
            audit_may_be_lost(audit, call->op, "events") == EXCUSE_COPIES_DESTROYED) {
            return EXCUSE_COPIES_DESTROYED;
        }
    }
    return EXCUSE_NONE;
}

/* What the group has yet to deliver shows when a last consumer reads all. */
static void check(struct audit *audit) {
    struct ledgers ledgers = {
        .entries = {.key = "events", .what = "entry", .fact = FACT_STREAM},
        .undelivered = {.key = "events", .what = "undelivered entry", .fact = FACT_STREAM},
        .pending = {.key = "events", .what = "pending entry", .fact = FACT_STREAM}};
    struct resp_words words = {0};
    ledgers.undelivered.removal = may_lose_notes(audit);
    app_outcomes(audit->app, note, &ledgers);
    const bool has_entries = read_words(audit_ask(audit, "events", "XRANGE @events - +"), &words);
    add_entries(&ledgers.entries, ENTRY_FOUND, NULL, &words, 0);
    bool has_rest =
        read_words(audit_ask(audit, "events", "XPENDING @events mailers - + 1000"), &words);
    for (size_t i = 0; has_rest && i < words.count; i += PENDING_WORDS) {
        ledger_add(&ledgers.pending, ENTRY_FOUND, NULL, words.items[i],
                   reply_number(words.items[i + 1]));
    }
    has_rest = has_rest && read_words(audit_ask(audit, "events",
                                                "XREADGROUP GROUP mailers last STREAMS @events >"),
                                      &words);
    if (has_rest) {
        add_entries(&ledgers.undelivered, ENTRY_FOUND, NULL, &words, 1);
    } else if (has_entries && group_must_exist(audit)) {
        audit_violated(audit, NULL, "lost: the consumer group of @events is gone");
    }
    ledger_check(&ledgers.entries, audit, has_entries);
    ledger_check(&ledgers.undelivered, audit, has_rest);
    ledger_check(&ledgers.pending, audit, has_rest);
    resp_words_free(&words);
}

const struct app_type app_stream = {{"events"}, 80, begin, go_on, check};
