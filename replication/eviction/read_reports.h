/* Keeps the times of the last reads (core/usage/read_times.h) alike on all nodes.
 *
 * At each tick a node sends all members the buckets that it has renewed (READS). So a read counts
 * at other nodes after PEERS_TICK_US at most. Nothing is sent again. Instead all keys count as
 * read:
 *
 * - at a node that has just started, or lacks a link to a member that could report reads;
 * - at all members, when a node tells them that one of its reports may have been lost. */
#ifndef RD_REPLICATION_EVICTION_READ_REPORTS_H
#define RD_REPLICATION_EVICTION_READ_REPORTS_H

#include "replication/requests/common/coordinator.h"

/* Zeroed but for `co`: no report has been sent. */
struct read_reports {
    struct coordinator *co; /* borrowed */
    uint64_t links;         /* a hash of the links to all members at the last tick */
    bool has_lost;          /* a report could not be sent */
};

/* Sends the reports. To be called about each PEERS_TICK_US. */
void read_reports_tick(struct read_reports *reports);

/* Takes a READS. Error: RD_EPROTO. */
enum rd_err read_reports_take(struct read_reports *reports, const struct wire_msg *msg);

#endif
