/* A walk over the keys of several backups. What they have of a key, as replicas and as hints, is
 * merged into one object, so a deletion that one of them knows of counts for all. Of a collection
 * with nodes, memory holds only what the other backups add to the first one.
 *
 * A walk can go over several *states* of one cluster side by side, each with its own backups. */
#ifndef RD_TOOLS_RESTORE_RESTORE_WALK_H
#define RD_TOOLS_RESTORE_RESTORE_WALK_H

#include "store/tree_pieces.h"
#include "tools/restore/restore.h"
#include "tools/transfer/transfer.h"

#define RESTORE_WALK_STATES 4

/* What one state has of a key. */
struct key_state {
    struct object object;      /* empty: nothing */
    struct tree_reader reader; /* has its nodes */
    bool is_damaged;           /* some of its elements are lost in all backups */
    uint64_t truncation;       /* the stamp of the last one of its database; 0: none */
};

/* Keys have the names under which they are stored (replication/values/ring/database.h). */
struct key_taker {
    bool (*wants)(struct transfer *transfer, struct resp_slice key);
    /* Borrows one key_state for each state, and may change their objects. After an error the key is
     * listed as left out. */
    enum rd_err (*take)(struct transfer *transfer, struct resp_slice key, struct key_state *states);
};

/* Gives the taker each key that it wants of `count` states, and shows the progress. Ends early if
 * the transfer stops, and stops it if a backup cannot be read. */
void restore_walk(const struct restore *states, size_t count, struct transfer *transfer,
                  const struct key_taker *taker);

#endif
