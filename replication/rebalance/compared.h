/* Whether this node has compared a partition with another home replica since its places last moved.
 *
 * Whoever makes up for a lost replica (replace.h, estate.h) counts exchanges by member. But an
 * exchange is only about the partitions that both nodes knew to share at the time. So after a place
 * has moved it takes another one, which begins when the other node is known to have heard of that. */
#ifndef RD_REPLICATION_REBALANCE_COMPARED_H
#define RD_REPLICATION_REBALANCE_COMPARED_H

#include "replication/cluster/birth.h"
#include "replication/repair/exchange.h"

/* Times that end in _at are values of layout.moves. */
struct compared_member {
    uint64_t passes;  /* the exchange_passes that is awaited for `same_at`; 0: none is */
    uint64_t asks_us; /* when it is next asked for its layout; 0: that is not awaited */
    uint32_t same_at; /* it had the same layout as this node */
    uint32_t done_at; /* an exchange has covered all that the two shared then */
};

/* Zeroed at first, but for the first two. */
struct compared {
    struct birth *birth; /* both borrowed */
    struct exchange *exchange;
    struct compared_member members[RING_MAX_MEMBERS];
};

/* `member` has the same layout as this node has now. */
void compared_note_same(struct compared *compared, uint16_t member);

/* True if no place of `partition` has ever moved, or none since an exchange with `member`, one of
 * its homes. Else asks for such an exchange. */
bool compared_since_move(struct compared *compared, uint16_t partition, uint16_t member);

#endif
