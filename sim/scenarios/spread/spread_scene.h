/* What the scenarios of spread prefixes share: six nodes with their fronts (sim/world/fronts.h).
 * Nodes are numbered from 1, as in cluster.h. */
#ifndef RD_SIM_SCENARIOS_SPREAD_SPREAD_SCENE_H
#define RD_SIM_SCENARIOS_SPREAD_SPREAD_SCENE_H

#include "sim/cluster.h"
#include "sim/world/fronts.h"

enum { SPREAD_SCENE_NODES = 6, SPREAD_SCENE_NOTICE_MS = 6000 /* until a death is known */ };

struct spread_scene {
    struct cluster *cluster; /* owned, like the next */
    struct fronts *fronts;
    struct world *world;
    unsigned a, b, c; /* the home replicas of the whole database; A is its owner at first */
    unsigned d, e, f; /* the others */
};

/* The usual configuration. */
struct world_conf spread_scene_conf(void);

/* Founds the cluster, with the key `q` in the database. NULL: the usual configuration.
 * Machines beyond the six stay off, and join when they are started. */
struct spread_scene spread_scene_begin(const struct world_conf *conf);

/* Frees all. */
void spread_scene_end(struct spread_scene *scene);

/* Runs until the call has ended, and returns it. Expects that within a minute. */
struct front_call *spread_scene_await(struct spread_scene *scene, struct front_call *call);

/* Expects that the call ends with `reply`. */
void spread_scene_expect(struct spread_scene *scene, struct front_call *call, const char *reply);

/* Sends a command, and expects the same. */
void spread_scene_ask(struct spread_scene *scene, unsigned node, const char *command,
                      const char *reply);

/* Has `node` begin a change, and runs until all running nodes know that its keys move. */
void spread_scene_change(struct spread_scene *scene, unsigned node, enum client_op kind,
                         const char *prefixes);

/* True if a running node knows of a hold, or with `counts_moves` of keys that move. */
bool spread_scene_is_changing(const struct spread_scene *scene, bool counts_moves);

/* Lets the sweep go, and runs until no running node knows of a key that is held or moves. */
void spread_scene_settle(struct spread_scene *scene);

/* The record of a running node. */
const struct spread_record *spread_scene_record(const struct spread_scene *scene, unsigned node);

/* The stored key of `name`, whole or spread, to be freed. */
struct buf spread_scene_key(const char *name, bool is_spread);

/* How many disks have a value under that stored key. */
unsigned spread_scene_copies(struct spread_scene *scene, const char *name, bool is_spread);

/* Writes the three home replicas of that stored key. */
void spread_scene_homes(struct spread_scene *scene, const char *name, bool is_spread,
                        unsigned homes[3]);

#endif
