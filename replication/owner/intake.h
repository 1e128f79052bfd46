/* Receives the commands that other nodes send for their clients. The owner queues them. A follower
 * relays them to the owner, for a sender that cannot reach it directly.
 *
 * The owner takes a sender's commands only in the order of their ids. If a message was lost, it
 * ignores later ones. Its answer to the sender's next poll shows the gap, and the sender then
 * retransmits all unanswered commands. */
#ifndef RD_REPLICATION_OWNER_INTAKE_H
#define RD_REPLICATION_OWNER_INTAKE_H

#include "replication/owner/common/state.h"

/* Takes a COMMANDS, or an OFFER or AWAITED (offers.h). Error: RD_EPROTO. */
enum rd_err intake_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                              const struct owner_message *message);

/* Passes a RESULT, STATUS, RECEIVED or ENDED on to the sender that it is for. */
void intake_relay_back(struct owners *owners, uint16_t member, const struct owner_message *message);

/* Answers a COMMANDS of an epoch that this node does not own: with ENDED. */
void intake_refuse(struct owners *owners, const struct partition *partition, uint16_t member,
                   const struct owner_message *message);

#endif
