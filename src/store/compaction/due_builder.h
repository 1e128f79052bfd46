/* Writing the due list of a run (due_list.h), whose rows come in the order of their places. After
 * an error the builder can only be freed. */
#ifndef RD_STORE_COMPACTION_DUE_BUILDER_H
#define RD_STORE_COMPACTION_DUE_BUILDER_H

#include "store/block/block_file.h"
#include "store/table/due_list.h"

/* Zeroed at first, but for the first two. */
struct due_builder {
    struct block_writer *writer; /* borrowed */
    size_t part_bytes;           /* a part is written when its entries take so much memory */
    struct buf items, tails;     /* of the entries that are in no part yet */
    struct buf spare;            /* room to sort them */
    struct buf blocks;           /* that are written, as struct due_block */
};

/* Frees its memory, and forgets the list that is not finished; it can be used again. */
void due_builder_free(struct due_builder *builder);

/* Adds a row that has a due time. Errors as block_write. */
enum rd_err due_builder_put(struct due_builder *builder, const struct block_row *row);

/* Fills `out`, which is empty, and is ready for the next list. Errors as block_write. */
enum rd_err due_builder_finish(struct due_builder *builder, struct due_list *out);

#endif
