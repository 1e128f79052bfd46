/* Decides whether this node announces an expiry that its copy shows.
 *
 * **Who announces.** The first healthy home replica does so at once. The others *hold* the expiry
 * until they hear that it has been announced (announced_expiries.h). After a second without that
 * they *stand in*: the first one may have died, or lack the key. So an expiry can be announced
 * twice, as also under both names of a key that moves. The subscribers' node drops the repetition
 * (cluster/broadcast/messages.h).
 *
 * **The check.** This node's copy may lack a renewal or a deletion, and applications act on
 * `expired`. So it reads the key from a quorum, and announces only if one of these holds:
 *
 * 1. The replicas know of no other write, or the key ends at the same time with those they know.
 * 2. The key has been written since its expiry, and this node has missed no write before that. It
 *    knows so if there was just one write. The first replica also knows so if it has been in touch
 *    with all members since its own copy was written; the others may simply be behind.
 *
 * Without a quorum the event is dropped: a replica on the other side announces it. The only home
 * replica of a key needs no read. */
#ifndef RD_REPLICATION_REAP_EXPIRY_CHECKS_H
#define RD_REPLICATION_REAP_EXPIRY_CHECKS_H

#include "replication/reap/announced_expiries.h"
#include "replication/requests/common/coordinator.h"

#define EXPIRY_CHECKS_MOST_OPEN 128

/* What this node's copy has shown. */
struct expiry_check {
    struct blob *key; /* a reference; NULL: unused */
    struct expiry_time time;
    uint64_t digest, dot_count, stamp, deleted_stamp, written_ms;
    uint64_t seen_us; /* monotonic */
    uint16_t slot;
    bool stands_in;
};

struct expiry_checks {
    struct coordinator *co; /* borrowed */
    struct buf held;        /* struct expiry_check, oldest first */
    uint64_t progress_us; /* when another replica has last announced what was no later than these */
    struct buf waiting;   /* likewise: those that are to be read */
    struct expiry_check open[EXPIRY_CHECKS_MOST_OPEN];
    uint64_t links;          /* a hash of the links to all members at the last tick, */
    uint64_t ticked_us;      /* which was then */
    uint64_t in_touch_ms;    /* wall time since which no link has changed, and nobody was silent */
    uint64_t resumed_ms;     /* wall time at which the process went on after a long pause; or 0 */
    bool has_old_peers;      /* they would neither report their events nor drop repeated ones */
    struct buf keys, hashes; /* to be announced, as in struct notice */
    struct announced_expiries announced;
};

/* Starts, and has `co` report the ends of its reads. Neither may move afterwards. */
void expiry_checks_init(struct expiry_checks *checks, struct coordinator *co);

/* Frees what it owns. */
void expiry_checks_free(struct expiry_checks *checks);

/* In `own`, this node's copy of `row`, the key or a field has expired. Copies what it needs,
 * and opens no request. Without memory the event is lost. */
void expiry_checks_add(struct expiry_checks *checks, const struct row_name *row,
                       const struct object *own, struct expiry_time time);

/* Announces an expiry at once, without a check: the key's owner has seen it. */
void expiry_checks_add_certain(struct expiry_checks *checks, const struct row_name *row,
                               struct expiry_time time);

/* Takes an ANNOUNCED; or an EXPIRED, which peers of protocol 24 send after their check.
 * Error: RD_EPROTO. */
enum rd_err expiry_checks_take(struct expiry_checks *checks, const struct wire_msg *msg);

/* True if so many wait that no more should be looked for. */
bool expiry_checks_are_behind(const struct expiry_checks *checks);

/* Notes whether all members are in touch, and stands in where that is due.
 * To be called about each PEERS_TICK_US. */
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
