/* Checks an expiry with a quorum read before it is announced.
 *
 * This node's copy may lack a renewal or a deletion, and applications act on `expired`. So an
 * expiry that the copy shows is announced only if the read succeeds, and one of these holds:
 *
 * 1. The replicas know of no other write, or the key ends at the same time with those they know.
 * 2. The key has been written since its expiry, and this node has missed no write before that. It
 *    knows so if there was just one write, or if it has been in touch with all members since its
 *    own copy was written.
 *
 * Without a quorum the event is dropped: a replica on the other side announces it. The only home
 * replica of a key needs no read. */
#ifndef RD_REPLICATION_REAP_EXPIRY_CHECKS_H
#define RD_REPLICATION_REAP_EXPIRY_CHECKS_H

#include "replication/reap/twin_expiries.h"
#include "replication/requests/common/coordinator.h"

#define EXPIRY_CHECKS_MOST_OPEN 128

/* What this node's copy has shown. */
struct expiry_check {
    struct blob *key; /* a reference; NULL: unused */
    uint64_t at_ms;   /* wall time of the expiry */
    uint64_t digest, dot_count, stamp, deleted_stamp, written_ms;
    uint16_t slot;
    bool of_field;
};

struct expiry_checks {
    struct coordinator *co; /* borrowed */
    struct buf waiting;     /* struct expiry_check, oldest first */
    struct expiry_check open[EXPIRY_CHECKS_MOST_OPEN];
    uint64_t links;          /* a hash of the links to all members at the last tick, */
    uint64_t ticked_us;      /* which was then */
    uint64_t in_touch_ms;    /* wall time since which no link has changed, and nobody was silent */
    struct buf keys, hashes; /* to be announced, packed by client_reply_add_key */
    struct twin_expiries twins;
};

/* Starts, and has `co` report the ends of its reads. Neither may move afterwards. */
void expiry_checks_init(struct expiry_checks *checks, struct coordinator *co);

/* Frees what it owns. */
void expiry_checks_free(struct expiry_checks *checks);

/* In `own`, this node's copy of `row`, the key or a field has expired at `at_ms`. Copies what it
 * needs, and opens no request. Without memory the event is lost. */
void expiry_checks_add(struct expiry_checks *checks, const struct row_name *row,
                       const struct object *own, uint64_t at_ms, bool of_field);

/* Takes an EXPIRED, whose sender has made the check. Error: RD_EPROTO. */
enum rd_err expiry_checks_take(struct expiry_checks *checks, const struct wire_msg *msg);

/* True if so many wait that no more should be looked for. */
bool expiry_checks_are_behind(const struct expiry_checks *checks);

/* Notes whether all members are in touch. To be called about each PEERS_TICK_US. */
void expiry_checks_tick(struct expiry_checks *checks);

/* True if expiry_checks_go_on has anything to do. */
static inline bool expiry_checks_have_work(const struct expiry_checks *checks) {
    return buf_len(&checks->waiting) + buf_len(&checks->keys) + buf_len(&checks->hashes) > 0;
}

/* Begins the reads that there is room for, and flushes. To be called at the end of a turn. */
void expiry_checks_go_on(struct expiry_checks *checks);

/* Emits the expiries that have passed their check, as EFF_NOTICE. */
void expiry_checks_flush(struct expiry_checks *checks);

#endif
