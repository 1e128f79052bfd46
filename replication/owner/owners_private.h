/* What the sources that implement owners.h share. */
#ifndef RD_REPLICATION_OWNER_OWNERS_PRIVATE_H
#define RD_REPLICATION_OWNER_OWNERS_PRIVATE_H

#include "replication/owner/common/state.h"
#include "replication/owner/owners.h"

/* The coordinator's hook `takes_set`; `arg` is the struct owners. */
bool owners_takes_set(void *arg, const struct client_request *client, bool must);

/* Dispatches the messages of a frame from `member`, which may be this node. Borrows `bytes`.
 * Error: RD_EPROTO. */
enum rd_err owners_take_messages(struct owners *owners, uint16_t member, struct resp_slice bytes);

/* Checks the partition's timeouts, and whether its term should go on. */
void owners_tick_partition(struct owners *owners, struct partition *partition);

#endif
