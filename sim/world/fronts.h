/* What stands in front of each node while prefixes are spread, as the server does: it names a
 * command's key by the record, holds the command during a hold, and has its key moved first. It
 * runs the server's own mover (exec/table/spread/mover.h), each of whose requests is an op of the
 * history.
 *
 * All commands are of FRONTS_DATABASE, and their one key is their first argument. */
#ifndef RD_SIM_WORLD_FRONTS_H
#define RD_SIM_WORLD_FRONTS_H

#include "exec/table/spread/mover.h"
#include "sim/world/world.h"

#define FRONTS_DATABASE 1
#define FRONTS_ALL UINT32_MAX

enum front_call_state { FRONT_CALL_HELD, FRONT_CALL_MOVES, FRONT_CALL_RUNS, FRONT_CALL_ENDED };

/* A client's command. It lives as long as the fronts. */
struct front_call {
    struct move_waiter waiter; /* first: the one stands for the other */
    struct fronts *fronts;
    struct front_call *next;
    uint32_t node;
    enum front_call_state state;
    bool was_held;
    enum rd_err err;      /* ENDED; RD_ECLOSED: its node has died */
    struct op *op;        /* NULL: it has not been given to the node, and so has not run */
    struct blob *command; /* owned, like the next two */
    struct buf key;       /* as it is stored */
    struct buf reply;     /* ENDED with RD_OK: as reply_text writes it, with a terminating zero */
};

struct fronts; /* opaque */

/* Takes the world's hooks. Free with fronts_free, after which the world must not run. */
struct fronts *fronts_new(struct world *world);
void fronts_free(struct fronts *fronts);

/* A client sends a command to machine `node`. */
struct front_call *fronts_send(struct fronts *fronts, uint32_t node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Sends a CLIENT_SPREAD or CLIENT_UNSPREAD of `prefixes`, which are separated by spaces. */
struct op *fronts_change(struct fronts *fronts, uint32_t node, enum client_op kind,
                         const char *prefixes);

/* The mover of a machine; NULL if it is off. Borrowed until the world runs. */
struct mover *fronts_mover(struct fronts *fronts, uint32_t node);

/* With `may` false no sweep gets its keys listed, so only commands move keys. */
void fronts_let_sweep(struct fronts *fronts, bool may);

/* Gives all movers this max-transaction-size. At first there is none. */
void fronts_limit_size(struct fronts *fronts, uint64_t bytes);

/* After `count` more requests of its mover, the next ones do not reach the node until this is
 * called again; FRONTS_ALL: all do. */
void fronts_let_pass(struct fronts *fronts, uint32_t node, uint32_t count);

/* How many requests of that kind the movers have made. */
uint64_t fronts_count(const struct fronts *fronts, enum client_op kind);

/* How many of them had the value of a large key (exec/table/spread/key_move.h). */
uint64_t fronts_large_copies(const struct fronts *fronts);

#endif
