/* Merging rows into a flat map: each block that gets a row is written anew. */
#ifndef RD_STORE_COMPACTION_FLAT_MERGE_H
#define RD_STORE_COMPACTION_FLAT_MERGE_H

#include "store/compaction/merge_job.h"

/* Fills `out`, which is empty, with the blocks of `old` and the job's rows; the two share lists.
 * Errors as table_merge_rows; `out` is then still to be dropped. */
enum rd_err flat_merge(const struct merge_job *job, const struct block_map *old,
                       struct block_map *out);

#endif
