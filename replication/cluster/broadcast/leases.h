/* Lets a node go on using its copy of the libraries of functions, and of the mark of SCRIPT FLUSH,
 * without reading them. Only the server has those copies.
 *
 * Each process counts the *changes* of these values: when it stores a row of one, and when a client
 * of its own has written one (CLIENT_REVOKE).
 *
 *   1. A node that uses copies sends LEASE to each member every LEASES_RENEW_US, in place of the
 *      PING of an idle link. LEASE and LEASE-ANSWER have their sender's count.
 *   2. A higher count, or another process, makes all copies that were read before it out of date.
 *   3. Other copies are current while *each* member has answered a LEASE that was sent less than
 *      LEASES_US ago. With a member out of reach, none is.
 *   4. A node whose count has grown tells those whose lease may still run. CLIENT_REVOKE is
 *      answered when each of them has confirmed the count, or its lease has run out.
 *   5. A process does not know what its predecessor has granted. So every member counts as having
 *      got a lease when this process became a member.
 *
 * As with any lease, the clocks of two nodes must run at about the same speed.
 * tests/models/leases.py checks the rules. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_LEASES_H
#define RD_REPLICATION_CLUSTER_BROADCAST_LEASES_H

#include "replication/cluster/bootstrap/birth.h"

#define LEASES_RENEW_US 1250000 /* as often as a link is pinged with the default failure-timeout */
#define LEASES_US 2000000
#define LEASES_MARGIN_US (LEASES_US / 10)   /* the granting node waits so much longer */
#define LEASES_IDLE_US UINT64_C(3600000000) /* after the last use of a copy, renewals end */

struct revocation;

/* Times are monotonic. What is known of each member is in its struct peer. */
struct leases {
    struct core *core;              /* borrowed */
    struct peers *peers;            /* borrowed */
    const struct birth *birth;      /* borrowed */
    struct revocation *revocations; /* owned: those that wait */
    uint64_t changes;               /* of this process */
    uint64_t member_since_us;       /* rule 5; 0: it is none yet */
    uint64_t changed_us;            /* copies whose read began until then are out of date */
    uint64_t until_us;              /* the others are current until then */
    uint64_t wanted_until_us;       /* leases are renewed until then */
};

/* Starts without leases; borrows the three for its life. */
void leases_init(struct leases *leases, struct core *core, struct peers *peers,
                 const struct birth *birth);

/* Frees the revocations, without replies. */
void leases_free(struct leases *leases);

/* True if no change has been acknowledged since `read_us`, when the read of a copy began. Leases
 * are renewed for LEASES_IDLE_US from now. May be called between steps. */
bool leases_cover(struct leases *leases, uint64_t now_us, uint64_t read_us);

/* Counts a change if the effects from index `first` on store a row of the values. */
void leases_note_writes(struct leases *leases, size_t first);

/* Takes a CLIENT_REVOKE. It is answered within LEASES_US, the margin and a tick. Error:
 * RD_ENOMEM. */
void leases_revoke(struct leases *leases, const struct client_request *client);

/* Takes a LEASE or LEASE-ANSWER that has come over `link`. */
void leases_take(struct leases *leases, struct link *link, const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US, just before peers_tick. */
void leases_tick(struct leases *leases);

#endif
