/* The system's clocks, for the time limits of scripts. */
#ifndef RD_SERVER_SCRIPT_CLOCK_H
#define RD_SERVER_SCRIPT_CLOCK_H

#include "exec/lua/script.h"

/* A script_clock_fn. */
uint64_t script_clock_read_us(enum script_clock clock);

#endif
