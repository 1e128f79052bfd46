/* Counts calls into the running session of HOTKEYS, clients->hot_keys. These are hooks of
 * observation.h, so nothing is called while no session runs.
 *
 * A command counts once, at its client's node. Its execution time (execution_time.h) and the bytes
 * of the command and its reply are shared evenly among its keys. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_HOT_COUNT_H
#define RD_SERVER_CLIENTS_PUBSUB_HOT_COUNT_H

struct call;

/* The call is about to run: copies its keys. Without memory it is not counted. */
void hot_count_begin(struct call *call);

/* Its reply is written: counts it, and frees the copy. */
void hot_count_end(struct call *call);

/* Frees the copy. */
void hot_count_drop(struct call *call);

#endif
