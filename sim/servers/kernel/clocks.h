/* What the clocks of the simulated hosts show. They all agree. */
#ifndef RD_SIM_SERVERS_KERNEL_CLOCKS_H
#define RD_SIM_SERVERS_KERNEL_CLOCKS_H

#include <time.h>

#include "sim/servers/kernel/kernel.h"

/* When a run begins. */
#define CLOCKS_MONOTONIC_US (1000 * SECOND)
#define CLOCKS_WALL_US (1800000000 * SECOND)

/* A span in microseconds, rounded up. */
static inline uint64_t clocks_span_us(const struct timespec *span) {
    return (uint64_t)span->tv_sec * SECOND + ((uint64_t)span->tv_nsec + 999) / 1000;
}

/* The kernel's time at which one of the two clocks shows `until`. Its size tells which. */
static inline uint64_t clocks_deadline_us(const struct timespec *until) {
    const uint64_t us = clocks_span_us(until);
    const uint64_t first_us = us >= CLOCKS_WALL_US ? CLOCKS_WALL_US : CLOCKS_MONOTONIC_US;
    return us > first_us ? us - first_us : 0;
}

#endif
