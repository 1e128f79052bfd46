/* Numbers that only grow, in each type, written and read in pipelines.
 *
 * 1. No increment returns a number that another has returned.
 * 2. A command sees each increment that was acknowledged before it was sent, and no more increments
 *    than were sent and not refused.
 * 3. The commands of a pipeline keep their order.
 * 4. With DYNQUORUM MONOTONIC, a connection never reads less than it has read before. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/stress/worker.h"

#define WORKERS 7
#define FIRST_MONOTONIC 4 /* of these */
#define LONGEST_PIPELINE 6

static const struct variant {
    const char *increment, *read;
    const char *other_read; /* may be NULL */
    bool is_in_order;       /* else that is exempt from rule 3, and is used only under rule 4 */
} variants[] = {
    {"INCR count:string", "GET count:string", "MGET count:string", true},
    {"APPEND count:text x", "STRLEN count:text", NULL, false},
    {"BITFIELD count:bits INCRBY u32 5 1", "BITFIELD_RO count:bits GET u32 5", NULL, false},
    {"HINCRBY count:hash n 1", "HGET count:hash n", "HGETALL count:hash", false},
    {"ZINCRBY count:zset 1 n", "ZSCORE count:zset n", NULL, false},
    {"RPUSH count:list an-element-that-makes-the-list-large", "LLEN count:list", NULL, false},
    {"JSON.NUMINCRBY count:json $.n 1", "JSON.GET count:json $.n", NULL, false},
    {"EVAL \"redis.call('XADD', KEYS[1], '*', 'f', 'v') return redis.call('XLEN', KEYS[1])\" "
     "1 count:stream",
     "XLEN count:stream", NULL, false},
    {"EVAL \"local n = (redis.call('GET', KEYS[1]) or 0) + 1 redis.call('SET', KEYS[1], n) "
     "return n\" 1 count:script",
     "EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 count:script", NULL, false},
};
#define VARIANTS (sizeof variants / sizeof variants[0])

struct counter {
    atomic_long sent;    /* increments, without the refused ones */
    atomic_long highest; /* that an increment has returned */
    atomic_bool returned[MOST_IDS];
};

/* What a worker with monotonic reads has seen on its connection. */
struct session {
    long connects;
    long seen[VARIANTS];
};

struct counters {
    struct counter counters[VARIANTS];
    struct session sessions[WORKERS];
};

struct pipeline {
    long least;        /* what the counter has reached for certain, before the next command */
    char replies[256]; /* so far, for a finding */
};

static void note_increment(struct worker *worker, struct counter *counter, long number,
                           const char *command) {
    worker_demand(worker, !atomic_exchange(&counter->returned[number % MOST_IDS], true),
                  "%s returned %ld twice", command, number);
    long highest = counter->highest;
    while (highest < number && !atomic_compare_exchange_weak(&counter->highest, &highest, number)) {
    }
}

/* Judges the next reply. True if there was a number. */
static bool judge(struct worker *worker, int variant, const char *command,
                  struct pipeline *pipeline) {
    struct counter *counter = &((struct counters *)worker->state)->counters[variant];
    const bool increments = command == variants[variant].increment;
    const enum outcome outcome = worker_receive(worker, &worker->connection, command);
    const size_t len = strlen(pipeline->replies);
    snprintf(pipeline->replies + len, sizeof pipeline->replies - len, " %.*s %.20s;",
             (int)strcspn(command, " "), command, worker->connection.text);
    counter->sent -= increments && outcome == OUTCOME_REFUSED;
    if (outcome != OUTCOME_DONE) {
        return false;
    }
    const long number = worker_number(worker);
    const long most = counter->sent;
    if (worker_demand(worker, number >= pipeline->least + increments && number <= most,
                      "%s: a pipeline got%s but %ld was reached, and %ld increments were sent",
                      command, pipeline->replies, pipeline->least, most) &&
        increments) {
        note_increment(worker, counter, number, command);
    }
    pipeline->least = number;
    return true;
}

/* NULL: the worker's reads need not be monotonic. */
static struct session *find_session(struct worker *worker) {
    struct session *session = &((struct counters *)worker->state)->sessions[worker->number];
    if (worker->number >= FIRST_MONOTONIC && session->connects != worker->connects &&
        worker_call(worker, "DYNQUORUM MONOTONIC yes", 0) == OUTCOME_DONE) {
        *session = (struct session){.connects = worker->connects};
    }
    return session->connects == worker->connects ? session : NULL;
}

static const char *choose(struct worker *worker, const struct variant *variant, bool is_monotonic) {
    if (prng_chance(&worker->prng, 1, 4)) {
        return variant->increment;
    }
    const bool has_other = (is_monotonic || variant->is_in_order) && variant->other_read != NULL;
    return has_other && prng_chance(&worker->prng, 1, 2) ? variant->other_read : variant->read;
}

/* The next node may lack the increment that was just acknowledged. If it is paused, it is asked
 * only just before it resumes, when it has missed most and may still take itself for the owner. */
static void read_elsewhere(struct worker *worker, int variant) {
    const long least = ((struct counters *)worker->state)->counters[variant].highest;
    const int next = (worker->node + 1) % STRESS_NODES;
    if (!worker->stress->stays_paused[next] && worker_connect(worker, &worker->second, next) &&
        worker_call_on(worker, &worker->second, variants[variant].read, "") == OUTCOME_DONE) {
        worker_demand(worker, connection_number(worker->second.reply) >= least,
                      "%s got %s at the next node, but %ld was reached", variants[variant].read,
                      worker->second.text, least);
    }
}

static bool step(struct worker *worker, int variant) {
    struct counter *counter = &((struct counters *)worker->state)->counters[variant];
    struct session *session = find_session(worker);
    const int count = 1 + (int)prng_below(&worker->prng, LONGEST_PIPELINE);
    const char *commands[LONGEST_PIPELINE];
    char lines[LONGEST_PIPELINE * 160];
    for (int i = 0, len = 0; i < count; i++) {
        commands[i] = choose(worker, &variants[variant], session != NULL);
        counter->sent += commands[i] == variants[variant].increment;
        len += snprintf(lines + len, sizeof lines - (size_t)len, "%s\n", commands[i]);
    }
    struct pipeline pipeline = {.least = counter->highest};
    if (session != NULL && session->seen[variant] > pipeline.least) {
        pipeline.least = session->seen[variant];
    }
    bool has_judged = false;
    connection_send(&worker->connection, lines);
    for (int i = 0; i < count; i++) {
        has_judged |= judge(worker, variant, commands[i], &pipeline) &&
                      commands[i] == variants[variant].increment;
    }
    if (session != NULL) {
        session->seen[variant] = pipeline.least;
    }
    if (has_judged) {
        read_elsewhere(worker, variant);
    }
    return has_judged;
}

static void finish(struct worker *worker, int variant) {
    const struct counter *counter = &((struct counters *)worker->state)->counters[variant];
    if (worker_insist(worker, variants[variant].read, 0)) {
        const long number = worker_number(worker);
        worker_demand(worker, number >= counter->highest && number <= counter->sent,
                      "%s ends at %ld, not between %ld and %ld", variants[variant].read, number,
                      (long)counter->highest, (long)counter->sent);
    }
}

const struct workload counters_workload = {
    .name = "counters",
    .workers = WORKERS,
    .variants = VARIANTS,
    .state_bytes = sizeof(struct counters),
    .setup = "JSON.SET count:json $ '{\"n\":0}'",
    .step = step,
    .finish = finish,
};
