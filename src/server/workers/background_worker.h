/* A thread that runs a node's background jobs (core/background.h), one at a time. */
#ifndef RD_SERVER_WORKERS_BACKGROUND_WORKER_H
#define RD_SERVER_WORKERS_BACKGROUND_WORKER_H

#include "exec/table/transactions/transaction.h"
#include "replication/core/background.h"
#include "server/compute.h"

struct background_worker;
struct server;

/* Called by the server's loop when a job has returned. */
typedef void background_done_fn(struct server *server, const struct background_job *job);

/* Borrows `server`. Error: RD_ENOMEM. */
enum rd_err background_worker_new(struct server *server, background_done_fn *on_done,
                                  struct background_worker **out);

/* Runs `job` (borrowed until `on_done`) with a copy of `tools`. Only one for BACKGROUND_SCRIPTS
 * gets a Lua engine, with script-time-limit, and calls tools->receivers.
 * If the system has no thread to give, it runs in this call. */
void background_worker_run(struct background_worker *worker, struct background_job *job,
                           const struct transaction_tools *tools);

/* For `on_done`, before it hands the job back: what that has computed, which is the job's. */
struct peer_order background_worker_computed(const struct background_worker *worker);

/* Cancels a script, waits for the job, frees and nulls. NULL is ignored. `on_done` is not
 * called. */
void background_worker_free(struct background_worker **worker);

#endif
