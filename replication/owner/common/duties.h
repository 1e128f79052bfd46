/* Commands that a node gives itself, as the first home replica of a key, while all are online:
 * renewals (core/renewals.h). Evictions (owners_evict) and the removal of what has expired in a
 * strict database (owners_expire) are begun here too, by any home replica. */
#ifndef RD_REPLICATION_OWNER_COMMON_DUTIES_H
#define RD_REPLICATION_OWNER_COMMON_DUTIES_H

#include "replication/owner/common/state.h"

/* Begins some of those that are listed. To be called about each
 * PEERS_TICK_US. */
void duties_tick(struct owners *owners);

/* Returns a command on `key` that nobody waits for, still to be submitted; NULL without memory. */
struct owner_command *duties_new_command(struct owners *owners, struct blob *key, enum task task);

/* Submits a TASK_RENEW. False: there is no memory. */
bool duties_renew(struct owners *owners, struct blob *key);

/* Does owners_evict (owners.h). */
void duties_evict(struct owners *owners, struct resp_slice key, uint64_t digest);

/* Does owners_expire (owners.h). */
void duties_expire(struct owners *owners, struct blob *key, uint64_t token);

#endif
