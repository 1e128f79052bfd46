/* A message that is published: a channel and some bytes. */
#ifndef RD_REPLICATION_CORE_MESSAGE_H
#define RD_REPLICATION_CORE_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "resp/slice.h"

/* What a client can subscribe to. The numbers stand in frames. */
enum channel_kind { CHANNEL_PLAIN, CHANNEL_PATTERN, CHANNEL_SHARD, CHANNEL_KINDS };

/* How many clients are subscribed to a name. */
struct subscriber_count {
    enum channel_kind kind;
    struct resp_slice name; /* borrowed */
    uint64_t count;
};

struct message {
    bool sharded;                    /* by SPUBLISH: for those who said SSUBSCRIBE, and no others */
    struct resp_slice channel, text; /* borrowed */
};

#endif
