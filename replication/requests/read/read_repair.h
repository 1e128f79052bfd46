/* Read repair: a read (op_read.h) sends what it has merged to the replicas that answered with less.
 *
 * A MONOTONIC read waits for their acknowledgements, so that R replicas have what it shows. Those
 * that it waits for are marked `repairing`. */
#ifndef RD_REPLICATION_REQUESTS_READ_READ_REPAIR_H
#define RD_REPLICATION_REQUESTS_READ_READ_REPAIR_H

#include "replication/requests/common/coordinator.h"

/* True if `home` answered with another digest than the merged object's, or could not because its
 * row is damaged. */
bool read_repair_is_due(const struct op_read *op, const struct read_home *home, uint64_t digest);

/* Repairs those that are behind. Says whether all that are waited for can be expected to answer. */
bool read_repair_all(struct coordinator *co, struct request *request);

/* One that was waited for has failed, as with a full disk: a healthy home that was not counted is
 * sent the object in its place. False: there is none. */
bool read_repair_another(struct coordinator *co, struct request *request);

/* True if the merged object was not written lately. The replicas of a busy key differ by the writes
 * that are on their way, and the next write repairs them. */
bool read_repair_is_quiet(const struct coordinator *co, const struct op_read *op);

/* For a read that has got excerpts: true if it has to repair a replica, which takes all of the
 * string. A monotonic one always repairs, and another one if the key is quiet. */
bool read_repair_needs_whole(const struct coordinator *co, const struct op_read *op);

#endif
