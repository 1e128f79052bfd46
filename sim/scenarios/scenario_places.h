/* What scenarios have in common that are about places which change hands: some keys, who holds which places, and whether all is there. */
#ifndef RD_SIM_SCENARIOS_SCENARIO_PLACES_H
#define RD_SIM_SCENARIOS_SCENARIO_PLACES_H

#include "sim/cluster.h"

#define PLACES_KEYS 60
#define PLACES_FEW_PARTITIONS 64 /* all of them move in one batch */

/* A cluster of which the first `count` machines are born together; the others are off, and have
 * these for seeds. */
struct cluster *places_begin(unsigned machines, unsigned count);

/* The same with any configuration. */
struct cluster *places_begin_with(const struct world_conf *conf, unsigned count);

/* The same with PLACES_FEW_PARTITIONS and one replica of each, so that any loss shows. */
struct cluster *places_begin_single(unsigned machines, unsigned count);

/* Until cluster_release `node` hears nothing of who holds which place. */
void places_keep_news_from(struct cluster *c, unsigned node);

/* Expects that each key has `value` when it is read through `node`. */
void places_expect(struct cluster *c, unsigned node, const char *value);

/* The name of key `i`. */
void places_key(unsigned i, char key[16]);

/* Sets all keys to `value` through `node`. */
void places_write(struct cluster *c, unsigned node, const char *value);

/* Tells `node` to leave. Expects that it may. */
void places_leave(struct cluster *c, unsigned node);

/* Tells `node` to remove a dead member. Expects that it may. */
void places_remove(struct cluster *c, unsigned node, const struct node_id *dead, bool forced);

/* The same without waiting for the answer. */
struct op *places_remove_later(struct cluster *c, unsigned node, const struct node_id *dead,
                               bool forced);

/* True if the process of `node` runs. */
bool places_runs(struct cluster *c, unsigned node);

/* What `node` knows of node `other`; false: nothing, and *out is unchanged. */
bool places_view(struct cluster *c, unsigned node, unsigned other, struct member_view *out);

/* How many partitions node `other` is a home of, as `node` sees it. */
uint32_t places_held(struct cluster *c, unsigned node, unsigned other);

/* How `node` describes node `other`; MEMBER_REMOVED also if it does not know it. */
enum member_status places_status(struct cluster *c, unsigned node, unsigned other);

/* True if all running nodes describe `other` so. */
bool places_all_say(struct cluster *c, unsigned other, enum member_status status);

/* Runs until they do. Expects it within a minute. */
void places_await(struct cluster *c, unsigned other, enum member_status status);

/* Reads with R=r, and waits for the answer. */
struct op *places_read(struct cluster *c, unsigned node, const char *key, uint32_t r);

/* Expects that each key has `value` at all its homes, and that nothing is left to do. */
void places_expect_whole(struct cluster *c, const char *value);

#endif
