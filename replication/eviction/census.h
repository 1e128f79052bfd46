/* Keeps the key records of a node (core/usage/key_usage.h) in step with its store.
 *
 * One scan of the store counts the rows that are there when a limit is set. From its start on each
 * row is counted as it is written. The scan leaves such keys alone, since its row may be older. */
#ifndef RD_REPLICATION_EVICTION_CENSUS_H
#define RD_REPLICATION_EVICTION_CENSUS_H

#include "replication/core/core.h"

/* Zeroed but for `core`: nothing has been counted. */
struct census {
    struct core *core;  /* borrowed */
    bool is_started;    /* rows are counted as they are written */
    bool is_complete;   /* and the scan is over */
    bool has_old_keys;  /* it has found some, whose reads this node has not seen */
    uint64_t oldest_ms; /* when the first of those was written */
    uint64_t batch;     /* the scan waits until this one is stored */
    uint64_t token;     /* of the last page that was asked for */
    uint64_t ask_us;    /* when to ask for the next one, or for that one again */
    uint16_t slot;      /* the scan goes on behind this row */
    struct blob *after; /* owned; NULL: from the start */
};

/* Forgets all that was counted, and frees it. */
void census_reset(struct census *census);

/* Starts or continues the scan, if that is due. */
void census_run(struct census *census);

/* A page of a scan with SCAN_CENSUS. */
void census_scanned(struct census *census, uint64_t token, enum rd_err err,
                    const struct scanned_row *rows, size_t count, bool end);

/* Counts the rows that are about to be stored: the effects from index `first` on. */
void census_count_writes(struct census *census, size_t first);

#endif
