/* Several blocks read in one system call; see block_batch.h.
 *
 * Between two calls the ring is empty. Each read has RWF_NOWAIT, so the kernel answers it while it is submitted, and never later.
 */
#include "store/block/block_batch.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <stdlib.h>

#include "store/block/block.h"

#define LINE_BYTES 64

struct block_batch {
    struct io_uring ring;
    bool joint; /* there is a ring */
    int fd;
    size_t count;
    size_t next;                            /* behind the one that was found last */
    uint64_t places[BLOCK_BATCH_MAX];       /* of the rows */
    struct block_ref refs[BLOCK_BATCH_MAX]; /* of their blocks; bytes 0: it was left out */
    uint32_t at
        [BLOCK_BATCH_MAX]; /* where they are in `room`: close together, which keeps them in the processor's cache */
    uint8_t room[BLOCK_BATCH_MAX * BLOCK_LONG_BYTES];
};

enum rd_err block_batch_new(int fd, struct block_batch **out) {
    struct block_batch *batch = malloc(sizeof *batch);
    if (batch == NULL) {
        return RD_ENOMEM;
    }
    batch->fd = fd;
    batch->count = batch->next = 0;
    batch->joint = io_uring_queue_init(BLOCK_BATCH_MAX, &batch->ring, 0) == 0;
    *out = batch;
    return RD_OK;
}

void block_batch_free(struct block_batch **batch) {
    if (*batch != NULL && (*batch)->joint) {
        io_uring_queue_exit(&(*batch)->ring);
    }
    free(*batch);
    *batch = NULL;
}

static void take_answers(struct block_batch *batch, size_t *missing) {
    struct io_uring_cqe *done;
    unsigned head;
    unsigned count = 0;
    io_uring_for_each_cqe(&batch->ring, head, done) {
        struct block_ref *ref = &batch->refs[done->user_data];
        if (done->res < 0 || (uint32_t)done->res < block_stored(ref)) {
            ref->bytes = 0;
        }
        count++;
    }
    io_uring_cq_advance(&batch->ring, count);
    *missing -= count;
}

void block_batch_forget(struct block_batch *batch) {
    batch->count = batch->next = 0;
}

void block_batch_read(struct block_batch *batch, const struct block_wish *wishes, size_t count) {
    size_t missing = 0;
    uint32_t used = 0;
    assert(count <= BLOCK_BATCH_MAX);
    block_batch_forget(batch);
    for (size_t i = 0; i < count && batch->joint; i++) {
        const struct block_ref *ref = wishes[i].ref;
        if (block_stored(ref) <= BLOCK_LONG_BYTES) {
            struct io_uring_sqe *entry = io_uring_get_sqe(&batch->ring);
            io_uring_prep_read(entry, batch->fd, batch->room + used, block_stored(ref),
                               block_start(ref));
            entry->rw_flags = RWF_NOWAIT;
            entry->user_data = missing;
            batch->places[missing] = wishes[i].place;
            batch->at[missing] = used;
            batch->refs[missing++] = *ref;
            used += (block_stored(ref) + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
        }
    }
    batch->count = missing;
    while (missing > 0) {
        int rc = io_uring_submit_and_wait(&batch->ring, (unsigned)missing);
        take_answers(batch, &missing);
        if (rc < 0 && rc != -EINTR) { /* never again */
            io_uring_queue_exit(&batch->ring);
            batch->joint = false;
            batch->count = missing = 0;
        }
    }
}

const uint8_t *block_batch_find(struct block_batch *batch, uint64_t place,
                                const struct block_ref **ref) {
    for (size_t looked = 0, i = batch->next; looked < batch->count; looked++, i++) {
        i = i < batch->count ? i : 0;
        if (batch->places[i] == place) {
            batch->next = i + 1;
            *ref = &batch->refs[i];
            return batch->refs[i].bytes == 0 ? NULL : batch->room + batch->at[i];
        }
    }
    return NULL;
}
