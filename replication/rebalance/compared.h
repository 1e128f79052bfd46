/* Whether this node has compared a partition with another home replica since its places last moved.
 *
 * Whoever makes up for a lost replica (replace.h, estate.h) counts exchanges by member. But an
 * exchange is only about the partitions that both nodes knew to share at the time. So after a place
 * has moved it takes another one, which begins when the other node is known to have heard of that.
 * And this node may have missed a move itself, so the layouts are compared afterwards too. */
#ifndef RD_REPLICATION_REBALANCE_COMPARED_H
#define RD_REPLICATION_REBALANCE_COMPARED_H

#include "replication/cluster/bootstrap/birth.h"
#include "replication/repair/exchange.h"

/* Times that end in _at are values of layout.moves. */
struct compared_member {
    uint64_t confirmed; /* exchange_passes when it last had the same layout as this node */
    uint64_t awaited;   /* the exchange_passes that covers `same_at` */
    uint64_t asks_us;   /* it is not asked for its layout before this; 0: it never was */
    uint32_t same_at;   /* it had the same layout as this node */
    uint32_t done_at;   /* an exchange has covered all that the two shared then */
};

/* Zeroed at first, but for the first two. */
struct compared {
    struct birth *birth; /* both borrowed */
    struct exchange *exchange;
    struct compared_member members[RING_MAX_MEMBERS];
};

/* `member` has the same layout as this node has now. */
void compared_note_same(struct compared *compared, uint16_t member);

/* Before the first exchange with `member`. False, once: it has been asked for its layout, and an
 * exchange that began before its answer would have to be repeated. */
bool compared_prepare(struct compared *compared, uint16_t member);

/* True if there have been `passes` exchanges with `member`, a home of `partition`, and the last one
 * was surely about that partition too. Else asks for what is missing. */
bool compared_is_done(struct compared *compared, uint16_t partition, uint16_t member,
                      uint64_t passes);

#endif
