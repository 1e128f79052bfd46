/* Collections that were looked at a moment ago.
 *
 * The store lends what it has of a row only for a moment, so whoever wants to go on with a
 * collection copies all of it, to find one element perhaps. Few are asked for again and again:
 * those are kept here, and found by the checksum of their row, which says that it is the same.
 *
 * Smaller rows are copied as quickly; those that the store shares need no copy (peeked_row). */
#ifndef RD_REPLICATION_REPLICA_RECENT_H
#define RD_REPLICATION_REPLICA_RECENT_H

#include "replication/core/store_port.h"
#include "replication/values/object.h"

#define RECENT_MOST 16            /* a power of two */
#define RECENT_LEAST_BYTES 4096   /* of a row */
#define RECENT_MOST_BYTES 1048576 /* so all together take 16 MB at most */

/* A zeroed struct is empty. */
struct recent {
    struct object items[RECENT_MOST]; /* each has a bundle, or is empty */
};

/* Frees all. */
void recent_free(struct recent *recent);

/* Makes `*out` (overwritten) the object of a row that memory has. Errors: as
 * object_decode_whole. */
enum rd_err recent_open(struct recent *recent, const struct peeked_row *row, struct object *out);

#endif
