/* How an actor adds an increment to the siblings of a name, and folds its earlier ones
 * (ormap_sibling.h). Private.
 *
 * Two increments may become one only if no replica will ever remove just one of them, or let just
 * one expire. That is so if all home replicas have both, and nothing that the writer lacks
 * (`stable_counter`), and if both go by one EXPIRE that they all have too, or by none and have
 * inherited the same time. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_INCREMENT_H
#define RD_REPLICATION_COLLECTION_ORMAP_INCREMENT_H

#include "replication/collection/ormap.h"

/* Makes `*out` the encoded siblings of a name after a change of ORMAP_INCREMENT. `put`: the sibling
 * that ORMAP_PUT would have made of it. Errors: as in ormap.h. */
enum rd_err ormap_increment_add(struct arena *arena, const struct ormap *map,
                                const struct ormap_write *write, const struct ormap_change *change,
                                const struct ormap_sibling *put, struct resp_slice *out);

#endif
