/* Hinted handoff (Dynamo 4.6): what this node keeps for others, and how they get it.
 *
 *     IDLE --a healthy node may be owed something, or the ledger is wrong--> SCANNING --a page--> SENDING
 *      ^                                                                        ^              |  |  |
 *      |                                                                        +--page done---+  |  +-- the window or the budget is full: waits
 *      +---- all rows met, and the window is empty ----------------------------------------------+
 *
 * A pass goes over all hints in pages. Each object that is owed to a healthy node is sent to it as a
 * write of its own copy, to be merged there; a bounded number of frames and bytes is on its way at a
 * time, and handoff-rate bounds them per second. When the write is acknowledged, and synced if
 * a quorum rests on it (hint_receipts.h), the node is struck off, unless the hint has changed
 * since; what is owed to nobody any more is erased.
 * What is owed to a node that is gone goes to who has its places. What was not
 * acknowledged is sent again by a later pass; who refuses something is left alone for some seconds.
 * A pass also counts all rows, so the ledger is right again at its end; the first one does that
 * after a start. And it erases the hints that a truncation covers.
 */
#ifndef RD_REPLICATION_REPLICA_HINTS_HINTS_H
#define RD_REPLICATION_REPLICA_HINTS_HINTS_H

#include "replication/cluster/cluster.h"
#include "replication/cluster/peers/peers.h"
#include "replication/cluster/placement.h"
#include "replication/core/pacing/budget.h"
#include "replication/core/pacing/flow.h"
#include "replication/replica/hints/hint_receipts.h"
#include "replication/replica/replica.h"

#define HINTS_WINDOW 256              /* for each near member */
#define HINTS_WINDOW_BYTES (4u << 20) /* for all */

struct delivery {
    uint64_t id; /* of QUESTION_HINT; 0: free */
    struct blob *key;
    uint16_t member;
    struct strike strike; /* its target is the member, or one whose places that has taken */
    uint64_t bytes;
    uint64_t since_us, deadline_us;
};

/* The deliveries to one member. */
struct hint_stream {
    struct flow flow;
    uint32_t on_the_way;
};

struct hints {
    struct core *core;       /* borrowed */
    struct members *members; /* borrowed */
    struct peers *peers;     /* borrowed */
    struct replica copies;
    struct hint_ledger ledger;
    bool passing, scanning; /* a pass is under way; a page of it has been asked for */
    uint64_t scan;          /* number of the newest page */
    int64_t slice_us;       /* what was left of the budget's slice when that was asked for */
    bool at_end;            /* no row is behind those that were met */
    uint64_t next_pass_us;
    struct delivery *window; /* owned; grows as needed */
    uint32_t window_size, next_place;
    struct hint_stream *streams; /* owned; by member */
    uint16_t stream_count;
    uint16_t last_member; /* for whom the pass has last had something */
    struct hint_receipts receipts;
    uint32_t on_the_way;
    uint64_t bytes_on_the_way;
    uint64_t next_id;
    struct budget *budget; /* borrowed, as what follows; may be overdrawn by one object */
    const struct placement *placement;
    struct replica *own; /* the node's own copies */
};

/* Starts with nothing known. Borrows `own`, the node's own copies, for its life. */
void hints_init(struct hints *hints, const struct cluster *cluster, struct replica *own);

/* Frees all. */
void hints_free(struct hints *hints);

/* To be called about each PEERS_TICK_US. */
void hints_tick(struct hints *hints);

/* A page of the scan `number`. */
void hints_scanned(struct hints *hints, uint64_t number, enum rd_err err,
                   const struct scanned_row *rows, size_t count, bool end);

/* `member` has answered the delivery `id`. */
void hints_answered(struct hints *hints, uint64_t id, uint16_t member, enum rd_err err);

/* `member` pulls a piece of the hint of `key`: its delivery is given more time. O(deliveries). */
void hints_pulled(struct hints *hints, uint16_t member, struct resp_slice key);

/* A member lost a link: what was on its way there is not awaited. */
void hints_lost(struct hints *hints, uint16_t member);

/* True if there is surely no hint at all, and none in the making. The number of rows alone does not
 * say so: a pass may not count one that is written meanwhile. */
bool hints_are_none(const struct hints *hints);

/* True if the target is healthy, and has not just refused a hint. */
bool hints_can_deliver(const struct hints *hints, const struct node_id *target);

/* What is owed to member `index`, as far as it is known. */
struct hint_sum hints_owed(const struct hints *hints, uint16_t index);

/* Asserts the invariants. */
void hints_check(const struct hints *hints);

#endif
