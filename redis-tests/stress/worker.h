/* A worker is one client of the stress test: a thread that repeats the step of its workload.
 *
 * A workload is a kind of application, with keys of its own. It has several variants, such as one
 * for each type. Its workers share what they were told, and so each can judge its replies at once.
 * They never repeat a write, and never give up on a node that is only paused. */
#ifndef RD_REDIS_TESTS_STRESS_WORKER_H
#define RD_REDIS_TESTS_STRESS_WORKER_H

#include <stdatomic.h>
#include <stddef.h>

#include "base/prng.h"
#include "redis-tests/stress/connection.h"

#define STRESS_NODES 3
#define MOST_VARIANTS 12
#define MOST_IDS (1 << 20) /* of one variant: far more than a run uses */

/* What all workers share with the test. */
struct stress {
    int ports[STRESS_NODES];
    atomic_bool stays_paused[STRESS_NODES]; /* cleared shortly before the node resumes */
    atomic_long faults;                     /* begun plus ended, so it is odd during one */
    atomic_long wrong;                      /* findings */
    atomic_long outcomes[OUTCOME_WRONG + 1];
};

struct worker;

struct workload {
    const char *name;
    int workers; /* at least one for each node */
    int variants;
    size_t state_bytes; /* of worker->state, which begins zeroed */
    const char *setup;  /* commands that run before any step; may be NULL */

    /* Does and judges a little work. True if it got far enough to judge something. */
    bool (*step)(struct worker *worker, int variant);

    /* Judges what is left when all workers have stopped and all nodes are up. May be NULL. */
    void (*finish)(struct worker *worker, int variant);
};

struct worker {
    struct stress *stress;
    const struct workload *workload;
    void *state; /* borrowed; shared by the workers of the workload */
    int number;  /* among those, from 0 */
    int node;    /* of `connection` */
    struct connection connection;
    struct connection second; /* for steps that need one; closed whenever the first is replaced */
    long connects;            /* how often `connection` was opened */
    long failures;            /* commands that were not OUTCOME_DONE */
    struct prng prng;
};

extern const struct workload counters_workload, draws_workload, expiry_workload, members_workload,
    moves_workload, queues_workload, tracking_workload, transfers_workload;

/* Opens one of the worker's connections, unless it is open. Every other worker speaks RESP3. False
 * if that node does not serve. */
bool worker_connect(struct worker *worker, struct connection *connection, int node);

/* Sends lines of commands in one pipeline, with `argument` in the place of each '@'. Returns how
 * many. */
int worker_send(struct connection *connection, const char *lines, const char *argument);

/* Receives a reply and counts its outcome. OUTCOME_WRONG is a finding about `command`. */
enum outcome worker_receive(struct worker *worker, struct connection *connection,
                            const char *command);

/* Both, for all lines. Returns the worst outcome; the connection keeps the last reply. */
enum outcome worker_call_on(struct worker *worker, struct connection *connection, const char *lines,
                            const char *argument);

/* The same on the first connection, with a number as the argument. */
enum outcome worker_call(struct worker *worker, const char *lines, long argument);

/* The same for `setup` and `finish`, with commands that are safe to repeat: tries until they are
 * done. False, with a finding, if they never are. */
bool worker_insist(struct worker *worker, const char *lines, long argument);

/* The number in the last reply on the first connection: see connection_number. */
long worker_number(const struct worker *worker);

/* Unless `is_right`, notes a finding, which fails the test. The first one is printed. Returns
 * `is_right`. */
bool worker_demand(struct worker *worker, bool is_right, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
