/* The reserve: disk space that a store keeps so that it can always delete.
 *
 * Deleting writes, too: tombstones, and the compaction that drops the old rows. So the store
 * reports the disk as full while it still has the space for that, and the node then refuses writes
 * that add data. The space is allocated to a file, which keeps other programs from taking it. While
 * the store works on a disk that is low it frees a part of the file, and allocates it again later.
 *
 * The reserve is what the engine needs to finish its work (struct disk_demand), plus 16 MB, twice
 * the largest row that was written, and what tombstones would take more than the keys do. A store
 * whose rows are limited to less than 256 MB has less than those 16. */
#ifndef RD_STORE_RESERVE_H
#define RD_STORE_RESERVE_H

#include <stdint.h>

#include "replication/core/store_port.h"
#include "store/common/batch.h"

#define RESERVE_FILE "data.reserve"

/* What an engine says of itself. */
struct disk_demand {
    uint64_t pending_bytes;  /* to bring all commits into its table, and to compact a part of it */
    uint64_t reusable_bytes; /* free inside its files */
    bool overwrites_log;     /* in place, unless a snapshot has it, */
    uint64_t log_bytes;      /* and the size of that file */
    uint64_t copied_bytes;   /* that it will overwrite, if that may take new space; else 0 */
    uint64_t live_keys;
    double packed_share; /* of their bytes that rows take with zstd; 0: it does not use that */
    bool is_busy;        /* it is writing in the background */
};

struct reserve {
    int dir_fd; /* -1: the store has no disk */
    int fd;     /* of the file; -1: it is not open */
    bool is_on_btrfs;
    enum disk_state state;
    uint64_t limit_bytes; /* of the rows, as in store_set_limit; 0: there is none */

    /* As of the last measurement. */
    uint64_t measured_us;
    uint64_t total_bytes, free_bytes; /* of the file system; both 0 if it does not tell */
    uint64_t held_bytes;              /* in the file */
    uint64_t pending_bytes;           /* of the engine, beyond its reusable bytes */
    uint64_t copied_bytes;            /* the part of that which is for copy-on-write */
    uint64_t spare_bytes;             /* what is left of those */
    uint64_t needed_bytes;            /* the reserve */
    uint64_t available_bytes;         /* can be written before the disk counts as full */
    double packed_share;              /* as in struct disk_demand */

    uint64_t written_bytes; /* since then, about */
    bool has_worked;        /* since then */
    uint64_t worked_us, released_us, adjusted_us;
    uint64_t largest_row_bytes;
    double tombstone_bytes; /* that a tombstone takes more than its key, as a moving average */
    unsigned samples;       /* in that */
};

/* Prepares a reserve without a disk, on which all other functions do nothing. */
void reserve_init(struct reserve *reserve);

/* Attaches it to the folder `dir`, which the caller has locked. On a full disk it frees enough
 * that the store can start. A folder that cannot be opened has no reserve. */
void reserve_open(struct reserve *reserve, const char *dir);

/* Allocates the file again, if there is one, and closes it. */
void reserve_close(struct reserve *reserve);

/* Asks the file system, and sets `state` and the figures. */
void reserve_measure(struct reserve *reserve, const struct disk_demand *demand);

/* True if it is time to measure and to call reserve_adjust. */
bool reserve_is_due(const struct reserve *reserve, uint64_t now_us);

/* True if so much was written since the last measurement that it may not hold any more. */
bool reserve_is_outdated(const struct reserve *reserve);

/* After a measurement: gives the file the size that it should have. */
void reserve_adjust(struct reserve *reserve);

/* After reserve_measure: shrinks a file that is far too large, though the store is at work. Does
 * nothing on a disk that is low. */
void reserve_trim(struct reserve *reserve);

/* Of keys and values. */
struct batch_size {
    uint64_t bytes, largest_bytes; /* of all rows; of one */
    bool has_live;
    bool has_data; /* not only meta rows */
};

/* Counts a batch that is about to be committed. */
struct batch_size reserve_note_batch(struct reserve *reserve, const struct batch *batch);

/* False if there is no space both to log such a batch and to bring it into the table. Once it was
 * logged, nothing could be merged any more. The last of the reserve is for tombstones only. */
bool reserve_admit(struct reserve *reserve, struct batch_size size);

/* True if more than a quarter of the reserve is in use. */
bool reserve_is_drawn_on(const struct reserve *reserve);

/* True if half of the space for logging deletions is in use. */
bool reserve_is_spent(const struct reserve *reserve);

/* The store is about to write rows: frees the space for that if the disk is low. */
void reserve_note_work(struct reserve *reserve);

/* A file has been cut for space that is needed now. Waits until that is free, which on btrfs takes
 * a sync. */
void reserve_collect(struct reserve *reserve);

/* Frees half of the file, after a write has found no space. False: nothing became free. Some file
 * systems count blocks even for an empty file. */
bool reserve_release(struct reserve *reserve);

/* `usual_bytes`, or less if the rows are limited to a small size. */
uint64_t reserve_fit(const struct reserve *reserve, uint64_t usual_bytes);

/* The size for a memtable or a log that would have `usual_bytes` on a large disk. */
uint64_t reserve_scale(const struct reserve *reserve, uint64_t usual_bytes);

#endif
