/* A Bloom filter of the requests that have been seen. Clients create it with different capacities,
 * which it soon outgrows. Its error rate is so small that it must behave like a set. */
#include <inttypes.h>
#include <stdio.h>

#include "sim/apps/ledger.h"
#include "sim/world/reply.h"

enum verb { ADD, ASK, OTHER };

static void begin(struct step *step) {
    const struct app *app = step->app;
    const uint64_t drawn = prng_below(step->prng, 100);
    const char *used = app->count > 0 ? app->calls[prng_below(step->prng, app->count)]->name : "";
    struct app_call *call = step_call(step, drawn < 65 ? ADD : drawn < 95 ? ASK : OTHER);
    if (used[0] == 0 || drawn < 55 || drawn % 8 == 0) {
        snprintf(call->name, sizeof call->name, "request%" PRIu64, call->id);
    } else {
        snprintf(call->name, sizeof call->name, "%s", used);
    }
    if (call->verb == ADD) {
        step_say(step, "BF.INSERT @seen CAPACITY %" PRIu64 " ERROR 1e-12 ITEMS %s", 4 + drawn % 3,
                 call->name);
    } else if (call->verb == ASK) {
        step_say(step, "BF.EXISTS @seen %s", call->name);
    } else {
        step_say(step, "BF.INFO @seen");
    }
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    const struct resp_slice name = resp_slice_text(call->name);
    if (call->verb == ADD) {
        ledger_add(arg, ENTRY_PUT, call, name, 1);
    } else if (call->verb == ASK) {
        ledger_add(arg, ENTRY_READ, call, name, reply_number(reply->items[0]));
    }
}

static bool is_first_of_its_name(const struct app *app, size_t index) {
    for (size_t i = 0; i < index; i++) {
        if (strcmp(app->calls[i]->name, app->calls[index]->name) == 0) {
            return false;
        }
    }
    return true;
}

/* Asks for each name that a call has used, added or not. False: that fails. */
static bool add_found(struct audit *audit, struct ledger *ledger) {
    const struct app *app = audit->app;
    for (size_t i = 0; i < app->count; i++) {
        const char *name = app->calls[i]->name;
        if (!is_first_of_its_name(app, i)) {
            continue;
        }
        const struct op *op = audit_ask(audit, ledger->key, "BF.EXISTS @seen %s", name);
        if (op == NULL) {
            return false;
        }
        if (reply_integer(op->result) == 1) {
            ledger_add(ledger, ENTRY_FOUND, NULL, resp_slice_text(name), 1);
        }
    }
    return true;
}

static void check(struct audit *audit) {
    struct ledger ledger = {.key = "seen", .what = "item", .fact = FACT_BLOOM};
    app_outcomes(audit->app, note, &ledger);
    const bool is_readable = add_found(audit, &ledger);
    ledger_check(&ledger, audit, is_readable);
}

const struct app_type app_filter = {{"seen"}, 80, begin, NULL, check};
