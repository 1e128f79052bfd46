/* The disk of one simulated machine: the memory store, with the time that things take and with
 * crashes.
 *
 * Work is done in the order in which it was asked for, each piece taking its time; but reads of
 * single rows do not wait for commits and scans, nor these for them. When a piece is finished an
 * event of kind DISK_FINISHED comes out of the queue, and disk_arrive says what the node is to be told. What was asked for before a crash is never heard of again. Rows are those of
 * the node's effects. */
#ifndef RD_SIM_WORLD_PARTS_DISK_H
#define RD_SIM_WORLD_PARTS_DISK_H

#include "base/prng.h"
#include "replication/core/effects.h"
#include "replication/core/store_port.h"
#include "replication/values/ring/slot.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/queue.h"

enum disk_kind { DISK_FINISHED = 200 }; /* `a`: the lane */

enum disk_lane { DISK_ROWS, DISK_REST, DISK_LANES };

struct disk_conf {
    uint64_t get_min_us, get_mean_us;       /* a read takes min plus up to 2 * mean, uniformly */
    uint64_t commit_min_us, commit_mean_us; /* a commit likewise */
    uint32_t stall_ppm;                     /* so many operations in a million take ... */
    uint64_t stall_us;                      /* up to this much longer */
    uint64_t sync_us; /* a commit stays unsynced for up to this long; 0: `appendfsync always` */
};

/* What a crash leaves of the commits that were not yet durable. */
enum disk_crash {
    DISK_KEEPS_ALL,  /* only the process died; the system had them */
    DISK_KEEPS_SOME, /* the power failed: any number of the oldest */
    DISK_KEEPS_NONE
};

enum disk_work { DISK_GET, DISK_COMMIT, DISK_SCAN };

struct disk_completion {
    enum disk_work work;
    uint64_t token;
    enum rd_err err;
    struct blob
        *value; /* a reference that the receiver releases; NULL unless a read found something */
    struct scanned_row
        *rows; /* SCAN: `count` of them, owned together with their keys and values; NULL: none */
    size_t count;
    bool end;
};

struct disk {
    struct queue *queue;          /* borrowed */
    const struct disk_conf *conf; /* borrowed */
    struct store *store;          /* owned; faults are set on it directly */
    struct prng prng;
    uint32_t node;
    uint64_t life; /* of the process that uses it */
    uint64_t busy_until_us[DISK_LANES];
    uint64_t slow_us;        /* each piece of work takes up to so much longer */
    uint64_t slow_commit_us; /* and each commit just so much */
    uint64_t commits;        /* asked for so far */
    uint64_t failed_commits;
    uint64_t troubled_us; /* until then it was slow or has failed; 0: never */
    bool has_slow_syncs;
    bool is_failing;      /* errors are set on its store */
    uint64_t unsynced_us; /* when the oldest commit began that is not synced, if there is one */
    uint8_t hurt_slots[SLOT_COUNT / 8]; /* a bit for each: see trees_hurt_row */
};

/* Until when, in true time, it was slow or has failed. 0: never; UINT64_MAX: that lasts. */
static inline uint64_t disk_troubled_us(const struct disk *disk) {
    return disk->is_failing || disk->has_slow_syncs ? UINT64_MAX : disk->troubled_us;
}

/* An empty disk for machine `node`. Free with disk_free. */
void disk_init(struct disk *disk, struct queue *queue, const struct disk_conf *conf, uint32_t node,
               uint64_t seed);

/* Frees what the disk holds. */
void disk_free(struct disk *disk);

/* A process starts to use the disk. */
void disk_attach(struct disk *disk, uint64_t life);

/* Carries out an EFF_STORE_GET: the read is asked for. */
void disk_get(struct disk *disk, const struct effect *effect, uint64_t now_us);

/* Carries out an EFF_STORE_PUT: the row is in the open batch. */
void disk_put(struct disk *disk, const struct effect *effect);

/* Carries out an EFF_STORE_COMMIT. */
void disk_commit(struct disk *disk, uint64_t token, uint64_t now_us);

/* Carries out an EFF_STORE_SCAN. */
void disk_scan(struct disk *disk, const struct store_scan_args *order, uint64_t now_us);

/* Handles a DISK_FINISHED event of the process that uses the disk. Free with disk_completion_free. */
struct disk_completion disk_arrive(struct disk *disk, enum disk_lane lane);

/* Releases what a completion owns. */
void disk_completion_free(struct disk_completion *completion);

/* Lets the system do the sync that is due by now. Returns when the oldest commit began that has to
 * wait for the next one; UINT64_MAX if there is none, or `sync_us` is 0. */
uint64_t disk_write_back(struct disk *disk, uint64_t now_us);

/* The process, or the machine, dies. */
void disk_crash(struct disk *disk, enum disk_crash how);

#endif
