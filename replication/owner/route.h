/* How a sender's commands find the owner of their partition, and how their results come back.
 *
 * A sender asks the first home replica that is not silent, which names the owner or becomes it.
 * Commands are sent for one epoch, straight to the owner, or by way of the replica that named it if
 * the owner is silent only here. If every home replica declines or is lost, they go on without an
 * owner: to the first healthy home replica, or a fallback replica (op_forward.h). Those of a strict
 * database never do. */
#ifndef RD_REPLICATION_OWNER_ROUTE_H
#define RD_REPLICATION_OWNER_ROUTE_H

#include "replication/owner/common/state.h"

/* Sends the commands that are ready, or looks for an owner. */
void route_advance(struct owners *owners, struct partition *partition, const struct homes *homes);

/* Polls an owner that is late, and gives one up that is silent. */
void route_tick(struct owners *owners, struct partition *partition);

/* Tells the owner which replies it may drop. */
void route_confirm(struct owners *owners, struct partition *partition);

/* Takes an OWNER, DECLINE, ENDED, RESULT or STATUS for this node. Error: RD_EPROTO. */
enum rd_err route_on_message(struct owners *owners, struct partition *partition, uint16_t member,
                             const struct owner_message *message);

/* A link to `member` has ended. */
void route_on_lost(struct partition *partition, uint16_t member);

/* A PART_FORWARD has ended with `reply`, which is NULL without memory. */
void route_on_forwarded(struct owners *owners, struct owner_command *command,
                        struct client_reply *reply);

#endif
