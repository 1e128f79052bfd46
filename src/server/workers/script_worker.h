/* A thread that computes one order with a long script on a snapshot of its keys (table/snapshot.h),
 * while the server's loop goes on. It has a Lua engine of its own, and shares nothing with the loop
 * but the table of commands. */
#ifndef RD_SERVER_WORKERS_SCRIPT_WORKER_H
#define RD_SERVER_WORKERS_SCRIPT_WORKER_H

#include "base/blob.h"
#include "base/buf.h"
#include "replication/core/level.h"
#include "resp/slice.h"

struct command_table;
struct script_worker;
struct message;
struct server;

/* What a worker is given; all is copied or taken. */
struct script_work {
    struct blob *order; /* of transaction_pack_scripted; taken, also on error */
    struct resp_slice snapshot;
    uint64_t now_ms;
    /* As in transaction_tools; called by the thread, which borrows the argument. */
    uint64_t (*receivers)(void *arg, const struct message *message);
    void *receivers_arg;
    void (*on_end)(void *arg); /* called by the loop when the result is there */
    void *arg;
};

/* What has come of it. Borrowed from the worker. */
struct script_result {
    enum rd_err err;           /* as of transaction_run; then the rest is empty */
    struct resp_slice answer;  /* for transaction_read_answer */
    struct resp_slice events;  /* if the order has KEY_EVENTS_WANTED */
    struct resp_slice changes; /* for snapshot_apply */
    enum level level;          /* that the cluster needs for these */
};

/* Starts one, with script-time-limit as it is now. Error: RD_ENOMEM, also if there is no thread. */
enum rd_err script_worker_start(struct server *server, const struct command_table *commands,
                                const struct script_work *work, struct script_worker **out);

/* Has the script end soon, as if its time were over. on_end follows as usual. */
void script_worker_cancel(struct script_worker *worker);

/* The result, once on_end has been called. */
struct script_result script_worker_result(const struct script_worker *worker);

/* Cancels it, waits for the thread, frees and nulls. NULL is ignored. on_end is not called. */
void script_worker_free(struct script_worker **worker);

#endif
