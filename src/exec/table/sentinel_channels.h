/* The channels on which a Redis Sentinel announces its events. Sentinel clients believe what they
 * hear there, and connect to the address that a message names. So only the server may publish on
 * them. */
#ifndef RD_EXEC_TABLE_SENTINEL_CHANNELS_H
#define RD_EXEC_TABLE_SENTINEL_CHANNELS_H

#include "replication/core/message.h"

/* The error for a client that publishes on one, without the leading '-'. */
#define SENTINEL_CHANNEL_REFUSAL                                                                   \
    "ERR only the server may publish on the channels of Sentinel events"

/* True if `name` is such a channel. */
bool sentinel_channels_have(struct resp_slice name);

/* True if the message would reach the subscribers of such a channel. */
static inline bool sentinel_channels_refuse(const struct message *message) {
    return !message->sharded && sentinel_channels_have(message->channel);
}

#endif
