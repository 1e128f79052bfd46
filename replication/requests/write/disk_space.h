/* Which writes are taken while some home replicas have a full disk (node_disk.c).
 *
 * While a write quorum of them has space, one of those coordinates, and the full ones refuse what
 * would make their copy larger. Otherwise the coordinator refuses writes that add data, before it
 * has made or sent anything, and the full ones take whatever it lets through. */
#ifndef RD_REPLICATION_REQUESTS_WRITE_DISK_SPACE_H
#define RD_REPLICATION_REQUESTS_WRITE_DISK_SPACE_H

#include "replication/requests/common/coordinator.h"

/* True if the disk of some member may be full. Cheap. */
static inline bool disk_space_is_short(const struct coordinator *co) {
    return co->core->disk_state == DISK_FULL || co->core->now.mono_us < co->peers->full_until_us;
}

/* False if a home replica of the partition is full, and fewer than `w`, or than write-quorum, are
 * healthy and have space. */
bool disk_space_has_quorum(const struct coordinator *co, uint16_t partition, uint32_t w);

/* True if this node's disk is full, and a quorum of the other home replicas has space. */
static inline bool disk_space_is_elsewhere(const struct coordinator *co, uint16_t partition,
                                           uint32_t w) {
    return co->core->disk_state == DISK_FULL && disk_space_has_quorum(co, partition, w);
}

/* Moves the full ones among `count` home replicas to the end, if the others are a quorum. */
void disk_space_sort(const struct coordinator *co, const struct request *request, uint16_t *homes,
                     size_t count);

/* True if there is no space for a write of the partition that adds data. */
bool disk_space_refuses(const struct coordinator *co, uint16_t partition, uint32_t w);

/* True if a home replica of the partition needs the rest of its reserve for deleting. */
bool disk_space_is_spent(const struct coordinator *co, uint16_t partition);

#endif
