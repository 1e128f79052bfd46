/* Keeps a large command from running after its client has given up.
 *
 * A lane (bulk_lanes.h) may take any time, and keeps its pieces through a network partition. The
 * age of a message that comes in one says nothing either, since packing it takes long. So commands
 * in a lane are only *offered*:
 *
 *     sender --OFFER--> owner --RECEIVED--> sender --AWAITED, with ids--> owner
 *
 * The owner holds them, and all later ones of that sender, until it has the AWAITED. That is small,
 * passes the lane, and is ignored if it may be old, as any small command is (intake.h). The owner
 * queues the commands that it names, and drops the others. A follower relays all three. */
#ifndef RD_REPLICATION_OWNER_OFFERS_H
#define RD_REPLICATION_OWNER_OFFERS_H

#include "replication/owner/common/state.h"

#define OFFERS_PROTOCOL 25 /* the first with these messages */

/* True if the term holds commands of `sender`. O(commands that it holds). */
bool offers_have(const struct term *term, uint64_t sender);

/* Holds a command of another node (a new reference) that the owner has just received. */
void offers_add(struct owners *owners, struct term *term, struct owner_command *command);

/* Sends RECEIVED to the sender of `session`, if commands of it are held. */
void offers_ask(struct owners *owners, const struct partition *partition,
                const struct session *session);

/* Takes an AWAITED of the term's epoch, from the sender of `session`. Error: RD_EPROTO. */
enum rd_err offers_on_awaited(struct owners *owners, struct partition *partition,
                              const struct session *session, const struct owner_message *message);

/* Asks again, and drops the commands of senders that are out of reach, which count as lost. To be
 * called in each tick of an owner. */
void offers_tick(struct owners *owners, struct partition *partition);

#endif
