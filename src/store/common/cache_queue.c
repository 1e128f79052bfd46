/* Queues of chunks; see cache_queue.h. Rows are looked for all over a large cache, so its chunks
 * are huge pages. */
#include "store/common/cache_queue.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/bounds.h"
#include "base/pages.h"

#define PAGE_BYTES ((size_t)4096)
#define LEAST_CHUNKS 32 /* the first and the last one are partly unused, and that is not counted */
#define MANY_WRITTEN_BYTES ((size_t)256 << 10) /* then more will follow: huge pages pay */

static void free_chunk(struct cache_chunks *chunks, struct cache_chunk *chunk) {
    if (chunk->size < PAGES_HUGE_BYTES) {
        free(chunk);
        return;
    }
    chunks->mapped_bytes -= chunk->size;
    (void)munmap(chunk, chunk->size);
}

static void free_list(struct cache_chunks *chunks, struct cache_chunk *chunk) {
    for (struct cache_chunk *next; chunk != NULL; chunk = next) {
        next = chunk->next;
        free_chunk(chunks, chunk);
    }
}

/* NULL: out of memory. */
static struct cache_chunk *new_chunk(struct cache_chunks *chunks, size_t size) {
    struct cache_chunk *chunk;
    if (size == PAGES_HUGE_BYTES && chunks->spare != NULL) {
        chunk = chunks->spare;
        chunks->spare = NULL;
    } else if (size >= PAGES_HUGE_BYTES) {
        chunk = pages_grow(NULL, 0, size);
        chunks->mapped_bytes += chunk != NULL ? size : 0;
    } else {
        chunk = malloc(size);
    }
    if (chunk != NULL) {
        *chunk = (struct cache_chunk){.size = size, .room = size - sizeof *chunk};
    }
    return chunk;
}

/* Of a chunk that has about `wanted_bytes`, and room for two entries of `largest` bytes. */
static size_t choose_size(uint64_t wanted_bytes, size_t largest) {
    const size_t needed = sizeof(struct cache_chunk) + 2 * largest;
    size_t size = PAGE_BYTES;
    while (size < PAGES_HUGE_BYTES && (size < 2 * needed || 2 * size <= wanted_bytes)) {
        size *= 2;
    }
    return most(size, (needed + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES);
}

static size_t room_left(const struct cache_queue *queue) {
    return queue->newest != NULL ? queue->newest->room - queue->newest->end : 0;
}

static void add_chunk(struct cache_queue *queue, struct cache_chunk *chunk) {
    *(queue->newest != NULL ? &queue->newest->next : &queue->oldest) = chunk;
    queue->newest = chunk;
}

static void *take(struct cache_queue *queue, size_t bytes) {
    assert(room_left(queue) >= bytes);
    queue->bytes += bytes;
    queue->newest->end += bytes;
    return cache_chunk_at(queue->newest, queue->newest->end - bytes);
}

void *cache_queue_append(struct cache_queue *queue, struct cache_chunks *chunks, size_t bytes) {
    if (room_left(queue) < bytes) {
        struct cache_chunk *chunk =
            new_chunk(chunks, choose_size(queue->bytes / LEAST_CHUNKS, bytes));
        if (chunk == NULL) {
            return NULL;
        }
        add_chunk(queue, chunk);
    }
    return take(queue, bytes);
}

enum rd_err cache_queue_reserve(const struct cache_queue *queue, struct cache_chunks *chunks,
                                size_t bytes, size_t largest) {
    if (room_left(queue) >= bytes) {
        return RD_OK;
    }
    const uint64_t written = queue->bytes + bytes;
    const size_t size =
        choose_size(written >= MANY_WRITTEN_BYTES ? PAGES_HUGE_BYTES : written / 2, largest);
    struct cache_chunk **link = &chunks->reserved;
    for (bool is_enough = false; !is_enough; link = &(*link)->next) {
        if (*link != NULL && (*link)->size < size) {
            free_list(chunks, *link);
            *link = NULL;
        }
        if (*link == NULL && (*link = new_chunk(chunks, size)) == NULL) {
            return RD_ENOMEM;
        }
        is_enough = bytes <= (*link)->room;
        bytes -= is_enough ? 0 : (*link)->room - largest; /* so many are sure to fit */
    }
    free_list(chunks, *link);
    *link = NULL;
    return RD_OK;
}

void *cache_queue_append_reserved(struct cache_queue *queue, struct cache_chunks *chunks,
                                  size_t bytes) {
    if (room_left(queue) < bytes) {
        struct cache_chunk *chunk = chunks->reserved;
        assert(chunk != NULL);
        chunks->reserved = chunk->next;
        chunk->next = NULL;
        add_chunk(queue, chunk);
    }
    return take(queue, bytes);
}

size_t cache_queue_pass(struct cache_queue *queue, struct cache_chunks *chunks, size_t bytes) {
    struct cache_chunk *chunk = queue->oldest;
    queue->bytes -= bytes;
    chunk->begin += bytes;
    if (chunk->begin < chunk->end) {
        return 0;
    }
    const size_t lost = cache_chunk_lost_bytes(chunk);
    queue->oldest = chunk->next;
    queue->newest = chunk->next != NULL ? queue->newest : NULL;
    if (chunk->size == PAGES_HUGE_BYTES && chunks->spare == NULL) {
        chunk->next = NULL;
        chunks->spare = chunk;
    } else {
        free_chunk(chunks, chunk);
    }
    return lost;
}

size_t cache_queue_join(struct cache_queue *front, struct cache_queue *back) {
    if (back->oldest == NULL) {
        return 0;
    }
    const size_t lost = room_left(front);
    if (front->newest != NULL) {
        front->newest->room = front->newest->end;
    }
    add_chunk(front, back->oldest);
    front->newest = back->newest;
    front->bytes += back->bytes;
    *back = (struct cache_queue){0};
    return lost;
}

void cache_queue_free(struct cache_queue *queue, struct cache_chunks *chunks) {
    free_list(chunks, queue->oldest);
    *queue = (struct cache_queue){0};
}

void cache_chunks_free(struct cache_chunks *chunks) {
    free_list(chunks, chunks->spare);
    free_list(chunks, chunks->reserved);
    *chunks = (struct cache_chunks){0};
}
