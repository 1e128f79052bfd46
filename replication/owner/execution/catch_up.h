/* A write of a large key waits until a majority has that key.
 *
 * Followers accept entries in their order, and one that lacks earlier writes of a collection pulls
 * these first. If the owner needs it for the majority, all later commands of the partition would
 * wait for the pull. So the command waits instead, before it is computed, and can be parked.
 *
 * The reading of the key (readiness.h) shows who is behind, and its repair starts their pulls. It
 * is repeated until enough of them have caught up, or their copies have stopped changing. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_CATCH_UP_H
#define RD_REPLICATION_OWNER_EXECUTION_CATCH_UP_H

#include "replication/owner/common/state.h"

/* Takes note of the report of a reading that has just ended well. */
void catch_up_on_read(const struct owners *owners, struct key_reading *reading);

/* True if a write has to wait. The key has been read, and its row is loaded. */
bool catch_up_is_needed(const struct owners *owners, const struct term *term,
                        const struct working_key *key);

/* True if a write has been found to wait for the key, and still does. */
static inline bool catch_up_is_awaited(const struct working_key *key) {
    return key->reading != NULL && key->reading->catch_up.is_awaited;
}

/* True if it is time to read such a key again. */
bool catch_up_wants_reading(const struct owners *owners, const struct working_key *key);

#endif
