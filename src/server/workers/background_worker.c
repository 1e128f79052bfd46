/* See background_worker.h. */
#include "server/workers/background_worker.h"

#include <event2/event.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "exec/table/transaction_run.h"
#include "server/compute.h"
#include "server/script_clock.h"
#include "server/server.h"
#include "server/workers/worker_thread.h"

struct background_worker {
    struct server *server;
    void (*on_done)(void *server);
    int ended;           /* eventfd */
    struct event *event; /* owned: of `ended` */
    pthread_t thread;
    bool is_running; /* the thread has not been joined; until then it has the rest to itself */
    struct background_job *job;
    struct transaction_tools tools;
    struct buf log; /* see server_script_log_keep */
};

static enum rd_err compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    struct background_worker *worker = arg;
    struct transaction_tools *tools = &worker->tools;
    enum rd_err err = transaction_is_for_job(in->order)
                          ? script_engine_new(script_clock_read_us, &tools->engine)
                          : RD_OK;
    err = err != RD_OK ? err : transaction_run(tools, in, out);
    script_engine_free(tools->engine);
    tools->engine = NULL;
    if (err == RD_EAGAIN) /* it will run again */
        buf_free(&worker->log);
    return err;
}

static void *run(void *arg) {
    struct background_worker *worker = arg;
    worker->job->run(worker->job, compute, worker);
    (void)eventfd_write(worker->ended, 1);
    return NULL;
}

static void join(struct background_worker *worker) {
    if (worker->is_running)
        pthread_join(worker->thread, NULL);
    worker->is_running = false;
}

static void on_ended(evutil_socket_t fd, short what, void *arg) {
    struct background_worker *worker = arg;
    eventfd_t count = 0;
    (void)what;
    if (eventfd_read(fd, &count) != 0)
        return;
    join(worker);
    worker->job = NULL;
    server_script_log_flush(worker->server, &worker->log);
    worker->on_done(worker->server);
}

enum rd_err background_worker_new(struct server *server, void (*on_done)(void *server),
                                  struct background_worker **out) {
    struct background_worker *worker = malloc(sizeof *worker);
    if (worker == NULL)
        return RD_ENOMEM;
    *worker = (struct background_worker){
        .server = server, .on_done = on_done, .ended = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    if (worker->ended >= 0)
        worker->event =
            event_new(server->base, worker->ended, EV_READ | EV_PERSIST, on_ended, worker);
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
    worker->tools = *tools;
    worker->tools.engine = NULL;
    worker->tools.texts = NULL;
    worker->tools.is_in_job = true;
    worker->tools.most_script_us = (uint64_t)worker->server->config->script_time_limit_ms * 1000;
    worker->tools.cancelled = &job->is_cancelled;
    worker->tools.log = server_script_log_keep;
    worker->tools.log_arg = &worker->log;
    worker->is_running = worker_thread_start(&worker->thread, run, worker);
    if (!worker->is_running)
        (void)run(worker);
}

bool background_worker_cancel_script(struct background_worker *worker) {
    if (worker == NULL || worker->job == NULL || !transaction_is_for_job(worker->job->order))
        return false;
    atomic_store(&worker->job->is_cancelled, true);
    return true;
}

void background_worker_free(struct background_worker **worker) {
    struct background_worker *old = *worker;
    if (old == NULL)
        return;
    (void)background_worker_cancel_script(old);
    join(old);
    buf_free(&old->log);
    if (old->event != NULL)
        event_free(old->event);
    if (old->ended >= 0)
        close(old->ended);
    free(old);
    *worker = NULL;
}
