/* What nodes tell each other for client-side caching and keyspace notifications.
 *
 * Changed keys. A node whose clients cache keys says so to all members (messages.h). From then on
 * each of them sends it the names of all rows that it stores (CHANGED), whatever has brought them:
 * a client's write, a repair, a hint. So every change of a copy that a read could have met is
 * followed by a notice. Where a notice may have been lost, because a link broke or memory was
 * short, the node is told that all keys may have changed.
 *
 * Classes of events. CONFIG SET notify-keyspace-events holds for the whole cluster. The value goes
 * to all members with a stamp (CLASSES), now and whenever a link is made; the highest stamp wins,
 * and of equal stamps the highest value. It is not stored: a node that starts has the value of its
 * configuration file until a member tells it one that has a stamp. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_NOTICES_H
#define RD_REPLICATION_CLUSTER_BROADCAST_NOTICES_H

#include <stdint.h>

#include "replication/cluster/broadcast/messages.h"
#include "replication/core/notice.h"

/* A CHANGED is sent as soon as it has so many bytes. */
#define NOTICES_FRAME_BYTES 65536

struct notices {
    struct messages *messages; /* borrowed: knows who listens and who tracks */
    uint64_t classes, stamp;   /* stamp 0: the value is this node's own */
    struct buf changed;        /* as in a notice: not sent yet */
    bool incomplete;           /* there was no memory to add a key to them */
};

/* Frees what it owns. A zeroed one with `messages` set is ready for use. */
void notices_free(struct notices *notices);

/* Carries out what the driver has said (EV_NOTICE). */
void notices_give(struct notices *notices, const struct notice *notice);

/* This node's copy of `key` has changed. `fingerprint`: notice_fingerprint of its value; 0: it is
 * not one string. Those who track hear of it by notices_flush at the latest. */
void notices_changed(struct notices *notices, struct resp_slice key, uint64_t fingerprint);

/* Sends what notices_changed has collected. */
void notices_flush(struct notices *notices);

/* `member` has just been linked to. */
void notices_met(struct notices *notices, uint16_t member);

/* A CHANGED or CLASSES of a member. Error: RD_EPROTO. */
enum rd_err notices_take(struct notices *notices, const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US. */
void notices_tick(struct notices *notices);

#endif
