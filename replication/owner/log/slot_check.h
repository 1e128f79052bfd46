/* Checks whether a follower of a shared log (sharing.h) has caught up. An owner that stands in for
 * a preferred home replica hands the log back then.
 *
 * One hash over all its slots would hardly ever equal the owner's while clients write. So the owner
 * compares them one by one, and asks again about those that have differed, until none is left. */
#ifndef RD_REPLICATION_OWNER_LOG_SLOT_CHECK_H
#define RD_REPLICATION_OWNER_LOG_SLOT_CHECK_H

#include "replication/owner/common/state.h"

/* True if each slot has been found equal since the follower at `rank` was enrolled. Otherwise it
 * is asked, if that is due. A term checks one follower at a time, and frees that with free(). */
bool slot_check_advance(struct owners *owners, const struct partition *partition, uint8_t rank);

/* Takes a HASH from the follower at `rank`. True if it has ended the check. */
bool slot_check_on_hash(const struct owners *owners, const struct term *term, uint8_t rank,
                        const struct owner_message *message);

#endif
