/* Changes the set of voters of a strict database, its *roster* (roster.h), as Raft changes its
 * configuration. This does not elect the owner; log/takeover.h does.
 *
 * A voter proposes a new roster if the home replicas are no longer the roster's voters, or if it is
 * about to hand its replica (its *place*) to another node: a *move*, from *giver* to *taker*. The
 * log goes on meanwhile.
 *
 *     proposer                           each home replica
 *     BALLOT                        -->  promises it, and answers ELECTOR with what it has accepted
 *     BALLOT with a roster          -->  accepts that, and answers ELECTOR
 *     ELECTOR with the decided one  -->  learns it
 *
 * 1. Each version of the roster is one run of single-decree Paxos among the voters of the version
 *    before. Each phase needs a majority of them. The proposer takes the roster that was accepted
 *    with the highest ballot, and its own only if there is none. So a version is decided once.
 * 2. A replica answers, and a proposer counts itself, only when its disk has the promise.
 * 3. An answer counts only from a voter that sees the same home replicas as the proposer, and is
 *    not handing over its place.
 * 4. A replica neither follows nor counts a node that its roster lacks. It gives up its own vote
 *    when it learns of a roster that lacks it.
 * 5. A new voter has no vote until that of the giver has reached it (vote_transfer.h), or until all
 *    other voters have this roster and have answered it (vote_recovery.h). By then rule 4 keeps the
 *    node that it replaces out of every majority.
 * 6. A vote moves only if the decided roster names that move, and the giver has promised no ballot
 *    since. A roster names one move at most.
 * 7. The first roster needs the answers of all home replicas. These also suffice once a voter has
 *    been removed with FORCE, which is outside the promise of a strict database.
 *
 * The simulator asserts rule 1 in agreement_check, and rules 1, 2, 4 and 5 in owners_check.
 * tests/models/strict_votes.py checks the protocol with random schedules. */
#ifndef RD_REPLICATION_OWNER_STRICT_ELECTION_H
#define RD_REPLICATION_OWNER_STRICT_ELECTION_H

#include "replication/owner/log/vote.h"

/* Begins, goes on or answers, as far as the disk allows. */
void election_advance(struct owners *owners, struct partition *partition,
                      const struct homes *homes);

/* Has election_advance called if a roster is to be elected. To be called about each
 * PEERS_TICK_US. */
void election_tick(struct owners *owners, struct partition *partition);

/* Takes a BALLOT or ELECTOR. Error: RD_EPROTO. */
enum rd_err election_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                                const struct owner_message *message);

/* Tells `member` the roster. */
void election_tell(struct owners *owners, const struct partition *partition, uint16_t member);

/* Takes over what another replica has learnt, promised and accepted, where that is newer. */
void election_merge(struct owners *owners, struct partition *partition,
                    const struct roster_state *other);

/* Ends this node's term, its candidacy and its own election. */
void election_step_down(struct owners *owners, struct partition *partition);

/* True if the roster lets this node pass its vote to `taker` (rule 6). Otherwise proposes such
 * a roster, for as long as the place is on its way there. */
bool election_permits_move(struct owners *owners, struct partition *partition, uint16_t taker);

/* True if the roster lets this node, a home replica, get its vote from the others now
 * (rule 5). */
bool election_permits_recovery(const struct owners *owners, const struct partition *partition,
                               const struct homes *homes);

#endif
