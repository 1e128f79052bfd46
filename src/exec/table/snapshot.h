/* Snapshots: the keys of a transaction as bytes, so that a long script can run on a copy of them.
 *
 *     home replica                        client's node
 *     snapshot_take      -- snapshot -->  snapshot_load, the script runs,
 *     snapshot_apply     <-- changes --   snapshot_changes
 *
 * The changes name the version of each key that the script has seen, and take effect only if all
 * keys still have it. Both formats may come from a peer, so nothing in them is taken on trust. */
#ifndef RD_EXEC_TABLE_SNAPSHOT_H
#define RD_EXEC_TABLE_SNAPSHOT_H

#include "replication/core/rmw_port.h"

/* A loaded snapshot. Zeroed: it has no keys. */
struct snapshot {
    struct rmw_place *places;     /* owned, by key; they borrow the bytes that were loaded */
    struct snapshot_source *from; /* owned, one for each place */
    size_t count;
};

/* About how long it takes to copy the place to a client's node and its changes back, as bytes of
 * nodes. With more than SNAPSHOT_MOST_COST the copying alone would hold up the owner for longer
 * than a script may. */
uint64_t snapshot_cost(const struct rmw_place *place);
#define SNAPSHOT_MOST_COST (UINT64_C(4) << 20)

/* Appends the snapshot of `count` places. Errors: RD_ENOMEM; RD_ETOOLARGE: it has more than
 * TRANSACTION_MOST_REPLY bytes. */
enum rd_err snapshot_take(const struct rmw_place *places, size_t count, struct buf *out);

/* Fills `out`, which is zeroed, and is to be freed also after an error. Borrows `bytes` until then.
 * Errors: RD_ENOMEM, RD_EREFUSED. */
enum rd_err snapshot_load(struct resp_slice bytes, struct snapshot *out);

/* Appends what has changed since it was loaded; nothing if no key has. Errors: as snapshot_take. */
enum rd_err snapshot_changes(const struct snapshot *snapshot, struct buf *out);

/* Makes the changes to the places, which are those of the snapshot, and borrow `changes` from now
 * on. *applied is false, and the places are untouched, if any was written in between. Errors:
 * RD_ENOMEM, RD_EREFUSED. */
enum rd_err snapshot_apply(struct resp_slice changes, struct rmw_place *places, size_t count,
                           bool *applied);

/* Frees what it owns. */
void snapshot_free(struct snapshot *snapshot);

#endif
