/* What the files of ormap.h share. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_PRIVATE_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_PRIVATE_H

#include "replication/collection/ormap/ormap.h"

/* Makes `*out` the encoded siblings of a name after a change of ORMAP_INCREMENT. `put`: the sibling
 * that ORMAP_PUT would have made of it. Errors: as in ormap.h. */
enum rd_err ormap_increment_add(struct arena *arena, const struct ormap *map,
                                const struct ormap_write *write, const struct ormap_change *change,
                                const struct ormap_sibling *put, struct resp_slice *out);

/* The edits of an update, as slices without contexts. Error: RD_ENOMEM. */
enum rd_err ormap_list_edits(struct arena *arena, const struct ormap_update *update,
                             struct ormap_slices *out);

#endif
