/* Gives back the room of hash fields that have expired, without a command on their hash.
 *
 * A replica cannot drop them by itself, since that changes the hash's digest. So the owner removes
 * them with a write, as it would before any other change (chores.h). Each replica keeps a deadline
 * for each hash, and then asks the owner: the first home replica first, the others if that has not
 * helped. A node with a size limit asks at once. Others wait as long as for a key that has expired
 * (reap/husks.h). If the owner cannot hear all replicas, the hash waits among the renewals.
 *
 * The deadlines are in memory only, and bounded. A hash gets one when it is stored, and when the
 * census or the scrub reads it. One that has none is stored again with the husks. */
#ifndef RD_REPLICATION_EVICTION_EXPIRED_FIELDS_H
#define RD_REPLICATION_EVICTION_EXPIRED_FIELDS_H

#include "replication/core/due/key_deadlines.h"
#include "replication/owner/owners.h"

/* Zeroed but for the first two and the seed: no hash has a deadline. */
struct expired_fields {
    struct coordinator *co; /* both borrowed */
    struct owners *owners;
    struct key_deadlines deadlines; /* in wall ms */
};

/* Frees what it owns. */
void expired_fields_free(struct expired_fields *fields);

/* Looks at the rows that are about to be stored: the effects from index `first` on. */
void expired_fields_note_writes(struct expired_fields *fields, size_t first);

/* Looks at rows that were read from the store. A hash that is not due for its first field is stored
 * again. */
void expired_fields_note_scanned(struct expired_fields *fields, const struct scanned_row *rows,
                                 size_t count);

/* Asks the owners of some hashes whose deadline has come. To be called about each PEERS_TICK_US
 * while the node serves. */
void expired_fields_tick(struct expired_fields *fields);

#endif
