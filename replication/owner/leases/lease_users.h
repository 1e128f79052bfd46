/* Finds out whether all members use read leases (rule 13 of read_lease.h).
 *
 * A node that uses none shows what a quorum has without regard to holders, and so pays nothing. An
 * owner therefore asks each process once, with LEASE-USE, before it grants leases to its followers.
 * A member counts by its last answer until it is down. One that has been out of reach since the
 * owner first asked does not count. */
#ifndef RD_REPLICATION_OWNER_LEASES_LEASE_USERS_H
#define RD_REPLICATION_OWNER_LEASES_LEASE_USERS_H

#include "replication/owner/common/state.h"

/* True if all do. Otherwise asks those that have not answered. `asker` has asked for a lease. */
bool lease_users_are_all(struct owners *owners, uint16_t asker);

/* Takes a LEASE-USE. */
void lease_users_on_message(struct owners *owners, uint16_t member,
                            const struct owner_message *message);

#endif
