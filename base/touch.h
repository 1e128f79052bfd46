/* Brings memory into the processor's cache before it is needed.
 *
 * Loads whose result nobody waits for are on their way at the same time. Prefetch instructions
 * would be too, but of many in a row a processor drops most. */
#ifndef RD_BASE_TOUCH_H
#define RD_BASE_TOUCH_H

#include <stddef.h>
#include <stdint.h>

#define TOUCH_LINE_BYTES 64

/* Reads a byte of each cache line of `len` bytes, all of which must be readable. */
static inline void touch(const void *memory, size_t len) {
    const volatile uint8_t *bytes = memory;
    for (size_t at = 0; at < len; at += TOUCH_LINE_BYTES) {
        (void)bytes[at];
    }
    if (len > 0) {
        (void)bytes[len - 1];
    }
}

#endif
