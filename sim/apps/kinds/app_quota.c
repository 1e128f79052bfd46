/* A quota: a number that plain SETs replace, while other clients increment it and change its
 * expiry. It has the expiry of its SET, or one from a call that has seen that SET.
 *
 * Each SET writes its own multiple of UNIT, and no two calls set the same time. All other calls end
 * by showing the value and its expiry. */
#include <inttypes.h>

#include "sim/apps/audit.h"
#include "sim/world/reply.h"

enum verb {
    SET,
    INCREMENT,
    EXPIRE
}; /* `number` is the expiry that it sets, as PEXPIRETIME has it */

#define CALLS 8 /* few, so that instances often end with concurrent writes */
#define UNIT 1000
#define LEAST_LIFE_MS 300
#define LIFE_SPREAD_MS 1200
#define DISTANT_MS INT64_C(9000000000000000)
#define SHOW "GET @quota\nPEXPIRETIME @quota"

static int64_t draw_expiry(struct step *step, uint64_t soon_percent) {
    const int64_t index = (int64_t)step->app->count % CALLS;
    const uint64_t now_ms = (CLOCK_EPOCH_US + world_now_us(step->world)) / 1000;
    const uint64_t soon_ms = now_ms + LEAST_LIFE_MS + prng_below(step->prng, LIFE_SPREAD_MS);
    if (prng_below(step->prng, 100) < soon_percent)
        return ((int64_t)soon_ms / CALLS * CALLS) + index;
    return prng_chance(step->prng, 1, 2) ? DISTANT_MS + index : -1;
}

static void begin(struct step *step) {
    struct app_call *call = step_call(step, (int)prng_below(step->prng, EXPIRE + 1));
    call->number = draw_expiry(step, call->verb == SET ? 20 : 70);
    call->is_plain_write = call->verb == SET && call->number < 0;
    if (call->verb == INCREMENT)
        step_say(step, "INCR @quota\n" SHOW);
    else if (call->verb == SET && call->number < 0)
        step_say(step, "SET @quota %" PRIu64, call->id * UNIT);
    else if (call->verb == SET)
        step_say(step, "SET @quota %" PRIu64 " PXAT %" PRId64, call->id * UNIT, call->number);
    else if (call->number < 0)
        step_say(step, "PERSIST @quota\n" SHOW);
    else
        step_say(step, "PEXPIREAT @quota %" PRId64 "\n" SHOW, call->number);
}

/* What a reply shows. */
struct shown {
    uint64_t set_id; /* 0: no SET has begun the value */
    int64_t expires_ms;
    bool is_explained;
};

static struct shown shown_by(const struct resp_words *reply) {
    return (struct shown){.set_id = (uint64_t)reply_number(reply->items[reply->count - 2]) / UNIT,
                          .expires_ms = reply_number(reply->items[reply->count - 1])};
}

static void explain(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct shown *shown = arg;
    if (call->verb != INCREMENT && call->number == shown->expires_ms)
        shown->is_explained |=
            shown->set_id == (call->verb == SET ? call->id : shown_by(reply).set_id);
}

static void check_reply(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct audit *audit = arg;
    if (call != NULL && call->verb != INCREMENT)
        return;
    struct shown shown = shown_by(reply);
    const enum excuse excuse = audit_clocks_differ(audit) ? EXCUSE_WRONG_CLOCKS : EXCUSE_NONE;
    if (shown.set_id == 0 || !facts_must_hold(audit->facts, FACT_EXPIRY, excuse))
        return;
    app_outcomes(audit->app, explain, &shown);
    if (!shown.is_explained)
        audit_violated(audit, call,
                       "inherited: the value %" PRIu64 " of @quota has the expiry %" PRId64
                       " of another one",
                       shown.set_id * UNIT, shown.expires_ms);
}

static void check(struct audit *audit) {
    const struct op *last = audit_ask(audit, "quota", SHOW);
    struct resp_words words = {0};
    app_outcomes(audit->app, check_reply, audit);
    if (last != NULL) {
        reply_words(last->result, &words);
        check_reply(audit, NULL, &words);
    }
    resp_words_free(&words);
}

const struct app_type app_quota = {{"quota"}, CALLS, begin, NULL, check};
