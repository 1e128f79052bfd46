/* A clock that moves only when it is told to. It takes the place of src/server/clock.c and of the
 * drivers' timers, so that what servers do does not depend on how fast the machine is.
 *
 * Link with -Wl,--wrap=timerfd_settime. For one thread only. */
#ifndef RD_BENCH_STEPPED_CLOCK_H
#define RD_BENCH_STEPPED_CLOCK_H

#include <stdint.h>

/* Lets `us` microseconds pass. The timers that are due by then are readable when it returns. */
void stepped_clock_advance(uint64_t us);

/* Forgets all timers. To be called when their servers have been freed. */
void stepped_clock_forget_timers(void);

#endif
