/* What the scenarios of spread prefixes share beside their scene. */
#ifndef RD_SIM_SERVERS_SCENARIOS_SPREAD_SCENE_H
#define RD_SIM_SERVERS_SCENARIOS_SPREAD_SCENE_H

#include "sim/servers/scenarios/scene.h"

/* The record of a running node. */
const struct spread_record *spread_scene_record(const struct scene *scene, int node);

/* True if a running node knows of a hold, or with `counts_moves` of keys that move. */
bool spread_scene_is_changing(const struct scene *scene, bool counts_moves);

/* Sends `node` DYNCLUSTER with these words, such as "SPREAD s:". Waits until all running nodes know
 * that the keys move. */
void spread_scene_change(const struct scene *scene, int node, const char *words);

/* With `may` false only commands move keys. */
void spread_scene_let_sweep(const struct scene *scene, bool may);

/* After `count` more requests of its mover, the next ones do not reach the node until this is
 * called again. TAPS_ALL: all do. */
void spread_scene_let_pass(const struct scene *scene, int node, uint32_t count);

/* Lets the sweep go, and waits until no running node knows of a key that is held or moves. */
void spread_scene_settle(const struct scene *scene);

#endif
