/* Moves the keys of a prefix to their new names, while it is spread or brought back
 * (replication/values/ring/spread_record.h). Each node has one mover. The server and the simulator
 * both run it, on top of the node's ordinary requests.
 *
 * A command has its keys moved before it uses them. One member also *sweeps*: it moves all other
 * keys, and then ends the change. move_set.h has its port and its waiters. */
#ifndef RD_EXEC_TABLE_SPREAD_MOVER_H
#define RD_EXEC_TABLE_SPREAD_MOVER_H

#include "exec/table/spread/move_set.h"

struct mover; /* opaque */

/* Returns a mover that borrows `node`, and copies `port`. NULL without memory. */
struct mover *mover_new(const struct node *node, const struct mover_port *port);

/* Frees it; nobody is called. NULL is ignored. */
void mover_free(struct mover *mover);

/* ---- for commands ---------------------------------------------------------------------------- */

/* The record by which this node's commands name their keys; borrowed for the mover's life. It
 * changes only in mover_take_record, and so not in the midst of a step. */
const struct spread_record *mover_record(const struct mover *mover);

/* Has `key` (copied) moved, a stored name that commands use and whose rule moves. Failures are
 * retried for some seconds. All who ask for a key meanwhile share one move. Error: RD_ENOMEM. */
enum rd_err mover_ask(struct mover *mover, struct resp_slice key, struct move_waiter *waiter);

/* The waiter is not called any more. It need not be waiting. */
void mover_forget(struct move_waiter *waiter);

/* During a hold: all commands that may use a held key have ended, and none will begin or ask for a
 * move until the record changes. It may be said more than once. */
void mover_note_quiet(struct mover *mover);

/* Keeps the sweep off, or lets it begin anew. Moves that have begun go on. */
void mover_pause(struct mover *mover, bool is_paused);

/* True if a move has yet to end. */
bool mover_has_moves(const struct mover *mover);

/* ---- for the driver -------------------------------------------------------------------------- */

/* Takes the node's record, upon NOTICE_SPREAD. False: it is the same as before. */
bool mover_take_record(struct mover *mover);

/* Takes the answer to a request; its object may be changed. */
void mover_on_reply(struct mover *mover, uint64_t tag, struct client_reply *reply);

/* Goes on with the sweep, upon NOTICE_SPREAD_SLICE. */
void mover_on_slice(struct mover *mover);

#define MOVER_TICK_US 20000

/* To be called about each MOVER_TICK_US while mover_is_busy. */
void mover_tick(struct mover *mover);

/* True while keys move, or a move has yet to end. */
bool mover_is_busy(const struct mover *mover);

struct mover_progress {
    uint64_t keys_moved; /* by this process, since keys last began to move */
    bool is_sweeping;    /* this node moves the keys that no command has asked for */
    const char *trouble; /* why a part of its sweep has to be repeated; or empty. Borrowed */
};

/* Says how far this node has got. */
struct mover_progress mover_progress(const struct mover *mover);

#endif
