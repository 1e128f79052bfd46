/* See background_worker.h. */
#include "server/workers/background_worker.h"

#include <event2/event.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/bounds.h"
#include "exec/table/transactions/transaction_run.h"
#include "server/clock.h"
#include "server/compute.h"
#include "server/script_clock.h"
#include "server/server.h"
#include "store/port.h"

#define STACK_BYTES (8U << 20) /* scripts may nest as deeply as on the loop */

/* A row that the thread waits for. */
struct row_request {
    uint8_t space;
    const struct row_name *name;
    struct blob **out;
    enum rd_err err;
};

struct background_worker {
    struct server *server;
    background_done_fn *on_done;
    int wakeup;          /* eventfd: the thread has a request, or else has ended */
    struct event *event; /* owned: of `wakeup` */
    struct row_request *_Atomic request;
    sem_t answered;
    pthread_t thread;
    bool is_running; /* the thread has not been joined; until then it has the rest to itself */
    struct background_job *job;
    struct transaction_tools tools;
    struct peer_order computed;
    struct buf log; /* see server_script_log_keep */
};

static enum rd_err compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    struct background_worker *worker = arg;
    struct transaction_tools *tools = &worker->tools;
    enum rd_err err = worker->job->thread == BACKGROUND_SCRIPTS
                          ? script_engine_new(script_clock_read_us, &tools->engine)
                          : RD_OK;
    const uint64_t start_us = clock_mono_us();
    err = err != RD_OK ? err : transaction_run(tools, in, out);
    out->executed_us = (uint32_t)least(clock_mono_us() - start_us, UINT32_MAX);
    if (err == RD_OK && in->is_for_peer)
        worker->computed = (struct peer_order){in->payload, in->client_label, out->executed_us};
    script_engine_free(tools->engine);
    tools->engine = NULL;
    if (err == RD_EAGAIN) /* it will run again */
        buf_free(&worker->log);
    return err;
}

/* The job's `read_row`. Only the loop may use the store. */
static enum rd_err await_row(void *arg, uint8_t space, const struct row_name *name,
                             struct blob **out) {
    struct background_worker *worker = arg;
    struct row_request request = {space, name, out, RD_EAGAIN};
    if (atomic_load(&worker->job->is_cancelled))
        return RD_EAGAIN;
    atomic_store(&worker->request, &request);
    (void)eventfd_write(worker->wakeup, 1);
    while (sem_wait(&worker->answered) != 0)
        continue;
    return request.err;
}

static void *run(void *arg) {
    struct background_worker *worker = arg;
    worker->job->run(worker->job, compute, worker);
    (void)eventfd_write(worker->wakeup, 1);
    return NULL;
}

/* It gets no signals, and a stack like the loop's. False: the system has no thread. */
static bool start_thread(pthread_t *thread, void *arg) {
    pthread_attr_t attributes;
    sigset_t all, before;
    if (pthread_attr_init(&attributes) != 0)
        return false;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    const bool is_started = pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0 &&
                            pthread_create(thread, &attributes, run, arg) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return is_started;
}

static void join(struct background_worker *worker) {
    if (worker->is_running)
        pthread_join(worker->thread, NULL);
    worker->is_running = false;
}

static void on_wakeup(evutil_socket_t fd, short what, void *arg) {
    struct background_worker *worker = arg;
    eventfd_t count = 0;
    (void)what;
    if (eventfd_read(fd, &count) != 0)
        return;
    struct row_request *request = atomic_exchange(&worker->request, NULL);
    if (request != NULL) {
        request->err =
            port_read_row(worker->server->store, request->space, request->name, request->out);
        (void)sem_post(&worker->answered);
        return;
    }
    join(worker);
    const struct background_job *job = worker->job;
    worker->job = NULL;
    server_script_log_flush(worker->server, &worker->log);
    worker->on_done(worker->server, job);
}

enum rd_err background_worker_new(struct server *server, background_done_fn *on_done,
                                  struct background_worker **out) {
    struct background_worker *worker = malloc(sizeof *worker);
    if (worker == NULL)
        return RD_ENOMEM;
    *worker = (struct background_worker){
        .server = server, .on_done = on_done, .wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    (void)sem_init(&worker->answered, 0, 0);
    if (worker->wakeup >= 0)
        worker->event =
            event_new(server->base, worker->wakeup, EV_READ | EV_PERSIST, on_wakeup, worker);
    if (worker->event == NULL || event_add(worker->event, NULL) != 0) {
        background_worker_free(&worker);
        return RD_ENOMEM;
    }
    *out = worker;
    return RD_OK;
}

void background_worker_run(struct background_worker *worker, struct background_job *job,
                           const struct transaction_tools *tools) {
    worker->job = job;
    worker->computed = (struct peer_order){0};
    worker->tools = *tools;
    worker->tools.engine = NULL;
    worker->tools.texts = NULL;
    worker->tools.is_in_job = true;
    worker->tools.most_script_us = (uint64_t)worker->server->config->script_time_limit_ms * 1000;
    worker->tools.cancelled = &job->is_cancelled;
    worker->tools.log = server_script_log_keep;
    worker->tools.log_arg = &worker->log;
    job->read_row = await_row;
    job->read_arg = worker;
    worker->is_running = start_thread(&worker->thread, worker);
    if (!worker->is_running) {
        job->read_row = port_read_row;
        job->read_arg = worker->server->store;
        (void)run(worker);
    }
}

struct peer_order background_worker_computed(const struct background_worker *worker) {
    return worker->computed;
}

void background_worker_free(struct background_worker **worker) {
    struct background_worker *old = *worker;
    if (old == NULL)
        return;
    if (old->job != NULL)
        atomic_store(&old->job->is_cancelled, true);
    (void)sem_post(&old->answered); /* it may be waiting for a row */
    join(old);
    (void)sem_destroy(&old->answered);
    buf_free(&old->log);
    if (old->event != NULL)
        event_free(old->event);
    if (old->wakeup >= 0)
        close(old->wakeup);
    free(old);
    *worker = NULL;
}
