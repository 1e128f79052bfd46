/* Estimates how much smaller a table would get if a memtable were merged into it, without merging.
 *
 * A memtable does not know how long the rows were that it hides. Where the old or the new row is
 * long, memory tells: so a single large value that was deleted is never missed. Of the other rows
 * a sample is read from the table. Nobody waits for the disk: a step is repeated until the system
 * has brought its blocks. */
#ifndef RD_STORE_BLOCKS_ENGINE_SAVINGS_H
#define RD_STORE_BLOCKS_ENGINE_SAVINGS_H

#include "store/memtable/memtable.h"
#include "store/table/table.h"

/* Zeroed: nothing has been looked at. */
struct savings {
    size_t row;       /* of the memtable, the next one */
    size_t stride;    /* one row in so many is in the sample */
    int64_t bytes;    /* of rows, before compression; negative: the table would grow */
    unsigned repeats; /* of the next step */
};

/* Adds up to a few thousand rows of `mem` to the estimate. True: it is complete. Rows may be put
 * between two calls; after a merge it has to begin anew. */
bool savings_step(struct savings *savings, const struct memtable *mem, struct table *table);

#endif
