/* Which expiries have been announced, by this node or by another home replica.
 *
 * A node that has announced an expiry tells the key's other home replicas (ANNOUNCED), so that they
 * need not stand in for it (expiry_checks.h). It does so a tick after the event has left: if it
 * dies in between, the event is repeated and not lost. A frame that is lost has the same effect.
 *
 * An expiry has the same id on all nodes, and under both names of a key that is being spread. */
#ifndef RD_REPLICATION_REAP_ANNOUNCED_EXPIRIES_H
#define RD_REPLICATION_REAP_ANNOUNCED_EXPIRIES_H

#include "replication/core/due/recent_expiries.h"
#include "replication/requests/common/coordinator.h"

#define ANNOUNCED_PROTOCOL 25 /* the first with that frame, and with the time in a MESSAGE */

/* When a key has expired, or some fields of a hash. Times are wall ms. */
struct expiry_time {
    uint64_t at_ms;    /* of fields: when the last of them has, */
    uint64_t first_ms; /* and when the first. Of a key both are the same */
    bool of_field;
};

struct announced_expiries {
    struct coordinator *co; /* borrowed */
    struct recent_expiries recent;
    struct buf untold; /* this node's announcements that the others are yet to hear of, */
    size_t left_bytes; /* and how much of that was there at the last tick */
};

/* Starts empty; borrows `co`. */
void announced_expiries_init(struct announced_expiries *announced, struct coordinator *co);

/* Frees what it owns. */
void announced_expiries_free(struct announced_expiries *announced);

/* True if that expiry of the stored key is known to have been announced. */
bool announced_expiries_has(const struct announced_expiries *announced, struct resp_slice key,
                            struct expiry_time time);

/* This node announces it. */
void announced_expiries_add(struct announced_expiries *announced, const struct row_name *row,
                            struct expiry_time time);

/* Takes the ids of an ANNOUNCED. `*first_ms`: the earliest of their times. Error: RD_EPROTO. */
enum rd_err announced_expiries_take(struct announced_expiries *announced, struct resp_slice items,
                                    uint64_t *first_ms);

/* Tells the other replicas, and forgets old ones. To be called about each PEERS_TICK_US. */
void announced_expiries_tick(struct announced_expiries *announced);

#endif
