/* Deliveries of hints that a home replica has stored, but perhaps not synced.
 *
 * A hint that an acknowledgement rests on may be the only copy on a disk. So its target is struck
 * off only when the process that stored it has answered a later SYNC (syncs.h). Many deliveries
 * share one. A receipt that is dropped costs nothing but a second delivery. */
#ifndef RD_REPLICATION_REPLICA_HINTS_HINT_RECEIPTS_H
#define RD_REPLICATION_REPLICA_HINTS_HINT_RECEIPTS_H

#include "base/buf.h"
#include "replication/cluster/peers/peers.h"
#include "replication/replica/replica.h"

struct hint_receipt {
    struct blob *key; /* a reference */
    uint16_t member;  /* who has stored it */
    struct strike strike;
    uint64_t sync; /* the name of the SYNC, or the ticket of core_is_synced; 0: not asked yet */
    uint64_t deadline_us; /* of that; 0 likewise */
};

/* Zeroed at first, but for the first three. */
struct hint_receipts {
    struct replica *copies; /* the hints; borrowed, as is `peers` */
    struct peers *peers;
    uint64_t last_number; /* of a SYNC */
    struct buf all;       /* of struct hint_receipt */
    uint64_t key_bytes;
    uint64_t asks_us; /* when the next SYNC is due */
};

/* Drops all. */
void hint_receipts_free(struct hint_receipts *receipts);

/* Keeps a copy of `receipt`, with a reference of its own. If the member's release has no SYNC, its
 * target is struck off at once. */
void hint_receipts_add(struct hint_receipts *receipts, const struct hint_receipt *receipt);

/* True if there are so many that nothing more should be delivered. */
bool hint_receipts_are_full(const struct hint_receipts *receipts);

/* Asks for syncs when that is due, or at once if `is_last`: no more receipts are coming. Drops
 * those that got no answer. To be called about each PEERS_TICK_US. */
void hint_receipts_tick(struct hint_receipts *receipts, bool is_last);

/* `member` has answered the SYNC `id`. */
void hint_receipts_synced(struct hint_receipts *receipts, uint16_t member, uint64_t id,
                          bool synced);

/* `member` has lost a link, so the next answer may be from another process. */
void hint_receipts_lost(struct hint_receipts *receipts, uint16_t member);

#endif
