/* What the scenarios of regions share. A round trip between two regions takes 80 ms. The nodes of
 * the first region have the lowest numbers. Anti-entropy runs only when it is asked for. */
#ifndef RD_SIM_SCENARIOS_REGIONS_REGION_STAGE_H
#define RD_SIM_SCENARIOS_REGIONS_REGION_STAGE_H

#include "base/bounds.h"
#include "sim/scenarios/scenario_shown.h"

#define REGIONS_TRIP_MS 80

/* For regions of so many machines, the third of which may be 0. Each has three zones, and N is the
 * number of all zones. */
struct world_conf regions_conf(unsigned first, unsigned second, unsigned third);

/* Founds a cluster of the first `count` machines. The others are off, and have these for seeds.
 * Free it with cluster_stop. */
struct cluster *regions_begin(const struct world_conf *conf, unsigned count);

/* Nothing gets through between the nodes up to `last` and the others. `is_silent`: their
 * connections stay, so nobody is told. */
void regions_cut(struct cluster *c, unsigned last, bool is_silent);

/* Ends all cuts, and gives the hints time to be delivered. */
void regions_heal(struct cluster *c);

/* Waits for an op that has just been asked. Expects success before a frame could cross. */
struct op *regions_quickly(struct cluster *c, struct op *op);

/* The same for a command, of which `reply` is expected. */
void regions_ask(struct cluster *c, unsigned node, const char *command, const char *reply);

/* Expects `reply` through each running node. */
void regions_ask_all(struct cluster *c, const char *command, const char *reply);

/* Writes the near home replicas of `key`, as `node` sees them, to `nodes` (room for
 * PREFLIST_MAX_N), and returns how many. The first one is their usual owner. */
size_t regions_near(struct cluster *c, unsigned node, const char *key, unsigned *nodes);

#endif
