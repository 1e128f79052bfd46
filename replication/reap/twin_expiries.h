/* Has an expiry announced once, although its key has two names.
 *
 * A key that is spread or brought back lies under both names from its copy to the deletion of the
 * old one (exec/table/spread/key_move.h). If it expires then, two nodes find that, and neither can
 * tell whether the other will. So while keys move, and for a minute afterwards, an expiry in a
 * database above 0 is passed to the node that announces those of the whole database (EXPIRED). That
 * one drops the second of two with the same name and time. */
#ifndef RD_REPLICATION_REAP_TWIN_EXPIRIES_H
#define RD_REPLICATION_REAP_TWIN_EXPIRIES_H

#include "replication/core/due/key_deadlines.h"
#include "replication/requests/common/coordinator.h"

/* A key, or a field of a hash, has expired. */
struct expiry_event {
    struct resp_slice key; /* as it is stored; borrowed */
    uint64_t at_ms;        /* wall time */
    bool of_field;
};

/* Zeroed but for `co`: it remembers none. */
struct twin_expiries {
    struct coordinator *co;         /* borrowed */
    struct key_deadlines announced; /* hashes of events, each until it is forgotten */
};

/* Frees what it owns. */
void twin_expiries_free(struct twin_expiries *twins);

/* The member that announces expiries in `slot`: its first healthy home replica, as this node sees
 * it. MEMBER_NONE: there is none. */
uint16_t twin_expiries_announcer(const struct coordinator *co, uint16_t slot);

/* Of an event that this node has found. True: it is to be announced here. False: it has been passed
 * on, or is a repetition. */
bool twin_expiries_keep(struct twin_expiries *twins, const struct expiry_event *event);

/* Of one that a peer has passed on. False: it is a repetition. */
bool twin_expiries_is_new(struct twin_expiries *twins, const struct expiry_event *event);

/* Forgets old events. To be called about each PEERS_TICK_US. */
void twin_expiries_tick(struct twin_expiries *twins);

#endif
