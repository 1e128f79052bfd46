/* The thread for long scripts; see script_worker.h.
 *
 * While the thread runs, the loop touches only `cancelled`, `ended` and `event`. */
#include "server/workers/script_worker.h"

#include <event2/event.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "exec/lua/script.h"
#include "exec/table/key_events.h"
#include "exec/table/snapshot.h"
#include "exec/table/transaction.h"
#include "exec/table/transaction_run.h"
#include "server/compute.h"
#include "server/script_clock.h"
#include "server/server.h"
#include "server/workers/worker_thread.h"

struct script_worker {
    struct server *server;
    struct script_work work;
    struct transaction_tools tools;
    struct buf snapshot;
    pthread_t thread;
    bool running; /* the thread has not been joined */
    atomic_bool cancelled;
    int ended;           /* eventfd */
    struct event *event; /* owned: of `ended` */

    struct script_result result;
    struct buf reply, changes;
    struct buf log; /* see server_script_log_keep */
};

/* ---- the thread ------------------------------------------------------------------------------ */

static enum rd_err compute(struct script_worker *worker, struct snapshot *snapshot) {
    struct script_result *result = &worker->result;
    struct rmw_output out = {0};
    const struct rmw_input in = {.order = worker->work.order,
                                 .now_ms = worker->work.now_ms,
                                 .places = snapshot->places,
                                 .place_count = snapshot->count};
    enum rd_err err = transaction_run(&worker->tools, &in, &out);
    worker->reply = out.reply;
    result->level = out.level;
    result->answer = resp_slice_of(&worker->reply);
    if (err == RD_OK && (in.order->bytes[0] & KEY_EVENTS_WANTED) != 0 &&
        !key_events_find(result->answer, &result->answer.len, &result->events)) {
        err = RD_EREFUSED;
    }
    err = err != RD_OK ? err : snapshot_changes(snapshot, &worker->changes);
    result->changes = resp_slice_of(&worker->changes);
    return err;
}

static void *run(void *arg) {
    struct script_worker *worker = arg;
    struct snapshot snapshot = {0};
    enum rd_err err = script_engine_new(script_clock_read_us, &worker->tools.engine);
    err = err != RD_OK ? err : snapshot_load(resp_slice_of(&worker->snapshot), &snapshot);
    err = err != RD_OK ? err : compute(worker, &snapshot);
    if (err != RD_OK) {
        worker->result = (struct script_result){.err = err};
    }
    snapshot_free(&snapshot);
    buf_free(&worker->snapshot);
    script_engine_free(worker->tools.engine);
    (void)eventfd_write(worker->ended, 1);
    return NULL;
}

/* ---- the loop's side ------------------------------------------------------------------------- */

static void join(struct script_worker *worker) {
    if (worker->running) {
        pthread_join(worker->thread, NULL);
    }
    worker->running = false;
}

static void on_ended(evutil_socket_t fd, short what, void *arg) {
    struct script_worker *worker = arg;
    (void)fd;
    (void)what;
    join(worker);
    server_script_log_flush(worker->server, &worker->log);
    worker->work.on_end(worker->work.arg);
}

enum rd_err script_worker_start(struct server *server, const struct command_table *commands,
                                const struct script_work *work, struct script_worker **out) {
    struct script_worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL) {
        blob_unref(work->order);
        return RD_ENOMEM;
    }
    worker->server = server;
    worker->work = *work;
    worker->tools = server_tools(server, commands);
    worker->tools.engine = NULL;
    worker->tools.texts = NULL;
    worker->tools.receivers = work->receivers;
    worker->tools.receivers_arg = work->receivers_arg;
    worker->tools.most_script_us = (uint64_t)server->config->script_time_limit_ms * 1000;
    worker->tools.cancelled = &worker->cancelled;
    worker->tools.log = server_script_log_keep;
    worker->tools.log_arg = &worker->log;
    worker->ended = eventfd(0, EFD_CLOEXEC);
    if (worker->ended >= 0) {
        worker->event = event_new(server->base, worker->ended, EV_READ, on_ended, worker);
    }
    worker->running =
        worker->event != NULL && event_add(worker->event, NULL) == 0 &&
        buf_append(&worker->snapshot, work->snapshot.data, work->snapshot.len) == RD_OK &&
        worker_thread_start(&worker->thread, run, worker);
    if (!worker->running) {
        script_worker_free(&worker);
        return RD_ENOMEM;
    }
    *out = worker;
    return RD_OK;
}

void script_worker_cancel(struct script_worker *worker) {
    atomic_store(&worker->cancelled, true);
}

struct script_result script_worker_result(const struct script_worker *worker) {
    return worker->result;
}

void script_worker_free(struct script_worker **worker) {
    struct script_worker *w = *worker;
    if (w == NULL) {
        return;
    }
    script_worker_cancel(w);
    join(w);
    if (w->event != NULL) {
        event_free(w->event);
    }
    if (w->ended >= 0) {
        close(w->ended);
    }
    blob_unref(w->work.order);
    buf_free(&w->snapshot);
    buf_free(&w->reply);
    buf_free(&w->changes);
    buf_free(&w->log);
    free(w);
    *worker = NULL;
}
