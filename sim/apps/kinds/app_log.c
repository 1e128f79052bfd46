/* Two logs in strings, to which clients append their numbers: to one, or in a transaction to both.
 * Each is there once. Unlike the elements of a collection they are not merged: of two strings that
 * did not know of each other the newer one is shown. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim/apps/audit.h"
#include "sim/world/reply.h"

/* A bit for each log. */
enum verb { TO_FIRST = 1, TO_SECOND, TO_BOTH };

static void begin(struct step *step) {
    const int verb = TO_FIRST + (int)prng_below(step->prng, 3);
    struct app_call *call = step_call(step, verb);
    snprintf(call->name, sizeof call->name, "<%" PRIu64 ">", call->id);
    if (verb == TO_BOTH) {
        step_say(step, "APPEND @first %s\nAPPEND @second %s", call->name, call->name);
    } else {
        step_say(step, "APPEND @%s %s", verb == TO_FIRST ? "first" : "second", call->name);
    }
}

static size_t times_in(const struct blob *log, const char *name) {
    size_t times = 0;
    const uint8_t *end = log->bytes + log->len;
    for (const uint8_t *at = log->bytes;
         (at = memmem(at, (size_t)(end - at), name, strlen(name))) != NULL; at++) {
        times++;
    }
    return times;
}

/* An APPEND that was left half-written is the newer string if its node's clock was ahead, or that
 * of one before it. That may be the same node, whose time has been set back since. */
static enum excuse may_lose_by_clock(const struct app *app, const struct op *op) {
    const struct computation *own = &op->computations[op->computation_count - 1];
    bool half_written = false, was_ahead = false;
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *other = app->calls[i];
        for (size_t k = 0;
             other->op != op && call_may_have_written(other) && k < other->op->computation_count;
             k++) {
            const struct computation *earlier = &other->op->computations[k];
            half_written |= earlier->number < own->number && !call_has_reply(other);
            was_ahead |= earlier->number < own->number &&
                         earlier->node_ms >= own->node_ms + (earlier->node == own->node);
        }
    }
    return half_written && was_ahead && !op->is_strict ? EXCUSE_WRONG_CLOCKS : EXCUSE_NONE;
}

static enum excuse may_be_missing(const struct audit *audit, const struct app_call *call,
                                  const char *key) {
    const enum excuse excuse =
        excuse_or(audit_may_be_lost(audit, call->op, key), audit_may_be_concurrent(audit, call));
    return excuse_or(excuse, excuse_or(audit_may_be_replaced(audit, call->op->asked_us),
                                       may_lose_by_clock(audit->app, call->op)));
}

static void check_log(struct audit *audit, int bit, const char *key) {
    const struct op *last = audit_ask(audit, key, "GET @%s", key);
    size_t known = 0;
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if ((call->verb & bit) == 0 || !call_may_have_written(call)) {
            continue;
        }
        const size_t times = last != NULL ? times_in(last->result, call->name) : 0;
        known += times;
        if (times > 1) {
            audit_violated(audit, call, "added twice: @%s has it %zu times", key, times);
        }
        if (call_has_reply(call) &&
            facts_must_hold(audit->facts, FACT_STRING,
                            last != NULL ? may_be_missing(audit, call, key)
                                         : EXCUSE_COPIES_DESTROYED) &&
            times == 0) {
            audit_violated(audit, call, "lost: it is not in @%s", key);
        }
    }
    if (last != NULL && times_in(last->result, "<") != known) {
        audit_violated(audit, NULL, "invented: @%s holds what nobody has appended", key);
    }
}

static void check(struct audit *audit) {
    check_log(audit, TO_FIRST, "first");
    check_log(audit, TO_SECOND, "second");
}

const struct app_type app_log = {{"first", "second"}, 20, begin, NULL, check};
