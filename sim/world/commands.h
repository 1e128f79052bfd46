/* Real commands in the simulated world: what a server does between a client's words and its node,
 * with the same library (src/exec). For the world, and for checkers that run commands
 * again.
 *
 * An op's `command` is a line as redis-cli takes it, or several lines for a transaction. It becomes
 * one request. A read that finds a collection too long for it becomes a second one, which has the
 * command computed at a home replica. Scripts must name all their keys.
 *
 * The order that a node gets has the op's tag behind it. The core passes orders on unread, so each
 * computation, on whichever machine, is noted in its op. Checkers thus know exactly what a request
 * without an answer may have done. */
#ifndef RD_SIM_WORLD_COMMANDS_H
#define RD_SIM_WORLD_COMMANDS_H

#include "exec/table/command_table.h"
#include "replication/core/rmw_port.h"
#include "sim/world/history.h"

struct script_engine;

/* What all machines of a world compute with. */
struct commands {
    bool has_long_scripts; /* each asks for a job */
    bool is_in_job;        /* one is running */
    struct command_index index;
    struct script_engine *engine; /* owned */
    enum partitioner partitioner;
    uint64_t computations; /* so far */
};

/* `commands` must not move until commands_free. */
void commands_init(struct commands *commands, enum partitioner partitioner);

/* Frees what it owns. */
void commands_free(struct commands *commands);

/* Fills in the request of an op that has a `command` and a tag. Aborts if that is no valid one. */
void commands_prepare(const struct commands *commands, struct op *op);

/* The same, but as a transaction whatever the command is: for commands_run. */
void commands_prepare_transaction(const struct commands *commands, struct op *op);

/* Turns a CLIENT_READ of a command into a request that the owner computes. */
void commands_leave_to_owner(const struct commands *commands, struct op *op);

/* Computes an op of commands_prepare_transaction on in->keys, outside any world. Returns its
 * reply, a new blob. */
struct blob *commands_run(struct commands *commands, const struct op *op,
                          const struct rmw_input *in);

/* Gives an op with a tag a CLIENT_RMW that the product has packed. Borrows `request`. */
void commands_prepare_request(struct op *op, const struct client_request *request);

/* A hash of what is known of the keys without reading any more: strings, and how many elements
 * collections have. It does not depend on how they were written. */
uint64_t commands_input_digest(const struct rmw_input *in);

/* The op's command, but with the id that XADD has drawn according to `reply` (NULL: none), as Redis
 * gives it to its replicas. Returns a reference. */
struct blob *commands_with_drawn_id(const struct op *op, const struct blob *reply);

/* Computes an order of `history` on machine `node` at true time `now_us`. Errors: as rmw_fn. */
enum rd_err commands_compute(struct commands *commands, const struct history *history,
                             uint32_t node, uint64_t now_us, const struct rmw_input *in,
                             struct rmw_output *out);

/* The op's node, whose time is `now_ms`, has answered. Puts the command's reply into reply->reply
 * and returns true; or changes the op's request, which is to be made again, and returns false. */
bool commands_answer(const struct commands *commands, struct node *node, uint64_t now_ms,
                     struct op *op, struct client_reply *reply);

#endif
