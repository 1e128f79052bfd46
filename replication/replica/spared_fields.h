/* Fits a write to a hash whose expired fields stay (owner/batches/chores.h).
 *
 * Commands do not see those fields. So the changes that they list may span some: a removal of two
 * neighbours is a range, and the names between two changes are taken to be absent. */
#ifndef RD_REPLICATION_REPLICA_SPARED_FIELDS_H
#define RD_REPLICATION_REPLICA_SPARED_FIELDS_H

#include "replication/collection/collection.h"

/* Replaces the changes of `*write` by ones in `arena` that touch only the fields which commands
 * have named. Sets `*must_purge` if it adds to a field of which one sibling has expired at `now_ms`
 * and another has not. Errors: as in collection.h. */
enum rd_err spared_fields_fit(struct arena *arena, const struct collection *hash,
                              const struct tree_access *access, uint64_t now_ms,
                              struct ormap_write *write, bool *must_purge);

#endif
