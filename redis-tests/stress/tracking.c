/* Client-side caching: a stale value does not stay cached.
 *
 * A worker reads its key with CLIENT TRACKING, and changes it through the next node. Then it must
 * get an invalidation or lose its connection, and its next read must show the change. */
#include <stdio.h>

#include "redis-tests/stress/worker.h"

#define TRACK(options) "HELLO 3\nCLIENT TRACKING OFF\nCLIENT TRACKING ON" options "\n"

static const struct variant {
    const char *track, *read, *increment;
} variants[] = {
    {TRACK(""), "GET cached:@:string", "INCR cached:@:string"},
    {TRACK(""), "HGET cached:@:hash n", "HINCRBY cached:@:hash n 1"},
    {TRACK(" BCAST PREFIX cached:@:"), "ZSCORE cached:@:zset n", "ZINCRBY cached:@:zset 1 n"},
};
#define VARIANTS (sizeof variants / sizeof variants[0])

static bool step(struct worker *worker, int variant) {
    const struct variant *v = &variants[variant];
    char name[16];
    snprintf(name, sizeof name, "%d", worker->number);
    if (!worker_connect(worker, &worker->second, (worker->node + 1) % STRESS_NODES) ||
        worker_call(worker, v->track, worker->number) != OUTCOME_DONE ||
        worker_call(worker, v->read, worker->number) != OUTCOME_DONE ||
        worker_call_on(worker, &worker->second, v->increment, name) != OUTCOME_DONE) {
        return false;
    }
    const long written = connection_number(worker->second.reply);
    const enum outcome outcome = connection_await_push(&worker->connection);
    worker_demand(worker, outcome != OUTCOME_WRONG, "after %s the invalidation was %s",
                  v->increment, worker->connection.text);
    if (outcome != OUTCOME_DONE || worker_call(worker, v->read, worker->number) != OUTCOME_DONE) {
        return false;
    }
    return worker_demand(worker, worker_number(worker) >= written,
                         "%s got %s after %ld was written", v->read, worker->connection.text,
                         written);
}

const struct workload tracking_workload = {
    .name = "tracking",
    .workers = 3,
    .variants = VARIANTS,
    .step = step,
};
