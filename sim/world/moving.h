/* A simulated client's MOVE, or its RENAME or RENAMENX to another slot. It runs the server's own
 * code (exec/table/transactions/cross_slot.h). Each of its requests is an op of the history. */
#ifndef RD_SIM_WORLD_MOVING_H
#define RD_SIM_WORLD_MOVING_H

#include "exec/table/transactions/cross_slot.h"
#include "sim/world/world.h"

struct moving {
    /* Stands for the command, and is not in the history. Its result is ":1" or ":0". It stays
     * without an answer if its node dies. */
    struct op whole;
    struct cross_slot move;
    struct op **requests; /* borrowed from the history; all but CLIENT_CONTINUE */
    size_t count, cap;
    /* The rest is private. */
    struct world *world;
    struct buf source, target;
    struct resp_slice argv[3];
    uint32_t asked; /* the key of the request in flight */
    struct client_reply reply;
};

/* Begins `request->command`, with the node, client, database and pipeline of `request`. Returns
 * what moving_free frees. */
struct moving *moving_begin(struct world *world, const struct op *request);

/* Goes on if the request in flight has been answered. */
void moving_advance(struct moving *moving);

/* True if it has neither ended nor died with its node. */
bool moving_is_open(const struct moving *moving);

/* Frees it; NULL is ignored. Its request in flight must not be answered any more. */
void moving_free(struct moving *moving);

#endif
