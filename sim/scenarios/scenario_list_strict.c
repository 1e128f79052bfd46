/* The list of the scenarios of strict databases. See scenario.h. */
#include "sim/scenarios/scenario.h"

static const struct scenario scenarios[] = {
    {"strict_lock_in_a_partition", "only the side with a majority gives out a lock", 0,
     scenario_strict_lock_in_a_partition},
};

const struct scenario *scenario_list_strict(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
