/* Gathers the report of `redynamo-tools status` (health/report.h) at the members' client ports. */
#ifndef RD_TOOLS_STATUS_CLUSTER_REPORT_H
#define RD_TOOLS_STATUS_CLUSTER_REPORT_H

#include "health/report.h"
#include "tools/connection.h"

/* Asks the node at from->address for the members, and then each one that is up, with the same
 * options. Their addresses have the kind of port that was asked. Members that were removed and hold
 * nothing are left out, except that node itself. False: there is no list, and
 * `error` says why. Free `out` with cluster_report_free either way. */
bool cluster_report_gather(const struct connection_options *from, struct cluster_report *out,
                           char error[REPORT_ERROR_BYTES]);

/* Only lists the members, into a zeroed `report`. Returns as cluster_report_gather. */
bool cluster_report_list(struct connection *connection, struct cluster_report *report,
                         char error[REPORT_ERROR_BYTES]);

/* Reads one item of a reply to DYNCLUSTER NODES. */
void cluster_report_read_member(const struct reply *map, struct report_member *out);

/* Writes the HOST:PORT at which it serves clients, with TLS or without: a standalone port if the
 * list came from one. False: it is not known. */
bool cluster_report_address(const struct report_member *member, bool tls,
                            char out[REPORT_ADDRESS_BYTES]);

#endif
