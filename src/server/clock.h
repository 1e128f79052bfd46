/* The two clocks of the process, read together. */
#ifndef RD_SERVER_CLOCK_H
#define RD_SERVER_CLOCK_H

#include "replication/node/node.h"

/* Now: CLOCK_MONOTONIC and CLOCK_REALTIME, in microseconds. */
struct instant clock_now(void);

/* Only the first of the two. */
uint64_t clock_mono_us(void);

/* The processor time of the calling thread. Unlike the others, it costs a system call. */
uint64_t clock_thread_us(void);

#endif
