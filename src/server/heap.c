/* Packs the heap into huge pages; see heap.h.
 *
 * `thread` runs, or is to be joined, while `started`; it ends by itself when it has seen all. `busy` is the thread's to clear, `stop` is set to end it early.
 */
#include "server/heap.h"

#include <event2/event.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/pages.h"
#include "server/allocator.h"
#include "server/clock.h"
#include "store/common/thread.h"

#define LEAST_BYTES                                                                                \
    ((uint64_t)1 << 30) /* smaller ones gain little, and who touches new memory may wait for ms */
#define GROWN 8         /* one part of so many */
#define REST                                                                                       \
    10 /* times what packing one took: others need the processor, and the lock on our addresses */

struct heap {
    struct event *tick; /* each second */
    pthread_t thread;
    bool started;
    atomic_bool busy, stop;
    uint64_t packed_bytes; /* resident when the last pass began */
};

static void rest(uint64_t us) {
    const struct timespec time = {(time_t)(us / 1000000), (long)(us % 1000000) * 1000};
    (void)nanosleep(&time, NULL);
}

static void pack(struct heap *heap, uintptr_t from, uintptr_t to) {
    uintptr_t at = (from + PAGES_HUGE_BYTES - 1) & ~(uintptr_t)(PAGES_HUGE_BYTES - 1);
    for (; at < to && to - at >= PAGES_HUGE_BYTES && !atomic_load(&heap->stop);
         at += PAGES_HUGE_BYTES) {
        uint64_t began_us = clock_now().mono_us;
        if (pages_pack((void *)at, (size_t)sysconf(_SC_PAGESIZE))) {
            rest(REST * (clock_now().mono_us - began_us));
        }
    }
}

/* A line of /proc/self/maps: "from-to rw-p offset device inode name". True if it is memory without a file. */
static bool is_heap(const char *line, uintptr_t *from, uintptr_t *to) {
    unsigned long first, last, inode;
    char rights[5];
    int behind = 0;
    if (sscanf(line, "%lx-%lx %4s %*s %*s %lu %n", &first, &last, rights, &inode, &behind) < 4 ||
        strcmp(rights, "rw-p") != 0 || inode != 0 || strncmp(line + behind, "[stack", 6) == 0) {
        return false;
    }
    *from = first;
    *to = last;
    return true;
}

static void *run(void *arg) {
    struct heap *heap = arg;
    char line[512];
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps != NULL && !atomic_load(&heap->stop) && fgets(line, sizeof line, maps) != NULL) {
        uintptr_t from, to;
        if (is_heap(line, &from, &to)) {
            pack(heap, from, to);
        }
    }
    if (maps != NULL) {
        fclose(maps);
    }
    atomic_store(&heap->busy, false);
    return NULL;
}

static void join(struct heap *heap) {
    if (heap->started) {
        pthread_join(heap->thread, NULL);
        heap->started = false;
    }
}

/* Begins to pack if the process has grown. */
static void on_tick(evutil_socket_t fd, short what, void *arg) {
    (void)fd;
    (void)what;
    struct heap *heap = arg;
    if (atomic_load(&heap->busy)) {
        return;
    }
    join(heap);
    uint64_t bytes = allocator_resident_bytes();
    if (bytes < heap->packed_bytes) {
        heap->packed_bytes = bytes; /* what comes next is new */
    }
    if (bytes < LEAST_BYTES || bytes - heap->packed_bytes < bytes / GROWN) {
        return;
    }
    heap->packed_bytes = bytes;
    atomic_store(&heap->busy, true);
    heap->started = thread_start(&heap->thread, "pack", run, heap) == RD_OK;
    if (!heap->started) {
        atomic_store(&heap->busy, false);
    }
}

enum rd_err heap_new(struct event_base *base, struct heap **out) {
    static const struct timeval second = {1, 0};
    struct heap *heap = calloc(1, sizeof *heap);
    if (heap == NULL) {
        return RD_ENOMEM;
    }
    heap->tick = event_new(base, -1, EV_PERSIST, on_tick, heap);
    if (heap->tick == NULL || (allocator_is_jemalloc() && event_add(heap->tick, &second) != 0)) {
        heap_free(&heap);
        return RD_ENOMEM;
    }
    *out = heap;
    return RD_OK;
}

void heap_free(struct heap **heap) {
    struct heap *old = *heap;
    if (old == NULL) {
        return;
    }
    atomic_store(&old->stop, true);
    join(old);
    if (old->tick != NULL) {
        event_free(old->tick);
    }
    free(old);
    *heap = NULL;
}
