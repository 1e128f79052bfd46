/* The lists of the scenarios. Each ends with a row without a name. */
#ifndef RD_SIM_SERVERS_SCENARIOS_SCENARIOS_H
#define RD_SIM_SERVERS_SCENARIOS_SCENARIOS_H

#include "sim/servers/site.h"

extern const struct site_scenario scenarios_of_flushes[];
extern const struct site_scenario scenarios_of_holds[];
extern const struct site_scenario scenarios_of_moves[];
extern const struct site_scenario scenarios_of_absent_replicas[];
extern const struct site_scenario scenarios_of_counts[];
extern const struct site_scenario scenarios_of_pipelines[];
extern const struct site_scenario scenarios_of_blocked_clients[];
extern const struct site_scenario scenarios_of_random_changes[];

#endif
