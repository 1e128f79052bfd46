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

#include "store/page.h"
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
    bool was_lost;      /* the last one */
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

/* As store_ops.scan, of one that was READY; with range->places any row may be an erasure
 * (RD_ENOTFOUND). Errors: RD_EAGAIN (it is LOST), RD_ENOMEM. */
enum rd_err table_snapshot_scan(struct table_snapshot *snapshot, const struct store_range *range,
                                const struct store_key *behind, size_t max_rows, size_t max_bytes,
                                struct page *page);

/* One row of one that was READY; `*out` is a new reference. Errors: RD_ENOTFOUND (also if it is
 * damaged), RD_EAGAIN (the snapshot is LOST), RD_ENOMEM. */
enum rd_err table_snapshot_get(struct table_snapshot *snapshot, const struct store_key *at,
                               struct blob **out);

/* Ends what table_snapshot_want has begun. */
void table_snapshot_release(struct table_snapshot *snapshot);

/* Frees its memory, and makes it NONE; only while the merger is idle. */
void table_snapshot_free(struct table_snapshot *snapshot);

#endif
