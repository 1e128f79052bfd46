/* The threads of the stress test. See crowd.h. */
#include "redis-tests/stress/crowd.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/proc.h"

#define MOST_WORKERS 9 /* of one workload */

/* The workers of a workload stay with one variant for so many steps each, so they collide. */
#define STEPS_PER_VARIANT 3

/* Before each step. It leaves processor time to other tests, and lets followers catch up: they
 * answer only reads of keys that are not being written. */
#define MOST_REST_MS 20

#define STEPS_AWAY 10 /* after which a worker tries its own node again */

static const struct workload *const workloads[] = {
    &counters_workload, &queues_workload, &transfers_workload, &members_workload,
    &expiry_workload,   &draws_workload,  &tracking_workload,  &moves_workload,
};
#define WORKLOADS (sizeof workloads / sizeof workloads[0])

struct thread {
    pthread_t id;
    struct team *team;
    struct worker worker;
};

/* The workers of one workload. */
struct team {
    const struct workload *workload;
    atomic_bool stops;
    atomic_long steps;
    atomic_long judged[MOST_VARIANTS];
    long goals[MOST_VARIANTS];
    struct thread threads[MOST_WORKERS];
};

struct crowd {
    struct team teams[WORKLOADS];
};

/* Connects to the worker's own node, or else to the next that serves. */
static bool reconnect(struct worker *worker) {
    connection_close(&worker->connection);
    connection_close(&worker->second);
    worker->connects++;
    for (int i = 0; i < STRESS_NODES && !worker->connection.is_open; i++) {
        worker->node = (worker->number + i) % STRESS_NODES;
        worker_connect(worker, &worker->connection, worker->node);
    }
    return worker->connection.is_open;
}

static void *work(void *arg) {
    struct team *team = ((struct thread *)arg)->team;
    struct worker *worker = &((struct thread *)arg)->worker;
    for (long i = 0; !team->stops && worker->stress->wrong == 0; i++) {
        proc_sleep_ms((unsigned)prng_below(&worker->prng, MOST_REST_MS));
        const bool returns = worker->node != worker->number % STRESS_NODES && i % STEPS_AWAY == 0;
        if ((worker->connection.is_open && !returns) || reconnect(worker)) {
            const long turn = team->steps++ / (STEPS_PER_VARIANT * team->workload->workers);
            const int variant = (int)(turn % team->workload->variants);
            team->judged[variant] += team->workload->step(worker, variant);
        }
    }
    return NULL;
}

static void set_up_team(struct team *team, const struct workload *workload, struct stress *stress) {
    void *state = calloc(1, workload->state_bytes + 1);
    ck_assert(state != NULL && workload->variants <= MOST_VARIANTS);
    ck_assert(workload->workers >= STRESS_NODES && workload->workers <= MOST_WORKERS);
    team->workload = workload;
    for (int i = 0; i < workload->workers; i++) {
        struct thread *thread = &team->threads[i];
        struct worker *worker = &thread->worker;
        thread->team = team;
        *worker =
            (struct worker){.stress = stress, .workload = workload, .state = state, .number = i};
        prng_seed(&worker->prng, (uintptr_t)worker + proc_wall_ms());
    }
    if (workload->setup != NULL) {
        WAIT_FOR(reconnect(&team->threads[0].worker));
        ck_assert(worker_insist(&team->threads[0].worker, workload->setup, 0));
    }
}

struct crowd *crowd_start(struct stress *stress) {
    struct crowd *crowd = calloc(1, sizeof *crowd);
    ck_assert_ptr_nonnull(crowd);
    for (size_t i = 0; i < WORKLOADS; i++) {
        set_up_team(&crowd->teams[i], workloads[i], stress);
    }
    for (struct team *team = crowd->teams; team < crowd->teams + WORKLOADS; team++) {
        for (int i = 0; i < team->workload->workers; i++) {
            struct thread *thread = &team->threads[i];
            ck_assert_int_eq(pthread_create(&thread->id, NULL, work, thread), 0);
        }
    }
    return crowd;
}

void crowd_set_goal(struct crowd *crowd, long steps) {
    for (struct team *team = crowd->teams; team < crowd->teams + WORKLOADS; team++) {
        for (int i = 0; i < team->workload->variants; i++) {
            team->goals[i] = team->judged[i] + steps;
        }
    }
}

const char *crowd_find_behind(const struct crowd *crowd) {
    for (const struct team *team = crowd->teams; team < crowd->teams + WORKLOADS; team++) {
        for (int i = 0; i < team->workload->variants; i++) {
            if (team->judged[i] < team->goals[i]) {
                return team->workload->name;
            }
        }
    }
    return NULL;
}

void crowd_stop(struct crowd *crowd) {
    for (size_t i = 0; i < WORKLOADS; i++) {
        crowd->teams[i].stops = true;
    }
    for (struct team *team = crowd->teams; team < crowd->teams + WORKLOADS; team++) {
        for (int i = 0; i < team->workload->workers; i++) {
            ck_assert_int_eq(pthread_join(team->threads[i].id, NULL), 0);
        }
    }
}

static void finish_team(struct team *team) {
    const struct workload *workload = team->workload;
    struct worker *first = &team->threads[0].worker;
    WAIT_FOR(reconnect(first));
    for (int i = 0; i < workload->variants && workload->finish != NULL; i++) {
        workload->finish(first, i);
    }
    printf("%s: judged steps by variant:", workload->name);
    for (int i = 0; i < workload->variants; i++) {
        printf(" %ld", (long)team->judged[i]);
    }
    printf("\n");
    for (int i = 0; i < workload->workers; i++) {
        connection_close(&team->threads[i].worker.connection);
        connection_close(&team->threads[i].worker.second);
    }
    free(first->state);
}

void crowd_finish(struct crowd **handle) {
    for (size_t i = 0; i < WORKLOADS; i++) {
        finish_team(&(*handle)->teams[i]);
    }
    free(*handle);
    *handle = NULL;
}
