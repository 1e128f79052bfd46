/* The progress of converting collections from the paged format of old releases to trees
 * (compat/owner/conversions.h). `struct owners` embeds it. */
#ifndef RD_REPLICATION_OWNER_COMMON_CONVERSIONS_STATE_H
#define RD_REPLICATION_OWNER_COMMON_CONVERSIONS_STATE_H

#include "base/blob.h"

struct conversion_job;

/* Zeroed: nothing is known. */
struct conversions {
    struct conversion_job *jobs, *urgent; /* owned: hash tables, in the order of arrival */
    size_t job_bytes;
    bool has_open_job;          /* the first of `jobs` has a step under way */
    uint64_t resume_us;         /* monotonic, like the others: no job is begun before */
    uint64_t adopting_until_us; /* until then an old disk may bring further pages */
    struct conversion_sweep {
        bool is_wanted;    /* even if `is_clean` */
        bool is_clean;     /* the last one has found nothing */
        bool has_row;      /* the store has been told that, or is going to be */
        bool is_unstored;  /* the store is still to be told */
        bool is_under_way; /* it has come to `slot` and `after`, */
        bool has_found;    /* and has found something so far */
        uint16_t slot;
        struct blob *after; /* a reference, or NULL */
        uint64_t token, ask_us;
    } sweep;
};

#endif
