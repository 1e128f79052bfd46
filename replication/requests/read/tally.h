/* What the replicas of a key have said that they hold, for the requests that ask all of them:
 * DYNREPLICAS and WAIT (op_report.h), and WAITAOF (op_sync.h).
 *
 * A replica is *current* if it holds all that the answers hold together, or at least the *goal*:
 * what they held when the same command asked before. Without a goal no replica of a key that is
 * written without a pause might ever be current.
 */
#ifndef RD_REPLICATION_REQUESTS_READ_TALLY_H
#define RD_REPLICATION_REQUESTS_READ_TALLY_H

#include "replication/requests/common/coordinator.h"

/* Begins a zeroed tally. If there is no memory to copy the client's goal, it has none. */
void tally_begin(struct tally *tally, const struct coordinator *co,
                 const struct client_request *client);

/* Writes whom to ask to `out` (room for RING_MAX_MEMBERS), and returns how many: `*home_count` home
 * replicas, then the fallback replicas. `copies`: as in struct client_request. */
size_t tally_list(struct tally *tally, const struct coordinator *co, const struct request *request,
                  uint32_t copies, uint16_t *out, size_t *home_count);

/* Counts an answer, and writes to `*out` what that replica holds. `is_own`: it is this node's, as a
 * home replica. False: the answer is an error, or there was no memory for it. */
bool tally_count(struct tally *tally, const struct read_answer *answer, bool is_own,
                 struct holding *out);

/* True if an object was too large to send, and another replica holds something else. */
static inline bool tally_cannot_compare(const struct tally *tally) {
    return tally->withheld != 0 && tally->is_mixed;
}

/* The digest of all that the answers hold together. It takes a pass over the object. */
uint64_t tally_digest(const struct tally *tally);

/* True if such a replica is current. `all`: the tally's digest. */
static inline bool holding_is_current(const struct holding *holding, uint64_t all) {
    return holding->meets_goal || holding->digest == all;
}

/* Moves the merged object into `reply`, as the goal of the next question. It does not if the write
 * may be only on the `silent` replicas, or if an object was withheld. */
void tally_give_goal(struct tally *tally, size_t silent, struct client_reply *reply);

/* Frees what it owns. */
void tally_free(struct tally *tally);

#endif
