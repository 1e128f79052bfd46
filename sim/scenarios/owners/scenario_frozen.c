/* Scenarios: the owner's machine is frozen together with its clocks, and grants a lock when it goes
 * on. The lock must last its TTL. */
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/stage.h"
#include "sim/world/reply.h"

#define LOCK "SET {k}lock a NX PX 3000"
#define TTL_US 3000000
#define FROZEN_MS 5000
#define SCHEDULES 12

enum database_kind { SHARDED, WHOLE, STRICT, DATABASE_KINDS };

static struct stage begin(struct cluster *model, enum database_kind kind) {
    struct world_conf conf =
        kind == STRICT ? stage_conf_strict(model) : stage_conf(model, kind == WHOLE);
    conf.node.sloppy_quorum = false; /* else a node that has lost its links may serve alone */
    return stage_begin(&conf);
}

/* A asks for the lock before it has read anything. What was sent to it meanwhile comes late, or,
 * unless `has_backlog`, never. */
static struct op *lock_on_waking(struct stage *s, uint64_t frozen_ms, bool is_replaced,
                                 bool has_backlog) {
    stage_ask(s, s->a, "GET {k}x\n", "0"); /* so that it need not ask whether it has a majority */
    stage_freeze(s);
    if (!has_backlog) {
        stage_silence(s, s->a);
    }
    if (is_replaced) {
        stage_ask(s, s->b, "INCR {k}id", "1");
    }
    cluster_elapse_ms(s->cluster, frozen_ms);
    stage_thaw(s);
    struct op *lock = stage_send(s, s->a, LOCK);
    cluster_heal_all(s->cluster);
    for (unsigned i = 0; i < 200 && cluster_await(s->cluster, lock)->err == RD_ENOQUORUM; i++) {
        cluster_elapse_ms(s->cluster, 10); /* its links have ended */
        lock = stage_send(s, s->a, LOCK);
    }
    return cluster_await(s->cluster, lock);
}

static void expect_lasting(struct stage *s, const struct op *lock, uint64_t skew_us) {
    struct world *world = cluster_world(s->cluster);
    cluster_expect_true(s->cluster, lock->err == RD_OK && reply_is(lock->result, "OK"),
                        "the lock is granted");
    while (world_now_us(world) + 200000 + skew_us < lock->asked_us + TTL_US) {
        stage_ask(s, s->b, "SET {k}lock b NX", "(nil)");
        cluster_elapse_ms(s->cluster, 100);
    }
    cluster_elapse_ms(s->cluster, 1500 + skew_us / 1000);
    stage_ask(s, s->b, "SET {k}lock b NX", "OK");
}

static void tell_replaced(struct cluster *model) {
    for (enum database_kind kind = 0; kind < DATABASE_KINDS; kind++) {
        struct stage s = begin(model, kind);
        expect_lasting(&s, lock_on_waking(&s, FROZEN_MS, true, false), 0);
        stage_end(&s, "0 0", NULL);
    }
}

/* It has computed the deadline when the followers' answers tell it the time. */
static void tell_unnoticed(struct cluster *model) {
    struct stage s = begin(model, WHOLE);
    cluster_elapse_ms(s.cluster, 2000); /* followers take over a log that still has entries */
    cluster_expect_outcome(s.cluster, lock_on_waking(&s, 2500, false, false), RD_EUNKNOWN);
    stage_ask(&s, s.a, "DEL {k}lock", "1");
    expect_lasting(&s, cluster_await(s.cluster, stage_send(&s, s.a, LOCK)), 0);
    stage_end(&s, "0 0", NULL);
}

/* A frame from the backlog may leave the time up to a second behind, like any clock that is. */
static void tell_any_freeze(struct cluster *model) {
    struct prng prng;
    unsigned granted = 0;
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < SCHEDULES; i++) {
        struct stage s = begin(model, i % DATABASE_KINDS);
        cluster_elapse_ms(s.cluster, prng_below(&prng, 6000));
        const uint64_t frozen_ms = 1200 + prng_below(&prng, 12000);
        const bool is_replaced = prng_chance(&prng, 1, 2);
        const struct op *lock =
            lock_on_waking(&s, frozen_ms, is_replaced, prng_chance(&prng, 1, 2));
        if (lock->err == RD_OK) {
            expect_lasting(&s, lock, 1000000);
            granted++;
        }
        cluster_expect_true(s.cluster, i + 1 < SCHEDULES || granted > 0, "some are granted");
        stage_end(&s, "0 0", NULL);
    }
}

static const struct scenario scenarios[] = {
    {"frozen_owner_is_replaced", "it hears the time before it owns again", 0, tell_replaced},
    {"frozen_owner_goes_unnoticed", "a lock that would end early is not granted", 0,
     tell_unnoticed},
    {"lock_after_any_freeze", "in random schedules each lock that is granted lasts", 0,
     tell_any_freeze},
};

const struct scenario *scenario_list_frozen(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
