/* Whether this node has compared a partition with another home replica since its places last moved.
 *
 * Whoever makes up for a lost replica (replace.h, estate.h) counts exchanges by member. But an
 * exchange is only about the partitions that both nodes knew to share at the time. So after a place
 * has moved it takes another one, before which the other node is told of the move. */
#ifndef RD_REPLICATION_REBALANCE_COMPARED_H
#define RD_REPLICATION_REBALANCE_COMPARED_H

#include "replication/cluster/birth.h"
#include "replication/repair/exchange.h"

/* Times are values of layout.moves. */
struct compared_member {
    uint64_t passes;  /* the exchange_passes that is awaited for `told_at`; 0: none is */
    uint32_t told_at; /* it was last sent the layout */
    uint32_t done_at; /* an exchange has covered all that the two shared then */
};

/* Zeroed at first, but for the first two. */
struct compared {
    struct birth *birth; /* both borrowed */
    struct exchange *exchange;
    struct compared_member members[RING_MAX_MEMBERS];
};

/* Lets the next exchange with `member` count for the places as they are now, unless one is awaited
 * already or the member cannot be reached. */
void compared_expect(struct compared *compared, uint16_t member);

/* True if no place of `partition` has ever moved, or none since an exchange with `member`, one of
 * its homes. Else asks for such an exchange. */
bool compared_since_move(struct compared *compared, uint16_t partition, uint16_t member);

#endif
