/* The last change of a cluster's replica counts, and how far it has got. It is a part of the layout
 * (layout.h), so no node hears of a place without the counts that it was made for.
 * rebalance/replica_change.h has the protocol. */
#ifndef RD_REPLICATION_CLUSTER_REPLICA_RECORD_H
#define RD_REPLICATION_CLUSTER_REPLICA_RECORD_H

#include "base/buf.h"
#include "replication/values/ring/replica_table.h"

/* The numbers are stored, and only rise within a version. */
enum replicas_step {
    REPLICAS_ANNOUNCED = 1, /* quorums suit both tables; places stay as the old one has them */
    REPLICAS_MOVING = 2,    /* places are made or end, as the new table wants */
    REPLICAS_DONE = 3       /* quorums suit the new table */
};

/* Zeroed: the counts are those of the founding. */
struct replica_record {
    uint32_t version; /* counts the changes */
    enum replicas_step step;
    uint32_t founded_n; /* the replication-factor by which the founders were placed */
    uint32_t old_n;     /* N before the change; above the old table's sum if it had room */
    char first_region[RING_ZONE_BYTES]; /* see region.h; empty: there is none */
    struct replica_table old_table, new_table;
};

/* True while a change is under way. */
static inline bool replica_record_is_open(const struct replica_record *record) {
    return record->version != 0 && record->step != REPLICAS_DONE;
}

/* The N that is in force: the larger one, until the change is done. There must be a record. */
uint32_t replica_record_n(const struct replica_record *record);

/* The most replicas that a request in `region` may count before the next change. A region without
 * any uses those of another. 0: there is no record. */
uint32_t replica_record_most_near(const struct replica_record *record, struct resp_slice region);

/* During a change, quorums suit the larger count even where a partition has the smaller one.
 * Returns what `quorum` would be without that, for `homes` home replicas: at most their majority.
 * A quorum above the majority of N is the user's choice, and stays. */
uint32_t replica_record_unraised_quorum(const struct replica_record *record, uint32_t quorum,
                                        uint32_t homes);

/* Orders records: negative, 0 or positive. The higher one wins. Of two changes that were ordered at
 * once, that is one that names a first region, since far nodes may have joined under it. */
int replica_record_compare(const struct replica_record *a, const struct replica_record *b);

/* A hash that is the same on all nodes. */
uint64_t replica_record_hash(const struct replica_record *record);

/* Appends a record that is not zeroed. Error: RD_ENOMEM. */
enum rd_err replica_record_pack(const struct replica_record *record, struct buf *out);

/* Takes one from the front of `rest`. False: it is malformed, and `*out` is of no use. */
bool replica_record_take(struct resp_slice *rest, struct replica_record *out);

#endif
