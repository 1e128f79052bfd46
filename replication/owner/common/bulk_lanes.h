/* Sends large messages so that they hold up only their own partition.
 *
 * A message of BULK_BYTES or more leaves in a *bulk* frame of its own. A link sends that in pieces,
 * between which heartbeats and the frames of other partitions pass. Later messages of the same
 * partition must not pass it: a follower would take the gap for a loss, and ask for it again.
 * So they are bulk frames too, which a link keeps in order, for as long as a *lane* is open.
 *
 * A lane ends when the link has released its last frame, or is replaced. Order only saves work: the
 * protocol is safe without it. */
#ifndef RD_REPLICATION_OWNER_COMMON_BULK_LANES_H
#define RD_REPLICATION_OWNER_COMMON_BULK_LANES_H

#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"

#define BULK_BYTES (2U << 20) /* more than an ordinary batch has */

struct coordinator;

struct bulk_lane {
    struct bulk_lane *next;
    uint16_t member, partition;
    uint64_t link;
    uint64_t bytes;    /* of its newest large message, */
    uint64_t since_us; /* and when that was sent; monotonic */
    struct blob *last; /* a reference: its last frame, which is empty */
};

/* Zeroed: none is open. */
struct bulk_lanes {
    struct bulk_lane *first; /* owned list */
};

/* True if a lane to `member` is open for the partition, or for any. */
bool bulk_lanes_have(const struct bulk_lanes *lanes, uint16_t member, uint16_t partition);
bool bulk_lanes_lead_to(const struct bulk_lanes *lanes, uint16_t member);

/* Returns the bulk frame of the message from `from` on in `messages`, or NULL without memory.
 * The message is taken out of the buffer; a large one takes all of it, and is not copied. */
struct blob *bulk_lanes_frame(const struct coordinator *co, struct buf *messages, size_t from);

/* Sends such a frame (borrowed) in the lane of the partition, which it opens if need be. Without
 * memory or a link the frame is lost. */
void bulk_lanes_send(struct bulk_lanes *lanes, struct coordinator *co, uint16_t member,
                     uint16_t partition, struct blob *frame);

/* Forgets the lanes that have ended. */
void bulk_lanes_tidy(struct bulk_lanes *lanes, const struct coordinator *co);

/* Forgets all. */
void bulk_lanes_free(struct bulk_lanes *lanes);

#endif
