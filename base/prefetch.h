/* Begins to fetch a line of memory into the processor's cache. Any address will do.
 *
 * To gcc a function that only prefetches has no effect, so it drops the calls of such functions.
 * The empty statements prevent that. For many lines in a row see touch.h. */
#ifndef RD_BASE_PREFETCH_H
#define RD_BASE_PREFETCH_H

/* The line is going to be read. */
static inline void prefetch_to_read(const void *memory) {
    __builtin_prefetch(memory);
    __asm__ volatile("");
}

/* It is going to be changed. */
static inline void prefetch_to_write(const void *memory) {
    __builtin_prefetch(memory, 1);
    __asm__ volatile("");
}

#endif
