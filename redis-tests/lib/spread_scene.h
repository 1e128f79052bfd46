/* A cluster with standalone ports, on which a test spreads prefixes. */
#ifndef RD_REDIS_TESTS_SPREAD_SCENE_H
#define RD_REDIS_TESTS_SPREAD_SCENE_H

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"

#define SPREAD_SCENE_NODES 4 /* so one of them has no replica of a whole database */

struct spread_scene {
    struct cluster *cluster;
    int ports[SPREAD_SCENE_NODES];
};

/* Starts the nodes. */
void spread_scene_start(struct spread_scene *scene);

/* Sends DYNCLUSTER with `words`, such as "SPREAD a:", until it replies OK. A hold is cancelled if a
 * busy machine holds up a node. */
void spread_scene_begin(struct client *client, const char *words);

/* Waits until no node holds or moves keys. */
void spread_scene_await(const struct spread_scene *scene);

/* Both of these. */
void spread_scene_change(const struct spread_scene *scene, struct client *client,
                         const char *words);

/* Sets the keys PREFIX0, PREFIX1... to their numbers. */
void spread_scene_fill(struct client *client, const char *prefix, int count);

#endif
