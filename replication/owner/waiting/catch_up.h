/* Makes a write to a large collection wait until a majority has an up-to-date copy of it.
 *
 * Followers accept entries in order. One that has missed earlier writes of a collection must first
 * fetch (*pull*) them, which can take seconds. If the owner needs that follower for a majority, all
 * later commands of the log would wait too. So the write waits before it gets into the log, where
 * other commands can pass it (parking.h).
 *
 * The quorum read of the key (readiness.h) shows which followers are behind, and its read repair
 * starts their pulls. It is repeated until enough have caught up, or they make no more progress. */
#ifndef RD_REPLICATION_OWNER_WAITING_CATCH_UP_H
#define RD_REPLICATION_OWNER_WAITING_CATCH_UP_H

#include "replication/owner/common/state.h"

/* Notes which followers a successful quorum read has found up to date. */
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
