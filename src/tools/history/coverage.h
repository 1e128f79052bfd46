/* Which cuts of a history (cut.h) can be restored, and how much time they cover.
 *
 * Complete cuts that follow each other within CUT_GAP_MS make a *period*. The *covered time* is the
 * sum of the periods' lengths, so neither a gap nor a jump of the clock adds to it. */
#ifndef RD_TOOLS_HISTORY_COVERAGE_H
#define RD_TOOLS_HISTORY_COVERAGE_H

#include "store/common/types.h"
#include "tools/history/cut.h"

/* Of cuts in the order of the logs. A zeroed one has none. */
struct coverage {
    uint64_t first_ms, last_ms; /* the times of the first and the last */
    uint64_t covered_ms;
};

/* True if a cut with that time would go on with the last period. */
bool coverage_continues(const struct coverage *coverage, uint64_t time_ms);

/* Adds the next complete cut. */
void coverage_add(struct coverage *coverage, uint64_t time_ms);

/* Looks for the backups that cuts need. A copy of a running history may lack the newest ones.
 * Begins zeroed but for the first field. */
struct backup_lookup {
    const char *folder; /* borrowed: of the history */
    /* Which file was last found missing. */
    char reason[STORE_REASON_BYTES];
    struct buf known; /* private: the last answer for each node */
};

/* False if a file is missing that a counting part of the cut needs. */
bool backup_lookup_finds(struct backup_lookup *lookup, const struct cut *cut);

/* Frees its memory. */
void backup_lookup_free(struct backup_lookup *lookup);

#endif
