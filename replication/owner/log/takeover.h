/* Leader election: how a home replica becomes the owner. It works like phase 1 of Paxos, so unlike
 * in Raft the winner need not have the newest log, but fetches it.
 *
 *     WANT, HANDOVER --> CANDIDATE --a majority has promised--> adopts a log --> term.h
 *                            +--one still hears the owner, or time is over--> gives up
 *
 * A candidate proposes a higher epoch. A replica that promises it accepts no lower one, and answers
 * with its log. The candidate adopts the newest log, and sends it as the first entry of its epoch.
 *
 * Promises are stored only in strict databases (vote.h). There each one is synced before it counts,
 * the candidate's own too, and the newest log of any majority is adopted.
 *
 * Elsewhere a replica that has restarted has no log, and joins only epochs that are proposed from
 * then on. A log is adopted only if the answers that still have it overlap with every majority: two
 * of three, for example. Otherwise a new log begins, with another id. Acknowledged writes are safe
 * in the rows, but writes in flight get -UNKNOWN, and are not repeated.
 *
 * A replica that hears a busy owner promises to nobody else, and names the owner instead. As with
 * Raft's pre-vote, that is only for availability: a takeover is safe at any time. */
#ifndef RD_REPLICATION_OWNER_LOG_TAKEOVER_H
#define RD_REPLICATION_OWNER_LOG_TAKEOVER_H

#include "replication/owner/common/state.h"

/* Takes a WANT, PREPARE, PROMISE or HANDOVER, or an OWNER or REFUSE for what they say of other
 * epochs. Error: RD_EPROTO. */
enum rd_err takeover_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                                const struct owner_message *message);

/* `member` has sent a PREPARE, RESET, ENTRY or POLL of `epoch`. True if this node follows it from
 * now on; otherwise it has been told why not, unless it is no voter. */
bool takeover_admits(struct owners *owners, struct partition *partition, uint16_t member,
                     uint64_t epoch);

/* Becomes a candidate if it can, so that a log which its owner has left is settled. */
void takeover_begin(struct owners *owners, struct partition *partition);

/* Takes over an idle log whose owner is slow or gone, if a home replica is slow. The takeover may
 * need that replica's log, and should not keep the next command waiting for it. */
void takeover_anticipate(struct owners *owners, struct partition *partition);

/* Goes on with a candidacy, or gives a promise, that has waited for the disk. */
void takeover_advance(struct owners *owners, struct partition *partition);

/* Asks again, or gives up. */
void takeover_tick(struct owners *owners, struct partition *partition);

/* Ends the candidacy, if there is one. */
void takeover_abandon(struct owners *owners, struct partition *partition);

#endif
