/* A shopping cart as a JSON document, used as the manual advises: each addition first creates the
 * cart with NX, and JSON.CLEAR empties it. It has items by name, and an array of notes. */
#include <inttypes.h>
#include <stdio.h>

#include "sim/apps/ledger.h"
#include "sim/world/reply.h"

enum verb { PUT, REMOVE, GET, DRAIN, OTHER };

#define SHARED_NAMES 4
#define NEVER_MS UINT64_C(9000000000000000)
/* Behind the flags, the items and notes do not arrive in one piece with the root. */
#define FLAGS                                                                                      \
    "\"a\":true,\"b\":true,\"c\":true,\"d\":true,\"e\":true,\"f\":true,\"g\":true,\"h\":true"
#define CREATE "JSON.SET @cart $ '{" FLAGS ",\"items\":{},\"notes\":[]}' NX\n"

static struct app_call *call_by_name(struct step *step, enum verb verb) {
    const struct app *app = step->app;
    struct app_call *call = step_call(step, verb);
    const char *used = app->count > 0 ? app->calls[prng_below(step->prng, app->count)]->name : "";
    if (prng_chance(step->prng, 1, 4) || (verb != PUT && used[0] != 'i')) {
        snprintf(call->name, sizeof call->name, "shared%" PRIu64,
                 prng_below(step->prng, SHARED_NAMES));
    } else if (verb == PUT) {
        snprintf(call->name, sizeof call->name, "item%" PRIu64, call->id);
    } else {
        snprintf(call->name, sizeof call->name, "%s", used);
    }
    call->number = (int64_t)call->id;
    return call;
}

static void begin(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 100);
    if (drawn < 45) {
        const struct app_call *call = call_by_name(step, PUT);
        step_say(step, CREATE "JSON.SET @cart $.items.%s %" PRId64, call->name, call->number);
    } else if (drawn < 60) {
        struct app_call *call = step_call(step, PUT);
        call->number = (int64_t)call->id;
        snprintf(call->name, sizeof call->name, "note%" PRIu64, call->id);
        step_say(step, CREATE "JSON.ARRAPPEND @cart $.notes '{\"%s\":%" PRId64 "}'", call->name,
                 call->number);
    } else if (drawn < 73) {
        step_say(step, "JSON.DEL @cart $.items.%s", call_by_name(step, REMOVE)->name);
    } else if (drawn < 90) {
        step_say(step, "JSON.GET @cart $.items.%s", call_by_name(step, GET)->name);
    } else if (drawn < 95) {
        step_call(step, OTHER);
        step_say(step, "JSON.GET @cart");
    } else if (drawn < 98) {
        step_say(step, "PEXPIREAT @cart %" PRIu64, NEVER_MS + step_call(step, OTHER)->id);
    } else {
        step_call(step, DRAIN);
        step_say(step, "JSON.GET @cart\nJSON.CLEAR @cart $.*");
    }
}

/* The number that begins at `at` in a text; 0 if none does. */
static int64_t number_at(struct resp_slice text, size_t at) {
    size_t end = at;
    while (end < text.len && text.data[end] >= '0' && text.data[end] <= '9') {
        end++;
    }
    return end > at ? reply_number((struct resp_slice){text.data + at, end - at}) : 0;
}

struct notes {
    struct audit *audit;
    struct ledger ledger;
};

/* Adds an entry for each member of the cart's text, at any depth, that is a number. */
static void add_members(struct notes *notes, enum entry_kind kind, const struct app_call *call,
                        struct resp_slice text) {
    size_t name = 0;
    for (size_t at = 0; at + 1 < text.len; at++) {
        if (text.data[at] == '"' && text.data[at + 1] != ':') {
            name = at + 1;
        } else if (text.data[at] == '"' && number_at(text, at + 2) > 0) {
            const struct resp_slice member = {text.data + name, at - name};
            ledger_add(&notes->ledger, kind, call, member, number_at(text, at + 2));
        }
    }
}

/* The write of a transaction is its last command. */
static bool was_refused(const struct resp_words *reply) {
    return reply->count > 0 && resp_slice_begins(reply->items[reply->count - 1], "-LOADING ");
}

static void note_addition(struct notes *notes, const struct app_call *call,
                          const struct resp_words *reply) {
    struct audit *audit = notes->audit;
    const uint64_t until_us = call->op->answered ? call->op->answered_us : UINT64_MAX;
    if (reply->count >= 2 && reply->items[1].data != NULL) {
        ledger_add(&notes->ledger, ENTRY_PUT, call, resp_slice_text(call->name), call->number);
    } else if (audit_has_lost_a_row(audit, until_us)) {
        (void)facts_must_hold(audit->facts, FACT_JSON, EXCUSE_COPIES_DESTROYED);
    } else if (call_has_reply(call)) {
        audit_violated(audit, call, "ignored: an addition to @cart has no effect, and no error");
    }
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct notes *notes = arg;
    const struct resp_slice name = resp_slice_text(call->name);
    struct ledger *ledger = &notes->ledger;
    if (was_refused(reply)) {
        return;
    }
    if (call->verb == PUT) {
        note_addition(notes, call, reply);
    } else if (call->verb == REMOVE && reply_number(reply->items[0]) > 0) {
        ledger_add(ledger, ENTRY_REMOVED, call, name, 0);
    } else if (call->verb == GET) {
        ledger_add(ledger, ENTRY_READ, call, name, number_at(reply->items[0], strlen("[")));
    } else if (call->verb == DRAIN) {
        add_members(notes, ENTRY_REMOVED, call, reply->items[0]);
        ledger_add(ledger, ENTRY_DELETED, call, name, 0);
    }
}

static void check(struct audit *audit) {
    struct notes notes = {audit, {.key = "cart", .what = "member", .fact = FACT_JSON}};
    struct resp_words words = {0};
    /* A member goes with the object that holds it, which may have been destroyed earlier. */
    notes.ledger.loss = audit_has_lost_a_row(audit, UINT64_MAX) && audit->plan->world.node.w == 1
                            ? EXCUSE_COPIES_DESTROYED
                            : EXCUSE_NONE;
    app_outcomes(audit->app, note, &notes);
    const struct op *whole = audit_ask(audit, notes.ledger.key, "JSON.GET @cart");
    if (whole != NULL) {
        reply_words(whole->result, &words);
        add_members(&notes, ENTRY_FOUND, NULL, words.items[0]);
        resp_words_free(&words);
    }
    ledger_check(&notes.ledger, audit, whole != NULL);
}

const struct app_type app_document = {{"cart"}, 50, begin, NULL, check};
