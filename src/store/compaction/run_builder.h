/* Writing a sorted run, row by row. After an error the builder can only be freed. */
#ifndef RD_STORE_COMPACTION_RUN_BUILDER_H
#define RD_STORE_COMPACTION_RUN_BUILDER_H

#include "store/block/block_builder.h"
#include "store/compaction/due_builder.h"
#include "store/table/run.h"

struct run_builder {
    struct block_builder blocks;
    struct due_builder due;
    struct sorted_run *run; /* NULL until the first row */
    struct buf places;      /* of its rows, as uint64_t, for the filter */
};

/* Prepares `builder`, which stays where it is. `writer` is borrowed. It sorts about `sort_bytes` of
 * due times at once. */
void run_builder_init(struct run_builder *builder, struct block_writer *writer, size_t sort_bytes);

/* Frees its memory, and the run that is not finished; it can be used again. */
void run_builder_free(struct run_builder *builder);

/* Adds the next row. `sole`, unless NULL, is a block that has just this row, and no row of the same
 * place follows: it is then taken over and not written again. Errors as block_write. */
enum rd_err run_builder_put(struct run_builder *builder, const struct block_row *row,
                            const struct block_ref *sole);

/* Ends the run, and is ready for the next. `*out` is a reference, or NULL if there were no rows;
 * its index is still to be written. Errors as block_write. */
enum rd_err run_builder_finish(struct run_builder *builder, struct sorted_run **out);

#endif
