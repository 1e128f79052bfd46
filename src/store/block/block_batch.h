/* Several blocks read in one system call.
 *
 * A block that the system has in memory is there in a microsecond, and the way into the kernel and back takes as long again. Who knows what is
 * going to be read has it brought here, all at once (io_uring), and finds it a moment later. Where the kernel has no such thing, or forbids it, nothing is
 * ever found here, and blocks are read one by one.
 */
#ifndef RD_STORE_BLOCK_BLOCK_BATCH_H
#define RD_STORE_BLOCK_BLOCK_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "store/block/block_map.h"

#define BLOCK_BATCH_MAX 64

/* A row whose block is wanted. */
struct block_wish {
    uint64_t place;              /* row_place */
    const struct block_ref *ref; /* borrowed */
};

struct block_batch; /* opaque */

/* Prepares to read from the file `fd`, which is borrowed. Free with block_batch_free. Error: RD_ENOMEM. */
enum rd_err block_batch_new(int fd, struct block_batch **out);

/* Frees and nulls; NULL is fine. */
void block_batch_free(struct block_batch **batch);

/* Reads the blocks of these rows, at most BLOCK_BATCH_MAX, in place of those of the last call. One that is longer than BLOCK_LONG_BYTES, or that a disk would have to
 * bring, is left out. */
void block_batch_read(struct block_batch *batch, const struct block_wish *wishes, size_t count);

/* What the last call has read for the row of `place`, and in `*ref` where it should have been: to be checked (block_open), both borrowed until the next call. NULL: nothing. Rows are
 * found fastest in the order in which they were wished for. */
const uint8_t *block_batch_find(struct block_batch *batch, uint64_t place,
                                const struct block_ref **ref);

/* Forgets all blocks: rows have others now. */
void block_batch_forget(struct block_batch *batch);

#endif
