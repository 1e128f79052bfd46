/* How many replicas of each key a cluster is to have, by region.
 *
 * Its text is the same in DYNCLUSTER REPLICAS, in INFO, on disk and between nodes: "5" without
 * regions, and "eu 3 us 3" with them. A region that is not named has no replica. */
#ifndef RD_REPLICATION_VALUES_RING_REPLICA_TABLE_H
#define RD_REPLICATION_VALUES_RING_REPLICA_TABLE_H

#include "replication/values/ring/preflist.h"
#include "resp/slice.h"

#define REPLICA_TABLE_TEXT_BYTES (PREFLIST_MAX_N * (RING_ZONE_BYTES + 3))
#define REPLICA_TABLE_WARNING_BYTES (REPLICA_TABLE_TEXT_BYTES + 128)

struct replica_table_row {
    char region[RING_ZONE_BYTES]; /* empty: the cluster has none, and this is the only row */
    uint8_t replicas;             /* never 0 */
};

/* Zeroed: it is empty. Unused bytes are zero, so that memcmp compares two tables. */
struct replica_table {
    uint8_t count;
    struct replica_table_row rows[PREFLIST_MAX_N]; /* by name */
};

/* Gives `region` one more replica. The sum must be below PREFLIST_MAX_N, and the name must fit. */
void replica_table_add(struct replica_table *table, struct resp_slice region);

/* The replicas of one region; 0 if it is not named. */
uint32_t replica_table_get(const struct replica_table *table, struct resp_slice region);

/* The replicas of all regions. */
uint32_t replica_table_sum(const struct replica_table *table);

/* True if it names regions. */
static inline bool replica_table_has_regions(const struct replica_table *table) {
    return table->rows[0].region[0] != '\0';
}

/* Reads a text. Returns NULL, or a static sentence that says what is wrong with it. */
const char *replica_table_parse(struct resp_slice text, struct replica_table *out);

/* Writes the text, and returns `out`. */
const char *replica_table_show(const struct replica_table *table,
                               char out[REPLICA_TABLE_TEXT_BYTES]);

/* True if a region has replicas in `before`, and none in `after`. Then `out` is a sentence for
 * operators that says so, without a full stop. */
bool replica_table_warn_of_loss(const struct replica_table *before,
                                const struct replica_table *after,
                                char out[REPLICA_TABLE_WARNING_BYTES]);

#endif
