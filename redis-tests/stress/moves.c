/* A BLMOVE that waits, and a client of the same node that pushes and then reads the destination.
 *
 * 1. The element arrives, once.
 * 2. While all is well, the read normally finds it there, as in Redis. The manual allows
 *    exceptions, such as a change of the owner, so this is judged by their share. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/proc.h"
#include "redis-tests/stress/worker.h"

/* On a very busy machine about one read in a thousand is early. If followers may read past the
 * owner's queue, one in seven is. */
#define READS_PER_EARLY_READ 50
#define SPARE_EARLY_READS 10

#define BLOCK_MS 1000 /* a BLMOVE that does not wait by then may have got an error */

struct moves {
    atomic_long reads, early_reads; /* between faults; those that came before the move */
};

/* Sends the BLMOVE on the second connection. True once it waits. */
static bool block(struct worker *worker, const char *name) {
    if (!worker_connect(worker, &worker->second, worker->node) ||
        worker_call_on(worker, &worker->second, "CLIENT ID", "") != OUTCOME_DONE) {
        return false;
    }
    const long id = connection_number(worker->second.reply);
    const uint64_t began_ms = proc_now_ms();
    worker_send(&worker->second, "BLMOVE from:@ to:@ LEFT RIGHT 0", name);
    do {
        proc_pause_in_wait(began_ms);
        if (worker_call(worker, "CLIENT LIST ID @", id) != OUTCOME_DONE ||
            proc_now_ms() - began_ms > BLOCK_MS) {
            return false;
        }
    } while (strstr(worker->connection.text, " flags=b") == NULL);
    return true;
}

static void judge_read(struct worker *worker) {
    struct moves *moves = worker->state;
    const long reads = ++moves->reads;
    moves->early_reads += worker_number(worker) == 0;
    const long early_reads = moves->early_reads;
    worker_demand(worker, early_reads <= SPARE_EARLY_READS + reads / READS_PER_EARLY_READ,
                  "%ld of %ld reads after a push have overtaken the BLMOVE that it woke",
                  early_reads, reads);
}

static bool move(struct worker *worker, const char *name) {
    struct connection *pusher = &worker->connection;
    const long faults = worker->stress->faults;
    if (!block(worker, name) ||
        worker_call_on(worker, pusher, "RPUSH from:@ x", name) != OUTCOME_DONE ||
        worker_call_on(worker, pusher, "LLEN to:@", name) != OUTCOME_DONE) {
        return false;
    }
    if (faults % 2 == 0 && faults == worker->stress->faults) {
        judge_read(worker);
    }
    if (worker_receive(worker, &worker->second, "BLMOVE") != OUTCOME_DONE ||
        worker_call_on(worker, pusher, "LPOP to:@ 2", name) != OUTCOME_DONE) {
        return false;
    }
    return worker_demand(
        worker, strcmp(worker->second.text, "\"x\"") == 0 && strcmp(pusher->text, "[\"x\"]") == 0,
        "BLMOVE got %s, and its destination had %s", worker->second.text, pusher->text);
}

/* What a failed attempt has left may still move, so the next one has other keys. */
static bool step(struct worker *worker, int variant) {
    char name[64];
    (void)variant;
    snprintf(name, sizeof name, "%d-%ld", worker->number, worker->failures);
    const bool has_moved = move(worker, name);
    if (!has_moved) {
        worker->failures++;
        connection_close(&worker->second);
    }
    return has_moved;
}

static void finish(struct worker *worker, int variant) {
    const struct moves *moves = worker->state;
    (void)variant;
    printf("moves: %ld of %ld reads came before the move\n", (long)moves->early_reads,
           (long)moves->reads);
    worker_demand(worker, moves->reads > 0, "no read was judged");
}

const struct workload moves_workload = {
    .name = "moves",
    .workers = 3,
    .variants = 1,
    .state_bytes = sizeof(struct moves),
    .step = step,
    .finish = finish,
};
