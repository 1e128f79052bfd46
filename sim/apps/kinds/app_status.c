/* A status line that plain SETs replace while other clients add to it, by APPEND or by a script
 * that reads and sets. Once a SET is acknowledged, no reader is shown what was made of an older
 * value.
 *
 * A value has the id of its SET, and a plus sign for each addition. */
#include <inttypes.h>

#include "sim/apps/audit.h"
#include "sim/world/reply.h"

enum verb { SET, ADD, GET };

#define ADD_SCRIPT                                                                                 \
    "\"local line = (redis.call('GET', KEYS[1]) or '') .. '+' "                                    \
    "redis.call('SET', KEYS[1], line) return redis.call('INCR', KEYS[2])\""

static void begin(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 10);
    if (drawn < 2) {
        struct app_call *call = step_call(step, SET);
        call->is_plain_write = true;
        step_say(step, "SET @line %s%" PRIu64, step_value_prefix(step), call->id);
    } else if (drawn < 7) {
        step_call(step, ADD);
        step_say(step, drawn < 5 ? "EVAL " ADD_SCRIPT " 2 @line @edits" : "APPEND @line +");
    } else {
        step_call(step, GET);
        step_say(step, "GET @line");
    }
}

/* The id in the value of a GET; 0: none. */
static uint64_t origin_of(const struct op *get) {
    struct resp_words words = {0};
    reply_words(get->result, &words);
    struct resp_slice value = words.items[0];
    while (value.len > 0 && value.data[value.len - 1] == '+') {
        value.len--;
    }
    const uint64_t id = app_value_id(value);
    resp_words_free(&words);
    return id;
}

/* True if `get` shows what there was before `set`, and so has replaced. */
static bool shows_older(const struct app *app, const struct op *get, const struct op *set) {
    const uint64_t origin = origin_of(get);
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (call->id == origin) {
            return call_has_reply(call) && call->op->answered_us < set->asked_us;
        }
    }
    return true;
}

static enum excuse may_be_hidden(const struct audit *audit, const struct app_call *set) {
    if (audit_clocks_differ(audit)) {
        return EXCUSE_WRONG_CLOCKS;
    }
    return excuse_or(audit_may_be_lost(audit, set->op, "line"), audit_may_be_replaced(audit, 0));
}

static void check_set(struct audit *audit, const struct app_call *set, const struct op *last) {
    const struct app *app = audit->app;
    for (size_t i = 0; i <= app->count; i++) {
        const bool is_get = i < app->count && app->calls[i]->verb == GET;
        const struct op *get = i == app->count ? last : is_get ? app->calls[i]->op : NULL;
        if (get != NULL && get->result != NULL && get->asked_us > set->op->answered_us &&
            audit_may_miss(audit, set->op, get, "line") == EXCUSE_NONE &&
            shows_older(app, get, set->op)) {
            audit_violated(audit, set,
                           "hidden: request %" PRIu64 " at %" PRIu64
                           " us shows what was made of an older value",
                           get->tag, get->asked_us);
        }
    }
}

static void check(struct audit *audit) {
    const struct op *last = audit_ask(audit, "line", "GET @line");
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == SET && call_has_reply(call) &&
            facts_must_hold(audit->facts, FACT_NOT_HIDDEN, may_be_hidden(audit, call))) {
            check_set(audit, call, last);
        }
    }
}

const struct app_type app_status = {{"line", "edits"}, 16, begin, NULL, check};
