/* Commands that come from other nodes: an owner queues them, and a follower relays them.
 *
 * An owner takes a sender's commands only in their order. After a gap it waits for the sender's
 * next poll, whose answer makes the sender send all that are open again. */
#ifndef RD_REPLICATION_OWNER_INTAKE_H
#define RD_REPLICATION_OWNER_INTAKE_H

#include "replication/owner/common/state.h"

/* Takes a COMMANDS. Error: RD_EPROTO. */
enum rd_err intake_on_commands(struct owners *owners, struct partition *partition, uint16_t member,
                               const struct owner_message *message);

/* Passes a RESULT, STATUS or ENDED on to the sender that it is for. */
void intake_relay_back(struct owners *owners, uint16_t member, const struct owner_message *message);

/* Answers a COMMANDS of an epoch that this node does not own: with ENDED. */
void intake_refuse(struct owners *owners, const struct partition *partition, uint16_t member,
                   const struct owner_message *message);

#endif
