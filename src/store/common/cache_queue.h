/* Memory for the entries of a cache: they lie one behind the other in a queue of chunks.
 *
 * So memory comes and goes in whole chunks. An allocator could give next to nothing back after
 * evictions, and would need a page of 4 KB, and so a fault, for each 20 rows. */
#ifndef RD_STORE_COMMON_CACHE_QUEUE_H
#define RD_STORE_COMMON_CACHE_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Its entries lie behind it. Offsets count from the first of them. */
struct cache_chunk {
    struct cache_chunk *next;
    size_t size;    /* of its memory, with this struct */
    size_t begin;   /* of the oldest entry that is left */
    size_t end;     /* of the newest one */
    size_t room;    /* entries may end here; a closed chunk has no more */
    size_t fetched; /* for whoever passes the entries, and looks ahead */
};

/* Zeroed: empty. Each chunk has an entry. */
struct cache_queue {
    struct cache_chunk *oldest, *newest; /* owned */
    uint64_t bytes;                      /* of the entries */
};

/* Empty chunks, for all queues of a cache. Zeroed: there are none. */
struct cache_chunks {
    struct cache_chunk *spare;    /* owned: the last huge one that was emptied */
    struct cache_chunk *reserved; /* owned: a list, for cache_queue_append_reserved */
    uint64_t mapped_bytes;        /* of all chunks that are not the allocator's, also full ones */
};

/* The entry at that offset. */
static inline void *cache_chunk_at(const struct cache_chunk *chunk, size_t offset) {
    return (uint8_t *)(chunk + 1) + offset;
}

/* What a closed chunk leaves unused; else 0. */
static inline size_t cache_chunk_lost_bytes(const struct cache_chunk *chunk) {
    return chunk->size - sizeof *chunk - chunk->room;
}

/* Room for an entry at the end. `bytes` is a multiple of 8. NULL: out of memory. */
void *cache_queue_append(struct cache_queue *queue, struct cache_chunks *chunks, size_t bytes);

/* Makes sure that cache_queue_append_reserved has room for entries of `bytes` together, of which
 * none has more than `largest`. Error: RD_ENOMEM. */
enum rd_err cache_queue_reserve(const struct cache_queue *queue, struct cache_chunks *chunks,
                                size_t bytes, size_t largest);
void *cache_queue_append_reserved(struct cache_queue *queue, struct cache_chunks *chunks,
                                  size_t bytes);

/* Takes off the oldest entry, which has `bytes`. Returns the lost bytes of a chunk that goes. */
size_t cache_queue_pass(struct cache_queue *queue, struct cache_chunks *chunks, size_t bytes);

/* Moves all entries of `back` behind those of `front`. That closes the newest chunk of `front`:
 * returns the bytes that are lost so. */
size_t cache_queue_join(struct cache_queue *front, struct cache_queue *back);

/* Free their chunks, and leave them zeroed. */
void cache_queue_free(struct cache_queue *queue, struct cache_chunks *chunks);
void cache_chunks_free(struct cache_chunks *chunks);

#endif
