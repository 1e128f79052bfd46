/* How a home replica of a strict database gets the right to vote (vote.h), much as in the recovery
 * protocol of Viewstamped Replication.
 *
 * It has none at first, nor after it has lost its disk or found a row damaged. Whatever it had
 * promised, accepted or stored, another home replica knows of. So it asks all of them:
 *
 *     RECOVER --> the other one ends its term, candidacy and election, which may count lost votes
 *             <-- VOTE: its promise and its log, and the hash of its rows
 *     compares rows with each one whose hash differs, in an exchange that begins afterwards
 *     votes, with the highest promise and the newest log
 *
 * All must agree on who the home replicas are, and have the same roster on disk (election.h). That
 * must have this replica, and no voter that is not asked.
 * tests/models/strict_votes.py checks these rules. */
#ifndef RD_REPLICATION_OWNER_STRICT_VOTE_RECOVERY_H
#define RD_REPLICATION_OWNER_STRICT_VOTE_RECOVERY_H

#include "replication/owner/log/vote.h"

/* Asks, compares or concludes, if this node is a home replica without a vote. */
void vote_recovery_advance(struct owners *owners, struct partition *partition,
                           const struct homes *homes);

/* Takes a RECOVER or VOTE. Error: RD_EPROTO. */
enum rd_err vote_recovery_on_message(struct owners *owners, struct partition *partition,
                                     uint16_t member, const struct owner_message *message);

/* This node has lost rows of the database: it stops voting, and begins again. */
void vote_recovery_on_loss(struct owners *owners, struct partition *partition);

/* Takes over the promise and the log of another replica, where they are newer than its own. This
 * node follows nobody afterwards. Error: RD_ENOMEM, and the log was not taken. */
enum rd_err vote_recovery_merge(struct owners *owners, struct partition *partition,
                                const struct vote_record *record);

#endif
