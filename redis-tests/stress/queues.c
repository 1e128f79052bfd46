/* Queues of numbered jobs, in each type that can be one. Most takers block.
 *
 * 1. No job is handed out twice, and none that was refused or never added.
 * 2. An acknowledged job is handed out, or is still there at the end. Only a plain pop with an
 *    unknown outcome may lose one. BLMOVE and consumer groups keep it as pending, and lose none. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/stress/worker.h"

#define JOB "job-"

static const struct variant {
    const char *add, *take;
    const char *waiting; /* lists the jobs that nobody has taken */
    const char *pending; /* and those that were taken, but not confirmed; NULL: none are kept */
    const char *confirm;
    uint32_t receipt_from_end; /* the value in the reply of `take` that `confirm` needs */
} variants[] = {
    {.add = "RPUSH queue:list job-@",
     .take = "BLPOP queue:none queue:list 0.05",
     .waiting = "LRANGE queue:list 0 -1"},
    {.add = "MULTI\nLPUSH queue:multi job-@\nEXPIRE queue:multi 36000\nEXEC",
     .take = "BLMPOP 0.05 1 queue:multi RIGHT",
     .waiting = "LRANGE queue:multi 0 -1"},
    {.add = "ZADD queue:zset @ job-@",
     .take = "BZPOPMIN queue:zset 0.05",
     .waiting = "ZRANGE queue:zset 0 -1"},
    {.add = "SADD queue:set job-@", .take = "SPOP queue:set", .waiting = "SMEMBERS queue:set"},
    {.add = "HSET queue:hash job-@ 1",
     .take = "EVAL \"local job = redis.call('HRANDFIELD', KEYS[1]) "
             "if job then redis.call('HDEL', KEYS[1], job) end return job\" 1 queue:hash",
     .waiting = "HKEYS queue:hash"},
    {.add = "JSON.ARRAPPEND queue:json $ '\"job-@\"'",
     .take = "JSON.ARRPOP queue:json $ 0",
     .waiting = "JSON.GET queue:json"},
    {.add = "LPUSH queue:safe job-@",
     .take = "BLMOVE queue:safe queue:taken RIGHT LEFT 0.05",
     .waiting = "LRANGE queue:safe 0 -1",
     .pending = "LRANGE queue:taken 0 -1",
     .confirm = "LREM queue:taken 1 @",
     .receipt_from_end = 1},
    {.add = "XADD queue:stream * job job-@",
     .take = "XREADGROUP GROUP group taker-@ COUNT 1 BLOCK 50 STREAMS queue:stream >",
     .waiting = "XREADGROUP GROUP group last STREAMS queue:stream >",
     .pending = "XAUTOCLAIM queue:stream group last 0 0 COUNT 100000",
     .confirm = "XACKDEL queue:stream group IDS 1 @",
     .receipt_from_end = 4},
};
#define VARIANTS (sizeof variants / sizeof variants[0])

struct job {
    atomic_bool is_acknowledged, is_refused, is_taken, is_pending;
};

struct queue {
    atomic_long last_id;
    atomic_long unknown_takes;
    struct job jobs[MOST_IDS];
};

static struct queue *queue_of(const struct worker *worker, int variant) {
    return (struct queue *)worker->state + variant;
}

/* Notes the jobs in the last reply as taken or as pending. Returns how many there are. */
static int note_jobs(struct worker *worker, int variant, bool are_pending) {
    struct queue *queue = queue_of(worker, variant);
    const char *at = worker->connection.text;
    int count = 0;
    for (; (at = strstr(at, JOB)) != NULL; count++) {
        at += strlen(JOB);
        const long id = strtol(at, NULL, 10);
        if (worker_demand(worker, id > 0 && id <= queue->last_id, "%s: job %ld was never added",
                          variants[variant].take, id)) {
            struct job *job = &queue->jobs[id];
            worker_demand(worker,
                          !atomic_exchange(are_pending ? &job->is_pending : &job->is_taken, true),
                          "%s: job %ld is %s twice", variants[variant].take, id,
                          are_pending ? "pending" : "handed out");
        }
    }
    return count;
}

static void add(struct worker *worker, int variant) {
    struct queue *queue = queue_of(worker, variant);
    const long id = ++queue->last_id;
    const enum outcome outcome = worker_call(worker, variants[variant].add, id);
    queue->jobs[id].is_acknowledged = outcome == OUTCOME_DONE;
    queue->jobs[id].is_refused = outcome == OUTCOME_REFUSED;
}

static void confirm(struct worker *worker, const struct variant *variant) {
    const struct resp_value *reply = worker->connection.reply;
    const struct resp_slice text = reply[reply->span - variant->receipt_from_end].text;
    char receipt[64];
    snprintf(receipt, sizeof receipt, "%.*s", (int)text.len, (const char *)text.data);
    if (worker_call_on(worker, &worker->connection, variant->confirm, receipt) == OUTCOME_DONE) {
        worker_demand(worker, worker_number(worker) == 1, "%s did not find %s", variant->confirm,
                      receipt);
    }
}

/* Takers are the majority, so queues are often empty, and takers wait. */
static bool step(struct worker *worker, int variant) {
    if (prng_chance(&worker->prng, 9, 20)) {
        add(worker, variant);
        return false;
    }
    const enum outcome outcome = worker_call(worker, variants[variant].take, worker->number);
    queue_of(worker, variant)->unknown_takes += outcome == OUTCOME_UNKNOWN;
    if (outcome != OUTCOME_DONE || note_jobs(worker, variant, false) == 0) {
        return false;
    }
    if (variants[variant].confirm != NULL) {
        confirm(worker, &variants[variant]);
    }
    return true;
}

static void finish(struct worker *worker, int variant) {
    const struct queue *queue = queue_of(worker, variant);
    const char *pending = variants[variant].pending;
    if (worker_insist(worker, variants[variant].waiting, 0)) {
        note_jobs(worker, variant, false);
    }
    if (pending != NULL && worker_insist(worker, pending, 0)) {
        note_jobs(worker, variant, true);
    }
    long lost = 0;
    for (long id = 1; id <= queue->last_id; id++) {
        const struct job *job = &queue->jobs[id];
        const bool exists = job->is_taken || job->is_pending;
        lost += job->is_acknowledged && !exists;
        worker_demand(worker, !(job->is_refused && exists), "%s: job %ld was refused, but exists",
                      variants[variant].add, id);
    }
    worker_demand(worker, lost <= (pending != NULL ? 0 : queue->unknown_takes),
                  "%s: %ld jobs are lost, and %ld takes had an unknown outcome",
                  variants[variant].take, lost, (long)queue->unknown_takes);
    add(worker, variant); /* so that the key is listed, and its replicas are compared */
}

const struct workload queues_workload = {
    .name = "queues",
    .workers = 9,
    .variants = VARIANTS,
    .state_bytes = VARIANTS * sizeof(struct queue),
    .setup =
        "JSON.SET queue:json $ []\n"
        "EVAL \"redis.pcall('XGROUP', 'CREATE', KEYS[1], 'group', 0, 'MKSTREAM')\" 1 queue:stream",
    .step = step,
    .finish = finish,
};
