/* How an actor adds an increment to the siblings of a name, and folds its earlier ones
 * (ormap_sibling.h). Private.
 *
 * Two increments may become one only if no replica will ever remove just one of them, or let just
 * one expire. That is so if each other home replica has reported a context for the name
 * - that covers both;
 * - that has nothing which the writer lacks, so that no removal of only the first is on its way;
 * - that lacks nothing but later writes of this actor, which have seen both;
 * - and in which both go by the same EXPIRE, or by none and have inherited the same time. */
#ifndef RD_REPLICATION_ORMAP_ORMAP_INCREMENT_H
#define RD_REPLICATION_ORMAP_ORMAP_INCREMENT_H

#include "replication/ormap/ormap.h"

/* Makes `*out` the encoded siblings of `name` after `write` has added `increment` to them. Errors:
 * as in ormap.h. */
enum rd_err ormap_increment_add(struct arena *arena, const struct ormap *map,
                                const struct ormap_write *write, struct resp_slice name,
                                const struct ormap_sibling *increment, struct resp_slice *out);

#endif
