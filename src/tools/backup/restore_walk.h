/* A walk over the keys of several backups. What they have of a key, as replicas and as hints, is
 * merged into one object, so a deletion that one of them knows of counts for all. Of a collection
 * with nodes, memory holds only what the other backups add to the first one. */
#ifndef RD_TOOLS_BACKUP_RESTORE_WALK_H
#define RD_TOOLS_BACKUP_RESTORE_WALK_H

#include "store/tree_pieces.h"
#include "tools/backup/restore.h"
#include "tools/transfer/transfer.h"

/* Keys have the names under which they are stored (replication/values/ring/database.h). */
struct key_taker {
    bool (*wants)(struct transfer *transfer, struct resp_slice key);
    /* Borrows the object, and may change it; `reader` has its nodes. After an error the key is
     * listed as left out. */
    enum rd_err (*take)(struct transfer *transfer, struct resp_slice key, struct object *object,
                        struct tree_reader *reader);
};

/* Gives the taker each key that it wants, and shows the progress. Ends early if the transfer stops,
 * and stops it if a backup cannot be read. */
void restore_walk(const struct restore *restore, struct transfer *transfer,
                  const struct key_taker *taker);

#endif
