/* The verdict on each prefix of `spread-rehearsal`, from what all members have counted. Both
 * `redynamo-tools status` and the status page show it. */
#ifndef RD_HEALTH_REHEARSALS_H
#define RD_HEALTH_REHEARSALS_H

#include "health/report.h"
#include "health/spread_text.h"

#define VERDICT_EXAMPLE_BYTES 400
#define VERDICT_TEXT_BYTES 1280

/* Texts are safe to print. */
struct rehearsal_verdict {
    uint32_t database;
    char prefix[SPREAD_TEXT_PREFIX_BYTES];
    int64_t commands;                    /* that have used the prefix */
    int64_t conflicts;                   /* of these would fail */
    int64_t split;                       /* would no longer be one step */
    char example[VERDICT_EXAMPLE_BYTES]; /* of a conflict; empty: there is none */
    char text[VERDICT_TEXT_BYTES];       /* all of this, in whole sentences */
};

/* Where a pass over the prefixes stands. Begins zeroed. */
struct rehearsal_cursor {
    size_t member, line;
};

/* Finds the next prefix that any member rehearses. False: there is none. */
bool rehearsals_next(const struct cluster_report *report, struct rehearsal_cursor *cursor,
                     struct rehearsal_verdict *out);

#endif
