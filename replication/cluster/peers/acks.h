/* Acknowledgements on their way to peers: one commit stores many writes of the same coordinator, and it hears of them in one frame.
 *
 * Only those that say nothing but "stored" are gathered here, and they leave at the end of the step that brought them. One alone leaves as
 * the WRITE-ANSWER that it would have been.
 */
#ifndef RD_REPLICATION_CLUSTER_PEERS_ACKS_H
#define RD_REPLICATION_CLUSTER_PEERS_ACKS_H

#include "replication/cluster/peers/peers.h"

struct ack {
    uint64_t id, round; /* as the WRITE said */
    uint16_t member;    /* who is told; MEMBER_NONE: it has been */
};

#define ACKS_MAX 1024 /* in one frame */

/* Zeroed: none. */
struct acks {
    struct ack items[ACKS_MAX];
    size_t count;
};

/* Tells `member` that its write is stored, when acks_send is called, or when there is no more room. */
void acks_add(struct acks *acks, struct peers *peers, uint16_t member, uint64_t id, uint64_t round);

/* Sends what has been gathered. */
void acks_send(struct acks *acks, struct peers *peers);

/* Takes the next acknowledgement from the front of a frame's list, and shortens `*rest`. False:
 * there is none left, or the rest is none (*at stays). */
bool acks_next(struct resp_slice *rest, uint64_t *id, uint64_t *round);

#endif
