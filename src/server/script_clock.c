/* server/script_clock: see script_clock.h. */
#include "server/script_clock.h"

#include <time.h>

uint64_t script_clock_read_us(enum script_clock clock) {
    static const clockid_t ids[] = {[SCRIPT_CLOCK_CPU] = CLOCK_THREAD_CPUTIME_ID,
                                    [SCRIPT_CLOCK_MONOTONIC] = CLOCK_MONOTONIC,
                                    [SCRIPT_CLOCK_COARSE] = CLOCK_MONOTONIC_COARSE};
    struct timespec now;
    clock_gettime(ids[clock], &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}
