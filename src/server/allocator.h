/* The allocator of the server: jemalloc; with sanitizers, and in tests, another one, where these functions do what they can. */
#ifndef RD_SERVER_ALLOCATOR_H
#define RD_SERVER_ALLOCATOR_H

#include <stdint.h>

#include "base/buf.h"

/* To be called once, by the thread that allocates most, before it does. Pieces of 8 to 96 MB that were freed are then kept for some seconds, as smaller ones are: by
 * default jemalloc gives them back at once, and each new one costs thousands of page faults. */
void allocator_keep_large(void);

/* To be called once. From then on a thread of jemalloc gives free memory back to the system, if
 * one can be started. After a reply of 100 MB that would hold up the loop for milliseconds. */
void allocator_start_thread(void);

/* To be called each second, for where there is no such thread: gives back to the system what has
 * been free for some seconds. jemalloc looks at that only while it is asked for memory, so a node
 * that has nothing to do would keep all of it. */
void allocator_give_back(void);

/* How many bytes are allocated. */
uint64_t allocator_bytes(void);

/* The allocator's own figures, in bytes: what it has given out, the pages that this lies in, and
 * what of its memory is resident. */
struct allocator_figures {
    uint64_t allocated, active, resident;
};

/* Fills `out`. */
void allocator_look(struct allocator_figures *out);

/* Gives all that is free back to the system, now. */
void allocator_purge(void);

/* Appends what the allocator tells of itself, as long text; nothing if it cannot. */
void allocator_describe(struct buf *out);

/* Resident memory of the process, in bytes; 0: it is not known. */
uint64_t allocator_resident_bytes(void);

/* False with sanitizers, and in tests. */
bool allocator_is_jemalloc(void);

/* What INFO calls it. Static storage. */
const char *allocator_name(void);

#endif
