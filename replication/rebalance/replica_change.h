/* Changes how many replicas a running cluster has, and in which regions (DYNCLUSTER REPLICAS).
 *
 * The quorums rise first, then the ordinary transfers make or end places, and the quorums fall
 * last. This module only takes the record (cluster/replica_record.h) from one step to the next.
 *
 * 1. A member says QUIET when all places are where the step wants them, it has synced the layout,
 *    and its requests and terms from before have ended. A home replica of a strict database must
 *    also have its vote, and a roster that is just the home replicas.
 * 2. When all members have said QUIET, no write with an earlier quorum is under way. Each one then
 *    passes a barrier in its strict databases, compares with all other home replicas of its
 *    partitions, syncs, and says COMPARED.
 * 3. When all members have said COMPARED, each home replica has every earlier write, so any quorum
 *    of the next step meets it. The member that sees this first takes that step.
 * 4. Both words are about one *state*: the layout with its record, the replaced members and the
 *    strict databases. If that changes, all begin again. They are repeated, and not stored.
 * 5. No step is taken back, so nobody has to agree on an outcome. A member that is offline holds
 *    the change up until it is back, replaced or removed. A change that adds replicas can be turned
 *    round by the opposite one. That begins with moving: wherever a place was made, the quorums
 *    suit both tables already.
 *
 * Before it announces a change, a node asks all members for their quorums and their disk space.
 *
 * tests/models/changes.py checks these rules with random schedules. */
#ifndef RD_REPLICATION_REBALANCE_REPLICA_CHANGE_H
#define RD_REPLICATION_REBALANCE_REPLICA_CHANGE_H

#include "replication/owner/owners.h"
#include "replication/rebalance/compared.h"

/* The numbers stand in frames. */
enum change_word { CHANGE_BUSY = 0, CHANGE_QUIET = 1, CHANGE_COMPARED = 2 };

/* What this node knows of a member, itself included. */
struct change_member {
    uint64_t state;        /* of which it has last spoken, */
    enum change_word word; /* and what it has said */
    uint64_t pass;         /* the exchange with it that rule 2 needs; 0: none was asked for */
    uint64_t ask_us;       /* it is not asked for its layout before then */
};

/* The client that has ordered a change, until all members have stored it. */
struct change_client {
    bool is_waiting;
    uint64_t tag, deadline_us;
    struct replica_table table;
    uint64_t row;      /* of birth_store, with the record */
    uint64_t question; /* the id of its LIMITS frames; 0: the change has begun */
    struct member_limits limits[RING_MAX_MEMBERS]; /* by member; zeroed: it has not answered */
};

/* Zeroed but for the first three, which are borrowed. Times are monotonic. */
struct replica_change {
    struct coordinator *co;
    struct owners *owners;
    struct compared *compared;
    uint64_t since_us; /* when this node first saw its present state */
    uint64_t row;      /* of birth_store, for rule 1; 0: not yet */
    uint64_t sync;     /* the ticket of core_is_synced, for rule 2 */
    uint64_t warn_us;  /* when the log is next told for whom the change waits */
    struct change_client client;
    struct change_member members[RING_MAX_MEMBERS];
};

/* Takes a CLIENT_SET_REPLICAS. It is answered in this step or a later one. */
void replica_change_ask(struct replica_change *change, const struct client_request *client);

/* Takes a REPLICAS, LIMITS or LIMITS-ANSWER frame. Error: RD_EPROTO. */
enum rd_err replica_change_on_frame(struct replica_change *change, uint16_t member,
                                    const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US. */
void replica_change_tick(struct replica_change *change);

/* For a restored node that waits, in the place of replica_change_tick. Backups from different
 * moments of a change give members places for which they have no data. So the members agree on the
 * layout, and compare as in rule 2 if it has a record. Returns a member that has not finished that;
 * MEMBER_NONE: all have. */
uint16_t replica_change_compare_restored(struct replica_change *change);

/* The member that holds the change up most: one that is offline, has partitions to move, or has
 * said least. MEMBER_NONE: no change is under way. */
uint16_t replica_change_awaited(const struct replica_change *change);

#endif
