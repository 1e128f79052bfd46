/* See background_worker.h. */
#include "server/background_worker.h"

#include <event2/event.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/compute.h"
#include "server/worker_thread.h"

struct background_worker {
    void (*on_done)(void *arg);
    void *arg;
    int ended;           /* eventfd */
    struct event *event; /* owned: of `ended` */
    pthread_t thread;
    bool is_running; /* the thread has not been joined; until then it has the rest to itself */
    struct background_job *job;
    struct transaction_tools tools;
};

static enum rd_err compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    return compute_with_rights(arg, in, out);
}

static void *run(void *arg) {
    struct background_worker *worker = arg;
    worker->job->run(worker->job, compute, &worker->tools);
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
    worker->on_done(worker->arg);
}

enum rd_err background_worker_new(struct event_base *base, void (*on_done)(void *arg), void *arg,
                                  struct background_worker **out) {
    struct background_worker *worker = malloc(sizeof *worker);
    if (worker == NULL)
        return RD_ENOMEM;
    *worker = (struct background_worker){
        .on_done = on_done, .arg = arg, .ended = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    if (worker->ended >= 0)
        worker->event = event_new(base, worker->ended, EV_READ | EV_PERSIST, on_ended, worker);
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
    worker->is_running = worker_thread_start(&worker->thread, run, worker);
    if (!worker->is_running)
        (void)run(worker);
}

void background_worker_free(struct background_worker **worker) {
    struct background_worker *old = *worker;
    if (old == NULL)
        return;
    join(old);
    if (old->event != NULL)
        event_free(old->event);
    if (old->ended >= 0)
        close(old->ended);
    free(old);
    *worker = NULL;
}
