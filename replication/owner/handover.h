/* What a planned move of the master (failover.h) has to know of a whole database's owner.
 *
 * An idle database may have no owner, and an idle owner does not look whether another node should
 * own. So each question also brings that about, and is meant to be repeated until it is true. */
#ifndef RD_REPLICATION_OWNER_HANDOVER_H
#define RD_REPLICATION_OWNER_HANDOVER_H

#include "replication/owner/owners.h"

/* Writes the members that may own `database`, by preference. Returns how many there are. */
size_t handover_find_homes(const struct owners *owners, uint32_t database,
                           uint16_t out[PREFLIST_MAX_N]);

/* True if this node owns `database`, and `successor` is this node or a follower with all rows. */
bool handover_is_ready(struct owners *owners, uint32_t database, uint16_t successor);

/* True if this node owns `database`, has committed an entry, and is the preferred owner. */
bool handover_is_complete(struct owners *owners, uint32_t database);

#endif
