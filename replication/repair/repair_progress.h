/* Recovery: how far this node is with the work that gives a replica its data back, for operators.
 *
 * Three kinds of work count, and the first one that goes on is shown:
 *
 * - rebuild: this node has lost its data, and gets it from the other replicas. Each of them tells
 *   it every second how many keys to expect (TREE-KEYS).
 * - hints: it delivers many hints to members that are back.
 * - repair: an exchange that it drives has mended many keys (exchange.h).
 *
 * Partitions that move have their own figures (core/progress.h). */
#ifndef RD_REPLICATION_REPAIR_REPAIR_PROGRESS_H
#define RD_REPLICATION_REPAIR_REPAIR_PROGRESS_H

#include "replication/repair/exchange.h"
#include "replication/replica/hints/hints.h"

#define RECOVERY_MANY_HINTS 1024 /* fewer are delivered within a second anyway */

enum recovery_kind { RECOVERY_NONE, RECOVERY_REBUILD, RECOVERY_HINTS, RECOVERY_REPAIR };

/* How far the work was at one moment. */
struct recovery_sample {
    uint64_t at_us;       /* monotonic */
    uint64_t done, total; /* in any one unit; total 0: not known */
    uint64_t keys;        /* grows by one for each key that was copied */
};

struct repair_progress {
    struct exchange *exchange; /* borrowed, like the next */
    const struct hints *hints;
    enum recovery_kind kind;
    uint64_t delivered_before; /* hints, when this kind of work began */
    struct recovery_sample now;
    struct recovery_sample earlier[2]; /* some seconds ago, the older one first */
    uint64_t next_tell_us;
};

/* Starts with nothing under way. It owns nothing. */
void repair_progress_init(struct repair_progress *progress, struct exchange *exchange,
                          const struct hints *hints);

/* Takes a sample, and tells members that are being rebuilt what to expect. To be called about each
 * PEERS_TICK_US. */
void repair_progress_tick(struct repair_progress *progress);

/* True while this replica or another lacks so much that the work has a share of the time
 * beside any number of clients (budget.h). */
static inline bool repair_progress_is_under_way(const struct repair_progress *progress) {
    return progress->kind != RECOVERY_NONE || exchange_serves_many(progress->exchange);
}

/* Sets the members of `out` whose names begin with "recovery". */
void repair_progress_stats(const struct repair_progress *progress, struct node_stats *out);

#endif
