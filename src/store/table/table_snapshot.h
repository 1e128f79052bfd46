/* A snapshot of the blocks engine: all its rows as of one moment, for a backup (backup_stream.h).
 *
 * The moment is the freeze of a memtable, since the table that comes of its merge has exactly the
 * commits before it. The snapshot is a copy of that table's block addresses, and later merges do
 * not write over these blocks. So it costs room on the disk, at most the size of the table, but no
 * work for each write.
 *
 *     NONE --want--> WANTED --freeze--> MERGING --take--> READY --release--> RELEASED --> NONE
 *
 * The store comes first: the snapshot is LOST if the disk has too little room, a merge fails, or a
 * block is damaged. Functions are for the engine's thread unless they say otherwise. */
#ifndef RD_STORE_TABLE_TABLE_SNAPSHOT_H
#define RD_STORE_TABLE_TABLE_SNAPSHOT_H

#include <stdatomic.h>

#include "store/table/table.h"

enum table_snapshot_state {
    SNAPSHOT_NONE,
    SNAPSHOT_WANTED,
    SNAPSHOT_MERGING,
    SNAPSHOT_READY,
    SNAPSHOT_LOST,
    SNAPSHOT_RELEASED /* its memory is still to be freed */
};

/* A zeroed one is NONE. */
struct table_snapshot {
    _Atomic enum table_snapshot_state state;
    struct table table; /* for scans only: it has no catalogue, and borrows the descriptor */
    struct table_scan scan;
    bool was_lost; /* the last one */
    void (*on_moment)(void *arg);
    void *arg;
};

/* Asks for a snapshot; `on_moment` is called at its moment, between two commits. False: the last
 * one was lost, and this one would most likely be too. The call after that tries again. */
bool table_snapshot_want(struct table_snapshot *snapshot, void (*on_moment)(void *arg), void *arg);

/* The active memtable is about to be frozen for a snapshot that is WANTED. */
void table_snapshot_freeze(struct table_snapshot *snapshot);

/* For the merger, when it has written `maps` (STORE_SPACES) and `sections` to the file
 * `fd`: makes them the snapshot if that is MERGING. `spare` bytes of the disk must stay free. */
void table_snapshot_take(struct table_snapshot *snapshot, const struct block_map *maps,
                         const struct sections *sections, int fd, uint64_t spare);

/* Gives up the snapshot, if there is one; for either thread. */
void table_snapshot_lose(struct table_snapshot *snapshot);

/* The next four are for one that was READY. Without `wait` they fail with RD_EINCOMPLETE where the
 * disk has to bring a block. It has been asked for that, and the call can be repeated. */

/* Begins a scan, and ends the one before. */
void table_snapshot_scan(struct table_snapshot *snapshot, const struct store_range *range);

/* Its next row, which may be an erasure; borrowed until the next one. Errors: RD_ENOTFOUND (there
 * are no more), RD_EAGAIN (the snapshot is LOST), RD_ENOMEM. */
enum rd_err table_snapshot_next(struct table_snapshot *snapshot, bool wait, struct block_row *out);

/* One row, borrowed until the next such call. Errors: RD_ENOTFOUND (also if it is damaged),
 * RD_EAGAIN (the snapshot is LOST), RD_ENOMEM. */
enum rd_err table_snapshot_get(struct table_snapshot *snapshot, const struct store_key *at,
                               bool wait, struct block_row *out);

/* Asks the disk for the block of a row that will be wanted. */
void table_snapshot_expect(const struct table_snapshot *snapshot, const struct store_key *at);

/* Ends what table_snapshot_want has begun. */
void table_snapshot_release(struct table_snapshot *snapshot);

/* Frees its memory, and makes it NONE; only while the merger is idle. */
void table_snapshot_free(struct table_snapshot *snapshot);

#endif
