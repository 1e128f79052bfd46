/* Large pieces of memory. */
#ifndef RD_BASE_PAGES_H
#define RD_BASE_PAGES_H

#include <stddef.h>

#define PAGES_HUGE_BYTES ((size_t)2 << 20)
#define PAGES_LARGE_BYTES (2 * PAGES_HUGE_BYTES)

/* What pages_expect does for large ones: of a huge page at least. */
void pages_ask_huge(void *at, size_t len);

/* To be called for memory that was just allocated and is about to be filled: the system then brings what is large in pages of 2 MB instead of 4 KB, each of which
 * costs a fault, for a virtual machine a dear one. Without them nothing is lost. */
static inline void pages_expect(void *at, size_t len) {
    if (len >= PAGES_LARGE_BYTES)
        pages_ask_huge(at, len);
}

/* Makes more room for memory that was mapped (or NULL, 0: maps the first), so that `len` bytes become `wanted`; what is new is zero. It may move, though nothing is copied. From
 * 2 MB on it lies in huge pages. To be given back with munmap. NULL: there is no memory, and nothing has changed. */
void *pages_grow(void *at, size_t len, size_t wanted);

/* Brings the 2 MB at `at`, which begin where a huge page can, into one, if nearly all of them are in memory (in pages of `page_bytes`). Anybody may use them meanwhile; but who touches other memory for the
 * first time may wait for some ms. False: nothing has changed. */
bool pages_pack(void *at, size_t page_bytes);

#endif
