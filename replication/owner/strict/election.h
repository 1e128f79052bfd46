/* How the voters of a strict database change: they elect each next roster (roster.h).
 *
 * A voter that sees other home replicas than the roster has proposes these. A voter that is about
 * to give its place away proposes that move. Each version is one run of Paxos among the voters of
 * the version before, beside the log, which goes on meanwhile:
 *
 *     BALLOT              --> each home replica promises it, syncs, and answers ELECTOR
 *     a majority has      --> it proposes the newest that one of them has accepted, else its own
 *     BALLOT with that    --> each accepts it, syncs, and answers ELECTOR
 *     a majority has      --> it is decided, and all are told
 *
 * 1. An answer counts only from a voter that sees the same home replicas, and has that on disk.
 * 2. A replica neither follows nor counts a node that its roster does not have, and gives up its
 *    own vote when it learns of a roster without it.
 * 3. A new voter has no vote until the giver's has reached it (vote_transfer.h), or until all other
 *    voters have this roster and have answered it (vote_recovery.h). So whoever it replaces is shut
 *    out of every majority by then.
 * 4. The first roster needs all home replicas. These also suffice once a voter has been removed
 *    with FORCE, which is outside the promise.
 *
 * tests/models/strict_votes.py checks these rules. */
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

/* True if the roster lets this node pass its vote to `taker`. Else sees to that, for as long as
 * the place is on its way there. */
bool election_permits_move(struct owners *owners, struct partition *partition, uint16_t taker);

/* True if the roster lets this node, a home replica, get its vote from the others now. */
bool election_permits_recovery(const struct owners *owners, const struct partition *partition,
                               const struct homes *homes);

#endif
