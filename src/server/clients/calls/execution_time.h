/* The time for which a command executes, as opposed to the time for which it waits. SLOWLOG,
 * `INFO commandstats` and HOTKEYS show it.
 *
 * It has two parts: the command's functions at its client's node, and the computation at the owner
 * of its keys, whose time comes back with the reply. An owner logs a slow computation for another
 * node's client itself, since that has held up its own clients. */
#ifndef RD_SERVER_CLIENTS_CALLS_EXECUTION_TIME_H
#define RD_SERVER_CLIENTS_CALLS_EXECUTION_TIME_H

#include "replication/core/rmw_port.h"
#include "server/clock.h"
#include "server/compute.h"
#include "server/server.h"

/* Starts a stopwatch on the loop's thread. Stopwatches may nest: what an inner one counts is left
 * out of the outer one. */
static inline uint64_t execution_time_start(const struct server *server) {
    return clock_mono_us() - server->executed_us;
}

/* Stops it, and returns its microseconds. */
static inline uint64_t execution_time_stop(struct server *server, uint64_t start) {
    const uint64_t took_us = execution_time_start(server) - start;
    server->executed_us += took_us;
    return took_us;
}

/* KEYS, FLUSHDB and FLUSHALL do most of their work in the node's steps, page by page, where no
 * stopwatch runs. So they are charged the loop's processor time that no stopwatch has claimed while
 * they last. That leaves out waiting, and the execution of other commands. */
struct walk_meter {
    uint64_t thread_us, executed_us; /* at the last reading; 0: it is not running */
};

/* Starts it, or reads it: returns the microseconds since the last call. */
uint64_t execution_time_of_walk(const struct server *server, struct walk_meter *meter);

/* The node's rmw_fn (rmw_port.h): server_compute, timed. `arg` is the server. */
enum rd_err execution_time_compute(void *arg, const struct rmw_input *in, struct rmw_output *out);

/* Adds it to the slow log, if it was slow. */
void execution_time_log(struct server *server, struct peer_order computed);

#endif
