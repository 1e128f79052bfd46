/* The thread that runs a node's background jobs (core/background.h), one at a time. */
#ifndef RD_SERVER_BACKGROUND_WORKER_H
#define RD_SERVER_BACKGROUND_WORKER_H

#include "exec/table/transaction.h"
#include "replication/core/background.h"

struct background_worker;
struct event_base;

/* `on_done` is called by the loop of `base` when a job has ended.
 * Error: RD_ENOMEM. */
enum rd_err background_worker_new(struct event_base *base, void (*on_done)(void *arg), void *arg,
                                  struct background_worker **out);

/* Runs `job` (borrowed until `on_done`) with a copy of `tools`, and without scripts. If the system
 * has no thread to give, it runs in this call. */
void background_worker_run(struct background_worker *worker, struct background_job *job,
                           const struct transaction_tools *tools);

/* Waits for the job that runs, frees and nulls. NULL is ignored. `on_done` is not called. */
void background_worker_free(struct background_worker **worker);

#endif
