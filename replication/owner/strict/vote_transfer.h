/* How the vote in a strict database goes with a place that changes hands (rebalance/transfer.h).
 *
 * When the taker has all rows, the giver has a roster elected that permits the move (election.h).
 * Then it stops voting and sends its promise and its log. It gives the place away only when the
 * taker has synced these. With them the taker helps to elect the next roster, and votes if that has
 * it. So a place has one voter at a time, who knows all that was ever promised or accepted there.
 *
 * A giver that stays a home replica, or has no vote itself, says so. The taker then gets one as
 * vote_recovery.h says. */
#ifndef RD_REPLICATION_OWNER_STRICT_VOTE_TRANSFER_H
#define RD_REPLICATION_OWNER_STRICT_VOTE_TRANSFER_H

#include "replication/owner/log/vote.h"

/* The place is about to change hands. True if the taker has the vote; else sees to that. */
bool vote_transfer_give(struct owners *owners, struct partition *partition,
                        const struct place_gift *gift);

/* Takes a GIVE or GIVEN. Error: RD_EPROTO. */
enum rd_err vote_transfer_on_message(struct owners *owners, struct partition *partition,
                                     uint16_t member, const struct owner_message *message);

/* Tells the giver when the disk has its vote. */
void vote_transfer_advance(struct owners *owners, struct partition *partition);

/* This node is no home replica: drops a log that it has passed on. */
void vote_transfer_forget(struct owners *owners, struct partition *partition);

#endif
