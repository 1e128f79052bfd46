/* A message that is published: a channel and some bytes. */
#ifndef RD_REPLICATION_CORE_MESSAGE_H
#define RD_REPLICATION_CORE_MESSAGE_H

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

/* What a node is to Sentinel clients. Zeroed: it has none. */
struct sentinel_presence {
    bool is_active;          /* it has been asked as a Sentinel, or has a port for that */
    uint16_t port, tls_port; /* that only answer as a Sentinel; 0: none */
    uint16_t standalone_port, standalone_tls_port; /* for those that ask at such a port; 0: none */
    uint16_t standalone_sentinel_port, standalone_sentinel_tls_port; /* 0: none */
};

struct message {
    bool sharded;                    /* by SPUBLISH: for those who said SSUBSCRIBE, and no others */
    struct resp_slice channel, text; /* borrowed */
    /* Of the event of an expiry, which several nodes may publish: its wall time. Else 0. */
    uint64_t expired_ms;
};

#endif
