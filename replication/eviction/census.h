/* Keeps the key records of a node (core/usage/key_usage.h) in step with its store.
 *
 * One scan of the store counts the rows that are there when a limit is set. From its start on each
 * row is counted as it is written. The scan leaves such keys alone, since its row may be older.
 *
 * Keys without a limit get no records, and their writes are not counted. When their size is asked
 * for, a second scan *measures* it, in the background. */
#ifndef RD_REPLICATION_EVICTION_CENSUS_H
#define RD_REPLICATION_EVICTION_CENSUS_H

#include "replication/core/core.h"
#include "replication/values/ring/spread_record.h"

/* How far a scan has come. */
struct census_scan {
    uint64_t token;     /* of the last page that was asked for */
    uint64_t ask_us;    /* when to ask for the next one, or for that one again */
    uint16_t slot;      /* it goes on behind this row */
    struct blob *after; /* owned; NULL: from the start of the slot */
    uint16_t last_slot; /* of the page */
};

/* Zeroed but for `core`: nothing has been counted. */
struct census {
    struct core *core;   /* borrowed */
    uint64_t last_token; /* of both scans */
    bool is_started;     /* rows are counted as they are written */
    bool is_complete;    /* and the scan is over */
    bool has_old_keys;   /* it has found some, whose reads this node has not seen */
    uint64_t oldest_ms;  /* when the first of those was written */
    uint64_t batch;      /* the scan waits until this one is stored */
    struct census_scan counting;

    bool is_measuring, has_measured;
    uint64_t began_us, measured_us; /* when the one under way, and the last whole one, began */
    uint64_t work_us;               /* that the measurement under way has taken, about */
    uint64_t rest_until_us;         /* none begins before */
    struct census_scan measuring;
};

/* Forgets all that was counted and measured, and frees it. */
void census_reset(struct census *census);

/* More databases count toward a limit: the scan begins again. The records stay. */
void census_widen(struct census *census);

/* Starts or continues the scan, if that is due. `spread` says where the keys may lie. */
void census_run(struct census *census, const struct spread_record *spread);

/* Begins a measurement at `now_us`, unless one is under way or recent. */
void census_want_sizes(struct census *census, uint64_t now_us);

/* Continues the measurement, if that is due. */
void census_measure(struct census *census);

/* A page of a scan with SCAN_CENSUS. */
void census_scanned(struct census *census, uint64_t token, enum rd_err err,
                    const struct scanned_row *rows, size_t count, bool end);

/* Counts the rows that are about to be stored: the effects from index `first` on. */
void census_count_writes(struct census *census, size_t first);

#endif
