/* Work that takes too long for a step of the node.
 *
 * The node hands a job to its driver with EFF_BACKGROUND, one at a time for each thread, and does
 * not touch it until EV_BACKGROUND_DONE. A job shares nothing that can change with the node, not
 * even counts of references. It must have ended before the node is freed. */
#ifndef RD_REPLICATION_CORE_BACKGROUND_H
#define RD_REPLICATION_CORE_BACKGROUND_H

#include <stdatomic.h>

#include "replication/core/rmw_port.h"
#include "replication/core/store_port.h"

/* A script may spin for seconds, and no join must wait for that. */
enum background_thread { BACKGROUND_TREES, BACKGROUND_SCRIPTS, BACKGROUND_THREADS };

struct background_job {
    /* `rmw` is as for node_set_rmw, but safe on the thread that calls this. It may refuse a command
     * with RD_EREFUSED, which the node then computes itself. */
    void (*run)(struct background_job *job, rmw_fn *rmw, void *rmw_arg);
    enum background_thread thread; /* of this run */
    atomic_bool is_cancelled;      /* nobody wants its result, so `rmw` may end early */
    /* Set by the driver, for `run`. Waits for a private copy of a row, as of some recent commit.
     * `space`: as in struct row_key. Errors: RD_ENOTFOUND; those of a read; RD_EAGAIN: the job is
     * cancelled. */
    enum rd_err (*read_row)(void *arg, uint8_t space, const struct row_name *name,
                            struct blob **out);
    void *read_arg;
};

/* For node_conf's `long_work_nodes`. About 250,000 short elements. */
#define BACKGROUND_LEAST_NODES 4096

/* Work is long too with so many changed elements, keys, or bytes of a command or a delta, for each
 * of those nodes. */
#define BACKGROUND_CHANGES_PER_NODE 8
#define BACKGROUND_KEYS_PER_NODE 2
#define BACKGROUND_BYTES_PER_NODE 512

#endif
