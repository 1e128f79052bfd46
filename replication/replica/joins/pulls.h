/* How a replica catches up on a collection that has nodes (collection/collection.h).
 *
 *     this node                                   the source
 *     PULL: the key, its clock, a position  --->  collection_diff
 *     merges and stores the piece           <---  PULL-ANSWER: a delta, the next position
 *
 * One piece is on its way at a time, and a pull can stop anywhere. Pulls are begun by merges that
 * lack something (replica_join), so read repair, anti-entropy, transfers and hints all use them. */
#ifndef RD_REPLICATION_REPLICA_JOINS_PULLS_H
#define RD_REPLICATION_REPLICA_JOINS_PULLS_H

#include "replication/cluster/cluster.h"
#include "replication/core/wire.h"
#include "replication/replica/joins/pull_port.h"
#include "replication/replica/replica.h"

struct pulls {
    struct pull_port port;        /* first */
    struct cluster cluster;       /* borrowed */
    struct replica *own, *kept;   /* borrowed: this node's copies, and its hints */
    struct pull *running;         /* list, owned */
    struct pull_request *serving; /* list, owned: of others, while their nodes are read */
    uint32_t running_count, serving_count;
    uint64_t last_id;
};

/* Makes `*pulls` (overwritten) one without any. It borrows the replicas. */
void pulls_init(struct pulls *pulls, const struct cluster *cluster, struct replica *own,
                struct replica *kept);

/* Frees all; nobody is answered. To be called before the replicas are freed. */
void pulls_free(struct pulls *pulls);

/* A PULL or PULL-ANSWER has come. Error: RD_EPROTO. */
enum rd_err pulls_on_frame(struct pulls *pulls, uint16_t member, const struct wire_msg *msg);

/* A replica has answered an ASKER_PULL. */
void pulls_on_replica_answer(struct pulls *pulls, const struct replica_answer *answer);

/* A member has lost a link: what it was asked is not awaited. */
void pulls_lost(struct pulls *pulls, uint16_t member);

/* To be called about each PEERS_TICK_US, and when the budget has a new slice. */
void pulls_tick(struct pulls *pulls);

#endif
