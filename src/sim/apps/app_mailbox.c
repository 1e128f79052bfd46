/* A key that plain SETs fill, while other clients take its value with GETDEL or GETSET. No value is
 * taken twice. A value is the id of the call that wrote it. */
#include <inttypes.h>

#include "sim/apps/audit.h"
#include "sim/world/reply.h"

enum verb { SET, TAKE };

static void begin(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 10);
    struct app_call *call = step_call(step, drawn < 5 ? SET : TAKE);
    call->is_plain_write = call->verb == SET;
    if (call->verb == SET) {
        step_say(step, "SET @box %" PRIu64, call->id);
    } else if (drawn < 9) {
        step_say(step, "GETDEL @box");
    } else {
        step_say(step, "GETSET @box %" PRIu64, call->id);
    }
}

/* Clients go on at once, so that they come between the rounds of each other's SETs. */
static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    (void)last;
    (void)reply;
    if (prng_chance(step->prng, 2, 3)) {
        begin(step);
    }
}

/* 0: the call has taken none, or its client does not know. */
static int64_t value_taken(const struct app_call *call) {
    if (call->verb != TAKE || !call_has_reply(call)) {
        return 0;
    }
    struct resp_words words = {0};
    reply_words(call->op->result, &words);
    const int64_t value = reply_number(words.items[0]);
    resp_words_free(&words);
    return value;
}

static void check_take(struct audit *audit, size_t index) {
    const struct app_call *take = audit->app->calls[index];
    const int64_t value = value_taken(take);
    for (size_t i = 0; i < index; i++) {
        const struct app_call *earlier = audit->app->calls[i];
        if (value_taken(earlier) == value &&
            audit_may_be_concurrent(audit, earlier) == EXCUSE_NONE) {
            audit_violated(audit, take,
                           "handed out twice: request %" PRIu64 " took %" PRId64 " too",
                           earlier->op->tag, value);
        }
    }
}

static void check(struct audit *audit) {
    const enum excuse of_all = audit_may_be_replaced(audit, 0);
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (value_taken(call) != 0 &&
            facts_must_hold(audit->facts, FACT_TAKEN,
                            excuse_or(of_all, audit_may_be_concurrent(audit, call)))) {
            check_take(audit, i);
        }
    }
}

const struct app_type app_mailbox = {{"box"}, 32, begin, go_on, check};
