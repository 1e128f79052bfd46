/* No place has two holders, although it changes hands between two nodes alone (transfer.h).
 *
 * A giver may be cut off with its taker, and then lose its disk. Whoever makes up for it
 * (replace.h, estate.h) has not heard of the move, and would count in quorums beside the taker. So:
 *
 * 1. A place closes only when W-1 other home replicas, and one at least, have stored who is joining
 *    and leaving. One of them is among those that the giver's successor compares with, so with
 *    regions only the giver's mates count (scenario move_known_only_afar).
 * 2. While members are changing, a successor also waits until all of them know that the giver is
 *    gone, and have told it their layout. After that no news of an older move can turn up. */
#ifndef RD_REPLICATION_REBALANCE_HIDDEN_MOVES_H
#define RD_REPLICATION_REBALANCE_HIDDEN_MOVES_H

#include "replication/cluster/bootstrap/birth.h"
#include "replication/cluster/placement.h"

/* Steps of a TRANSFER without partitions, whose number is a layout's `member_hash`. */
enum { TRANSFER_MEMBERS = 4, TRANSFER_MEMBERS_STORED };

struct hidden_moves_member {
    uint64_t stored_hash; /* the `member_hash` that it has last confirmed */
    uint64_t ask_us;      /* it is not asked for that before */
    uint64_t heard_epoch; /* the birth's, when it last had this node's layout and records */
    uint64_t hear_us;     /* it is not asked for its layout before */
};

/* Zeroed but for the first two. */
struct hidden_moves {
    struct birth *birth; /* both borrowed */
    const struct placement *placement;
    uint64_t stored_hash, stored_row; /* that row of the birth has this `member_hash` */
    uint64_t warn_us;                 /* the log is not told before for whom this node waits */
    struct hidden_moves_member members[RING_MAX_MEMBERS];
};

/* The home replicas that `member` would be rebuilt from, and itself: those of its region, or all if
 * it is the only one there. Writes them to `out` (PREFLIST_MAX_N at most), and returns how many. */
size_t hidden_moves_list_mates(const struct placement *placement, uint16_t partition,
                               uint16_t member, uint16_t *out);

/* Rule 1: true if a place of the partition may close. Else asks for what is missing. */
bool hidden_moves_may_close(struct hidden_moves *moves, uint16_t partition);

/* Takes a TRANSFER of one of the steps above. */
void hidden_moves_on_message(struct hidden_moves *moves, uint16_t member,
                             const struct wire_msg *msg);

/* Rule 2: true if no member that is gone can have moved a place unknown to this node. Else asks for
 * what is missing. `is_moving`: the caller knows of a place that is to move. */
bool hidden_moves_are_none(struct hidden_moves *moves, bool is_moving);

/* `member` has the same layout as this node has now. */
void hidden_moves_note_same(struct hidden_moves *moves, uint16_t member);

#endif
