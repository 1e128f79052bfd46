/* Verbs for scenarios of strict databases.
 *
 * The world knows which databases are strict: those of its configuration, and those for which a
 * CLIENT_STRICT has succeeded. All commands there go into the check of check_strict.h, which
 * cluster_stop makes. That holds for the verbs of cluster.h and stage.h too, but not for bare
 * requests such as cluster_set: do not mix these with commands on the same keys. */
#ifndef RD_SIM_CLUSTER_STRICT_H
#define RD_SIM_CLUSTER_STRICT_H

#include "sim/cluster.h"

/* As cluster_conf, with database 0 whole and strict: cluster_command sends its commands there. */
void cluster_conf_strict(struct world_conf *conf, unsigned nodes);

/* A cluster of that configuration, formed and founded, whose home replicas of database 0 have their
 * votes. Free with cluster_stop. */
struct cluster *cluster_start_strict(const struct world_conf *conf);

/* Runs until all home replicas of the database have their votes. Expects that within a minute. */
void cluster_await_votes(struct cluster *c, uint32_t database);

/* Asks `node` to make the database strict, without waiting. */
struct op *cluster_make_strict_later(struct cluster *c, unsigned node, uint32_t database);

/* As cluster_command_later, with the `database`, `connection` and `reads_replicas` of `like`. */
struct op *cluster_send_later(struct cluster *c, unsigned node, const struct op *like,
                              const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
