/* Clones: processes that run with a copy of a member's disk, beside that member.
 *
 * A member that is linked with one process of an id refuses a second one. The second becomes a
 * *clone* if the first has answered a ping that was sent after the second came, and the second has
 * had no link since it dialled. So the late frames of a dead process make no clone, and of two
 * that start together only one can become one.
 *
 * A clone notes that in the row STORE_META "clone", and accepts no link until an operator sends it
 * DYNCLUSTER JOIN. It goes on dialling only to say what it is, so that the members can name it. */
#ifndef RD_REPLICATION_CLUSTER_PEERS_CLONES_H
#define RD_REPLICATION_CLUSTER_PEERS_CLONES_H

#include "replication/core/core.h"

#define CLONES_TEXT_BYTES (NODE_HOST_BYTES + 32)

/* Zeroed at first. Times are monotonic. */
struct clones {
    bool is_clone;                /* this node is one */
    bool flushed, synced;         /* `is_clone` as it was last written, and last synced */
    uint64_t unlinked_us;         /* when a ready link of this node last ended */
    struct node_id refuser;       /* after standing aside this node links with that one first, */
    uint64_t refuser_until_us;    /* unless it has not decided by then */
    char seen[CLONES_TEXT_BYTES]; /* the clone that this node has refused last, */
    uint64_t seen_until_us;       /* which counts as stopped from then on */
};

/* Reads the row, which is borrowed; NULL: there is none. */
void clones_load(struct clones *clones, const struct blob *row);

/* True if the row has to be written. */
static inline bool clones_are_dirty(const struct clones *clones) {
    return clones->is_clone != clones->synced;
}

/* Emits the row as part of a batch, which has to be synced. False: no memory. */
bool clones_flush(struct clones *clones, struct core *core);

/* A clone of node `id`, which listens for peers at `host` and `port`, has been refused. */
void clones_note(struct clones *clones, uint64_t now_us, const struct node_id *id, const char *host,
                 uint16_t port);

/* "ID at HOST:PORT" of a clone that still dials, or "". Borrowed until the next step. */
const char *clones_seen(const struct clones *clones, uint64_t now_us);

#endif
