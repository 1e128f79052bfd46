/* Keys in the frames of release 0.1.0.
 *
 * That release knows no databases, so a name in its frames that begins like a key of one is a key
 * of database 0, which this release stores behind an escape (values/database.h). */
#ifndef RD_REPLICATION_NODE_OLD_KEYS_H
#define RD_REPLICATION_NODE_OLD_KEYS_H

#include "replication/cluster/peers.h"

/* If `msg` is a READ, WRITE or FORWARD for such a key, and `link` leads to that release, makes the
 * escaped key in `room` and lets `msg` borrow it. Error: RD_ENOMEM. */
enum rd_err node_old_keys_escape(const struct link *link, struct wire_msg *msg, struct buf *room);

/* Appends a page of a scan that came from that release, without such keys: the replicas of this
 * release list them. Error: RD_ENOMEM. */
enum rd_err node_old_keys_copy_page(struct resp_slice page, struct buf *out);

#endif
