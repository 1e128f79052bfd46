/* Writes that follow a place on its way from one node to another (transfer.h).
 *
 * While this node gives its place in a partition away, all that it stores there goes to the taker too, and is acknowledged only when both have it. So at every moment the taker, once it has
 * been filled with what was there before, has all that this node has ever said it has: the place can change hands between two acknowledgements, and nobody else need know
 * that it is about to.
 */
#ifndef RD_REPLICATION_REPLICA_MIRROR_H
#define RD_REPLICATION_REPLICA_MIRROR_H

#include "replication/cluster/peers/peers.h"
#include "replication/cluster/placement.h"
#include "replication/core/progress.h"

#define MIRROR_MAX 65536 /* frames without an answer */
#define MIRROR_MOST_TARGETS (PREFLIST_MAX_N + 1)

/* A row that was sent, and not acknowledged yet. */
struct mirrored {
    uint64_t id;       /* of QUESTION_MIRROR; 0: free */
    struct blob *key;  /* owned */
    uint64_t batch;    /* with which it went to the own store */
    uint64_t since_us; /* when it was sent */
    uint16_t partition;
    uint16_t awaited_count, awaited[MIRROR_MOST_TARGETS]; /* members that have not answered */
    uint32_t next_free;
};

struct mirror {
    struct core *core;                 /* borrowed */
    struct peers *peers;               /* borrowed */
    const struct placement *placement; /* borrowed; needed only for MIRROR_TO_ALL */
    uint16_t *to;   /* owned, by partition: who gets this node's place; MEMBER_NONE: nobody */
    uint16_t *from; /* owned, by partition: from whom this node gets one */
    uint32_t giving, taking; /* so many of each */
    uint64_t filled_us;      /* when it last stopped waiting for a place that it had filled */
    uint32_t erasing;        /* 1 + the partition whose leftovers are being erased; 0: none */
    struct mirrored *sent;   /* owned */
    uint32_t count, cap, first_free;
    uint64_t next_id;
    uint8_t *flags;           /* owned, by partition, of those that are given away: MIRROR_* */
    bool any_lost;            /* one of them has MIRROR_LOST */
    struct progress progress; /* of those that are on their way */
};

#define MIRROR_LOST 1 /* something could not be sent to the taker, and never will be */
#define MIRROR_CLOSING                                                                             \
    2 /* no read-modify-write may begin here: the place is about to change hands */
#define MIRROR_BROKEN 4 /* the place cannot be taken back, and the taker lacks rows that are here */
/* The place is a new one in another region, and stands for none of this node's: only rows of strict
 * databases wait for the taker. */
#define MIRROR_UNAWAITED 8
/* The place ends. A write may rest on this node and the taker, which would leave it one copy, and
 * later quorums need not include a taker in another region. So all home replicas are sent the rows,
 * and waited for. */
#define MIRROR_TO_ALL 16

/* Starts with nothing on its way. Borrows both. */
void mirror_init(struct mirror *mirror, struct core *core, struct peers *peers);

/* Frees all. */
void mirror_free(struct mirror *mirror);

/* From now on this node's place in `partition` is on its way to `member`, or one of `member`'s to this node; MEMBER_NONE: it is not any more. Error: RD_ENOMEM,
 * not for MEMBER_NONE. */
enum rd_err mirror_give(struct mirror *mirror, uint16_t partition, uint16_t member);
enum rd_err mirror_take(struct mirror *mirror, uint16_t partition, uint16_t member);

/* To whom, and from whom. */
static inline uint16_t mirror_to(const struct mirror *mirror, uint16_t partition) {
    return mirror->giving == 0 ? MEMBER_NONE : mirror->to[partition];
}
static inline uint16_t mirror_from(const struct mirror *mirror, uint16_t partition) {
    return mirror->taking == 0 ? MEMBER_NONE : mirror->from[partition];
}

/* True if a place in `partition` is on its way between this node and `member`. */
static inline bool mirror_is_between(const struct mirror *mirror, uint16_t partition,
                                     uint16_t member) {
    return mirror_to(mirror, partition) == member || mirror_from(mirror, partition) == member;
}

/* An exchange has brought an object of the partition from or to `member`: counts it, if a place is on its way between them. */
static inline void mirror_count(struct mirror *mirror, uint16_t partition, uint16_t member,
                                uint64_t bytes) {
    if (mirror_is_between(mirror, partition, member))
        progress_add(&mirror->progress, partition, bytes);
}

/* True if a write must not be acknowledged any more: one that changes nothing here would not be
 * sent to the taker. */
static inline bool mirror_is_broken(const struct mirror *mirror, uint16_t partition) {
    return mirror->giving > 0 && (mirror->flags[partition] & MIRROR_BROKEN) != 0;
}

/* True if read-modify-writes on keys of the partition have to wait for who will be its home. */
static inline bool mirror_is_closing(const struct mirror *mirror, uint16_t partition) {
    return mirror->giving > 0 && (mirror->flags[partition] & MIRROR_CLOSING) != 0;
}

/* Writes the members that are sent the rows of a partition which is being given to `out`, the taker
 * first, and returns how many. */
size_t mirror_targets(const struct mirror *mirror, uint16_t partition,
                      uint16_t out[MIRROR_MOST_TARGETS]);

/* Sends a row that is being stored with `batch` to the taker of `partition`, if there is one:
 * returns whether that is to be waited for, and then mirror_answered says when it is there. Where
 * it cannot be sent it never is. */
bool mirror_send(struct mirror *mirror, uint16_t partition, struct blob *key, struct blob *row,
                 uint64_t batch);

/* An answer to such a frame. True if it is the last one or an error: then `*out` is what was sent
 * (the key a reference, to be released). */
bool mirror_answered(struct mirror *mirror, uint64_t id, uint16_t member, enum rd_err err,
                     struct mirrored *out);

/* What has had no answer for `patience_us` never will: its partitions are marked MIRROR_LOST. */
void mirror_give_up(struct mirror *mirror, uint64_t patience_us);

/* Forgets what was sent of `partition`. */
void mirror_forget(struct mirror *mirror, uint16_t partition);

/* Asserts the invariants: who is sent to is counted, and what was sent has a taker. O(partitions). */
void mirror_check(const struct mirror *mirror);

#endif
