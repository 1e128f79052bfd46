/* Hands a replica's promise and log in a strict database (its *vote*, vote.h) to the node that
 * replaces it, when rebalancing moves the partition (rebalance/transfer.h).
 *
 * 1. The new replica, the *taker*, copies all rows from the old one, the *giver*.
 * 2. The giver has the voters agree on the move (election.h).
 * 3. It stops voting, and sends its promise and its log in a GIVE.
 * 4. The taker syncs them and answers GIVEN. Only then does the partition change hands.
 * 5. The taker helps to elect the next set of voters, and votes if it is among them.
 *
 * So only one of the two votes at a time, and it knows all that either has promised or accepted.
 *
 * A giver that stays a home replica, or has no vote itself, says so. The taker then gets one as
 * vote_recovery.h says. */
#ifndef RD_REPLICATION_OWNER_STRICT_VOTE_TRANSFER_H
#define RD_REPLICATION_OWNER_STRICT_VOTE_TRANSFER_H

#include "replication/owner/log/vote.h"

/* Step 3. True once the taker has the vote; to be called again until then. */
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
