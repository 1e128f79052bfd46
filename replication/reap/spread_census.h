/* The walk that counts a node's spread keys by database (core/usage/spread_counts.h).
 *
 * It runs in the background when the node starts with a spread prefix or gets its first one, after
 * a flush of scattered keys, and after the store has failed a commit or lost rows. */
#ifndef RD_REPLICATION_REAP_SPREAD_CENSUS_H
#define RD_REPLICATION_REAP_SPREAD_CENSUS_H

#include "replication/core/core.h"
#include "replication/values/ring/spread_record.h"

/* Zeroed: it has not begun. */
struct spread_census {
    uint64_t token;     /* of the last page that was asked for */
    uint64_t ask_us;    /* monotonic: no page is asked for before */
    uint16_t last_slot; /* of that page */
    uint64_t batch;     /* the walk waits until the store has this one */
    uint64_t losses;    /* of the store, when the walk began */
};

/* Begins, continues or ends the counting. To be called in each tick and slice of the budget. */
void spread_census_tick(struct spread_census *census, struct core *core,
                        const struct spread_record *spread);

/* A page of a scan with SCAN_SPREAD. */
void spread_census_scanned(struct spread_census *census, struct core *core, uint64_t token,
                           enum rd_err err, const struct scanned_row *rows, size_t count, bool end);

#endif
