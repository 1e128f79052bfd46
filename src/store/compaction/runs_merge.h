/* Merging objects into sections: each section that gets rows gets a new run. */
#ifndef RD_STORE_COMPACTION_RUNS_MERGE_H
#define RD_STORE_COMPACTION_RUNS_MERGE_H

#include "store/compaction/merge_job.h"
#include "store/compaction/runs_plan.h"

/* Fills `out`, which is empty, with the runs of `old` and the job's rows, and writes the indexes
 * that are missing. `old` is a copy that no reader has, with at least one section: its garbage is
 * counted up. Errors as table_merge_rows; `out` is then still to be dropped. */
enum rd_err runs_merge(const struct merge_job *job, struct runs_policy *policy,
                       struct sections *old, struct sections *out);

#endif
