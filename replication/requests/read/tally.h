/* What the replicas of a key have said that they hold, for the requests that ask all of them:
 * DYNREPLICAS (op_report.h), and WAIT and WAITAOF (op_sync.h).
 *
 * A replica is *current* if it holds all that the answers hold together, or at least the *goal*:
 * what they held when the same command asked before. Without a goal no replica of a key that is
 * written without a pause might ever be current.
 */
#ifndef RD_REPLICATION_REQUESTS_READ_TALLY_H
#define RD_REPLICATION_REQUESTS_READ_TALLY_H

#include "replication/requests/common/coordinator.h"

/* Begins a zeroed tally. If there is no memory to copy the client's goal, it has none. */
void tally_begin(struct read_tally *tally, const struct client_request *client);

/* True if a write of this node's clients may have been acknowledged in any region. */
bool tally_spans_regions(const struct coordinator *co);

/* Writes whom to ask to `out` (room for RING_MAX_MEMBERS), and returns how many: `*home_count` home
 * replicas, then the fallback replicas. `copies`: as in struct client_request. */
size_t tally_list(struct read_tally *tally, const struct coordinator *co,
                  const struct request *request, uint32_t copies, uint16_t *out,
                  size_t *home_count);

/* Counts an answer, and writes to `*out` what that replica holds. `is_own`: it is this node's, as a
 * home replica. False: the answer is an error, or there was no memory for it. */
bool tally_count(struct read_tally *tally, const struct read_answer *answer, bool is_own,
                 struct holding *out);

/* True if an object was too large to send, and another replica holds something else. */
static inline bool tally_cannot_compare(const struct read_tally *tally) {
    return tally->withheld != 0 && tally->is_mixed;
}

/* The digest of all that the answers hold together. It takes a pass over the object. */
uint64_t tally_digest(const struct read_tally *tally);

/* True if such a replica is current. `all`: the tally's digest. */
static inline bool holding_is_current(const struct holding *holding, uint64_t all) {
    return holding->meets_goal || holding->digest == all;
}

/* Moves the merged object into `reply`, as the goal of the next question, unless an object was
 * withheld. */
void tally_give_goal(struct read_tally *tally, struct client_reply *reply);

/* On which replicas the acknowledgement of a write rests. */
struct acknowledged {
    uint32_t w;           /* on so many, fallback replicas included */
    uint32_t known_homes; /* as in struct wait_question */
    uint64_t wrote_us;    /* when it began, monotonic */
};

/* The members that may have acknowledged a write, and have not answered. */
struct silence {
    size_t home_count; /* of all home replicas that count for a quorum */
    bool is_strict;
    size_t homes, others;
};

/* The write that a SYNC or DIFFERENCES asks about. */
struct acknowledged tally_describe_write(const struct coordinator *co,
                                         const struct request *request,
                                         const struct client_request *client);

/* Adds `member` to `*silence`, unless it cannot have acknowledged the write. */
void tally_note_silent(const struct coordinator *co, const struct acknowledged *write,
                       uint16_t member, bool is_home, struct silence *silence);

/* True if a member that has answered has the write. Otherwise replicas that agree prove nothing. */
bool tally_is_certain(const struct coordinator *co, const struct acknowledged *write,
                      const struct silence *silence);

/* Frees what it owns. */
void tally_free(struct read_tally *tally);

#endif
