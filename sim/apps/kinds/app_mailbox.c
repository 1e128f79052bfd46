/* A key that plain SETs fill, while other clients take its value with GETDEL or GETSET. No value is
 * taken twice, unless its SET raced another write during a fault. One that no other write can have
 * replaced is taken. A value has the id of the call that wrote it. */
#include <inttypes.h>

#include "base/bounds.h"
#include "sim/apps/audit.h"
#include "sim/world/reply.h"

/* So long after the recovery from a fault, its logs may still pass back to a replica. */
#define HANDBACK_US 3000000

enum verb { SET, TAKE, SWAP };

/* In half of the instances no two values are written at once, so that a lost one shows. */
static void begin(struct step *step) {
    const struct app *app = step->app;
    const bool is_serial = app->count > 0 && app->calls[0]->id % 2 == 0;
    const uint64_t drawn = prng_below(step->prng, is_serial ? 7 : 10);
    const bool sets = drawn < 5 && !(is_serial && app->open_plain > 0);
    struct app_call *call = step_call(step, sets ? SET : drawn < 9 ? TAKE : SWAP);
    call->is_plain_write = call->verb == SET;
    if (call->verb == SET) {
        step_say(step, "SET @box %s%" PRIu64, step_value_prefix(step), call->id);
    } else if (call->verb == TAKE) {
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
    if (call->verb == SET || !call_has_reply(call)) {
        return 0;
    }
    struct resp_words words = {0};
    reply_words(call->op->result, &words);
    const int64_t value = (int64_t)app_value_id(words.items[0]);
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

static bool is_before(const struct app_call *earlier, const struct app_call *later) {
    return call_has_reply(earlier) && later->op != NULL &&
           earlier->op->answered_us < later->op->asked_us;
}

/* True if the value of `set` must have been taken when `take` ends: all other calls that come
 * between them are GETDELs with a known reply. */
static bool must_be_taken(const struct audit *audit, const struct app_call *set,
                          const struct app_call *take) {
    if (take->verb != TAKE || !is_before(set, take)) {
        return false;
    }
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call != set && !is_before(call, set) && !is_before(take, call) &&
            (call->verb != TAKE || !call_has_reply(call) ||
             audit_may_be_concurrent(audit, call) != EXCUSE_NONE)) {
            return false;
        }
    }
    return true;
}

static void check_set(struct audit *audit, const struct app_call *set, enum excuse excuse) {
    bool is_due = false, is_taken = false;
    for (size_t i = 0; i < audit->app->count; i++) {
        is_due = is_due || must_be_taken(audit, set, audit->app->calls[i]);
        is_taken |= value_taken(audit->app->calls[i]) == (int64_t)set->id;
    }
    if (is_due && facts_must_hold(audit->facts, FACT_TAKEN, excuse) && !is_taken) {
        audit_violated(audit, set, "lost: nobody has taken or replaced %" PRIu64, set->id);
    }
}

static bool has_met_a_fault(const struct audit *audit, const struct op *op) {
    return fault_times_meet(audit->times, FAULTS_AND_RECOVERY,
                            op->asked_us - least(op->asked_us, HANDBACK_US), op->answered_us);
}

/* An earlier write races the SET too, if a fault may have kept it from the SET's coordinator. */
static bool has_raced(const struct audit *audit, const struct app_call *set) {
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *other = audit->app->calls[i];
        if (other != set && other->verb != TAKE && other->op != NULL && !is_before(set, other) &&
            (!is_before(other, set) || has_met_a_fault(audit, other->op))) {
            return true;
        }
    }
    return false;
}

/* Only the history and the world's faults count here, nothing that a node reports. */
static enum excuse may_be_written_twice(const struct audit *audit, int64_t value) {
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *set = audit->app->calls[i];
        if ((int64_t)set->id == value && set->verb == SET && set->op != NULL &&
            !set->op->is_strict && has_met_a_fault(audit, set->op) && has_raced(audit, set)) {
            return EXCUSE_SET_RACED;
        }
    }
    return EXCUSE_NONE;
}

static void check(struct audit *audit) {
    const enum excuse of_all = audit_may_be_replaced(audit, 0);
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == SET) {
            check_set(audit, call, of_all);
        }
        const int64_t value = value_taken(call);
        if (value == 0) {
            continue;
        }
        const enum excuse unordered = excuse_or(of_all, audit_may_be_concurrent(audit, call));
        if (facts_must_hold(audit->facts, FACT_TAKEN,
                            excuse_or(unordered, may_be_written_twice(audit, value)))) {
            check_take(audit, i);
        }
    }
}

const struct app_type app_mailbox = {{"box"}, 32, begin, go_on, check};
