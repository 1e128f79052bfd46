/* A lock as Redis's manual has it: SET NX with a token and an expiry, and a script that deletes the
 * key only for its holder. No two clients hold it at the same time. */
#include <inttypes.h>

#include "replication/node/node_testing.h"
#include "sim/apps/audit.h"
#include "sim/world/reply.h"

enum verb { ACQUIRE, RELEASE };

#define LEASE_MS 1500
#define RELEASE_SCRIPT                                                                             \
    "\"if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end "       \
    "return 0\""

/* The clients' clocks are as wrong as those of the cluster. */
static int64_t wall_ms(const struct world *world) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        if (world_node(world, i) != NULL) {
            return (int64_t)node_clock_ms(world_node(world, i), world_instant(world, i));
        }
    }
    return 0;
}

/* The number of an ACQUIRE is when its lease ends, in wall ms; that of a RELEASE is the token. */
static void begin(struct step *step) {
    struct app_call *call = step_call(step, ACQUIRE);
    call->number = wall_ms(step->world) + LEASE_MS;
    step_say(step, "SET @lock %" PRIu64 " NX PXAT %" PRId64, call->id, call->number);
}

/* One holder in four keeps the lock until it expires. */
static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    if (last->verb == ACQUIRE && reply->items[0].data != NULL && prng_chance(step->prng, 3, 4)) {
        step_call(step, RELEASE)->number = (int64_t)last->id;
        step_say(step, "EVAL " RELEASE_SCRIPT " 1 @lock %" PRIu64, last->id);
    }
}

static bool has_acquired(const struct app_call *call) {
    return call->verb == ACQUIRE && call_has_reply(call) && reply_is(call->op->result, "OK");
}

/* By how much a lease may end early. With correct clocks a strict database has no such margin,
 * whatever times its nodes go by. */
static int64_t early_ms(const struct audit *audit) {
    const struct plan *plan = audit->plan;
    const bool are_clocks_right = plan->skew_us == 0 && plan->fault_weights[FAULT_CLOCK_DRIFT] == 0;
    return audit->app->is_strict && are_clocks_right ? 0 : audit_clocks(audit).most_ms;
}

/* Until when, in true time, the client may believe that it holds the lock. */
static uint64_t holds_until_us(const struct audit *audit, const struct app_call *acquire) {
    const struct app *app = audit->app;
    const int64_t ends_us =
        (acquire->number - early_ms(audit) - 1) * 1000 - (int64_t)CLOCK_EPOCH_US;
    uint64_t until_us = ends_us > 0 ? (uint64_t)ends_us : 0;
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (call->verb == RELEASE && call->number == (int64_t)acquire->id && call->op != NULL &&
            call->op->asked_us < until_us) {
            until_us = call->op->asked_us;
        }
    }
    return until_us;
}

/* Why another client may have got the lock while this one held it. */
static enum excuse may_be_shared(const struct audit *audit, const struct app_call *acquire) {
    if (audit_clocks_differ(audit)) {
        return EXCUSE_WRONG_CLOCKS;
    }
    return excuse_or(audit_may_be_concurrent(audit, acquire),
                     audit_may_be_replaced(audit, acquire->op->asked_us));
}

static void check_holder(struct audit *audit, const struct app_call *holder) {
    const struct app *app = audit->app;
    const uint64_t until_us = holds_until_us(audit, holder);
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *other = app->calls[i];
        if (other != holder && has_acquired(other) &&
            other->op->answered_us >= holder->op->answered_us &&
            other->op->answered_us < until_us &&
            other->op->answered_us < holds_until_us(audit, other)) {
            audit_violated(audit, other, "two holders: request %" PRIu64 " had @lock, too",
                           holder->op->tag);
        }
    }
}

static void check(struct audit *audit) {
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (has_acquired(call) &&
            facts_must_hold(audit->facts, FACT_LOCK, may_be_shared(audit, call))) {
            check_holder(audit, call);
        }
    }
}

const struct app_type app_lock = {{"lock"}, 30, begin, go_on, check};
