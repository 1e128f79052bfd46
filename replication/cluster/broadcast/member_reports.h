/* Carries what a member reports of itself to another one, whose status page or metrics show the
 * problems of the whole cluster.
 *
 * A REPORT frame without text is a request, and one with text answers the request with its number.
 * The drivers at both ends write and read them as NOTICE_REPORT: `member` is the other end,
 * `change` the number, and `keys` the text. The node keeps nothing, and repeats nothing. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_MEMBER_REPORTS_H
#define RD_REPLICATION_CLUSTER_BROADCAST_MEMBER_REPORTS_H

#include "replication/cluster/peers/peers.h"
#include "replication/core/notice.h"

/* Sends a NOTICE_REPORT. */
void member_reports_send(struct peers *peers, const struct notice *notice);

/* Hands a REPORT of `member` to the driver. Without memory it is lost. */
void member_reports_take(struct core *core, uint16_t member, const struct wire_msg *msg);

#endif
