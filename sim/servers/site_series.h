/* Many runs of whole servers, each in a process and a temporary folder of its own. */
#ifndef RD_SIM_SERVERS_SITE_SERIES_H
#define RD_SIM_SERVERS_SITE_SERIES_H

#include "sim/servers/site.h"

enum { SITE_MOST_JOBS = 256 };

struct site_series {
    struct site_order order; /* its seed is the first */
    uint64_t last_seed;
    /* Lists of scenarios, then NULL. Each seed runs those of them that `only` names, or all. NULL:
     * it runs its plan, if `only` names the mode of that. */
    const struct site_scenario *const *scenarios;
    const char *only; /* NULL: all */
    unsigned jobs;    /* runs at a time, at most SITE_MOST_JOBS */
    bool ends_at_failure;
};

/* Prints a line for each seed that fails, or for the only one, and in the end what the runs have
 * counted and "N passed, N failed". A long series of all modes also fails if a count is zero.
 * Returns true if some seed has run, and none has failed. */
bool site_series_run(const struct site_series *series);

#endif
