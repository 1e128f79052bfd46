/* Which home replica of each partition stands first, and so does most of its work.
 *
 * A member's fair share of the partitions is in proportion to its vnodes. The order of preflist.h
 * only keeps members from being first much too often, and by their share of the data, which zones
 * and small clusters distort. That order numbers stored places, so it cannot change. This module
 * starts from it, and picks another home replica of a partition only where a member is more than a
 * tenth off its fair share. No data moves for that.
 *
 * A pure function of the ring, in integers: all nodes compute the same, and all releases must.
 */
#ifndef RD_REPLICATION_VALUES_RING_FIRST_HOMES_H
#define RD_REPLICATION_VALUES_RING_FIRST_HOMES_H

#include "replication/values/ring/preflist.h"

/* Writes for each of the `partitions` of `preflist`, which was made from `ring`, the index of its
 * first home replica in preflist_homes to `out`. Borrows all. A member stays off its share only if
 * the partitions that it holds allow nothing better. */
void first_homes_choose(const struct ring *ring, const struct preflist *preflist,
                        uint32_t partitions, uint8_t *out);

#endif
