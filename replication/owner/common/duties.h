/* Submits the maintenance commands that no client has sent. They go through the owner like any
 * other, so that they are ordered with clients' writes.
 *
 * - A *renewal* writes a key's expiry again, if a merge has left elements that it does not cover
 *   (core/renewals.h). The first home replica or a past owner submits it, while all are online.
 * - An eviction (owners_evict) deletes a key unless it has changed.
 * - In a strict database an expired key is removed through the log (owners_expire). */
#ifndef RD_REPLICATION_OWNER_COMMON_DUTIES_H
#define RD_REPLICATION_OWNER_COMMON_DUTIES_H

#include "replication/owner/common/state.h"

/* Submits some of the pending renewals. To be called about each PEERS_TICK_US. */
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
