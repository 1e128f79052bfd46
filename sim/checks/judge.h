/* The judge: what the promises of doc/concepts/guarantees.md say about a history, worked out once for all
 * checkers.
 *
 * It goes by what clients know: when each request was made and answered, which context it
 * carried and what that context's reader had seen. From this follows for each write: which other
 * writes may have removed its value, from when on it must be there, and from when on it must be
 * gone. The stores only narrow that (drops.h). Times are true times.
 *
 * Quorums meet only within a region. Once the regions have become equal, a reading stands for all.
 *
 * Whatever a checker lets pass beyond that is a row of EXCUSES in facts.h, and is counted. */
#ifndef RD_SIM_CHECKS_JUDGE_H
#define RD_SIM_CHECKS_JUDGE_H

#include "sim/checks/facts.h"
#include "sim/workload/drops.h"
#include "sim/workload/losses.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

#define JUDGE_MAX_N 16
#define JUDGE_NEVER UINT64_MAX

/* By region and by w: since when w replicas there surely know something. */
struct known_since {
    uint64_t us[WORLD_ANY_REGION + 1][JUDGE_MAX_N + 1];
};

struct judged_write {
    const struct op *op;
    uint32_t w;                 /* nodes its acknowledgement stands for */
    uint32_t homes;             /* those of them that are homes of the key */
    bool happened_maybe;        /* it may have been carried out */
    bool same_id;               /* another request wrote the same bytes */
    uint64_t dropped_us;        /* no store has overwritten its value before; 0: not known */
    struct drops_stamps stamps; /* of its value in the stores; 0: not known */
    uint64_t removable_us;      /* since when another write may have removed its value; NEVER */
    uint64_t superseded_us;     /* when the first later one of these was acknowledged; NEVER */
    uint64_t expired_us;  /* of the first read at which a node's time had passed its TTL; NEVER */
    uint64_t erasable_us; /* since when it and all that replaced it may be deleted or expired */
    enum excuse erasable_by;       /* EXCUSE_NONE: by acknowledged requests, or by the true time */
    struct judged_write *replacer; /* the first acknowledged write that was to replace it */
    enum excuse may_survive;       /* why `replacer` may have missed it */
    enum excuse may_miss;          /* why it may have missed a value whose replacer it is */
    struct known_since there;      /* they have it, or what replaced it */
    struct known_since gone;       /* it is replaced */
};

struct judged_key {
    const struct blob *key;      /* borrowed */
    struct judged_write *writes; /* owned; in the order of asking */
    size_t write_count, write_cap;
    const struct op **reads; /* owned; those that succeeded */
    size_t read_count, read_cap;
};

struct judge_input { /* all borrowed */
    const struct plan *plan;
    uint32_t nodes;                /* of the cluster */
    const struct history *history; /* all that was asked, with the final reading */
    const struct losses *losses;
    const struct drops *drops; /* NULL: the stores were not watched */
    uint64_t equal_us;         /* since when all regions are equal; 0: there are none */
};

struct judge {
    const struct plan *plan;
    const struct losses *losses;
    uint32_t nodes;                   /* of the cluster */
    uint32_t n[WORLD_ANY_REGION + 1]; /* homes of a key, by region */
    uint64_t equal_us;                /* as in its input */
    struct judged_key *keys;          /* owned; plan->keys of them */
    uint32_t key_count;
    const struct op **flushes; /* owned: pages of FLUSH that may have deleted something */
    size_t flush_count, flush_cap;
    struct facts facts;   /* what the checkers have checked and excused */
    struct buf violation; /* empty: none; else the first, as text */
    uint64_t renames;     /* incarnations that running nodes have begun; 0 unless it is set */
};

/* Works the history out. What is asked later does not count. Free with judge_free. */
void judge_init(struct judge *judge, const struct judge_input *input);

/* Frees all. */
void judge_free(struct judge *judge);

/* False if the request was answered that nothing was written. */
bool judge_maybe_happened(const struct op *op);

/* True if the request was answered without an error. */
static inline bool judge_acknowledged(const struct op *op) {
    return op->answered && op->err == RD_OK;
}

/* A read, or all pages of a scan. */
struct reading {
    uint32_t r;      /* home replicas that its answer stands for */
    enum excuse why; /* that is less than it asked for */
    uint64_t from_us, to_us;
    uint32_t region;    /* of those replicas */
    bool may_be_leased; /* one replica may have answered for all */
};

/* That of one read, or one page. */
struct reading judge_reading(const struct judge *judge, const struct op *read);

/* Why the reading need not show the value of `write` or what replaced it. EXCUSE_NONE: it must have
 * met a replica that had one of them before it began. */
enum excuse judge_may_miss(const struct judge *judge, const struct judged_write *write,
                           struct reading reading);

/* True if the reading must have met a replica that knew that the value of `write` was replaced. */
bool judge_is_gone(const struct judge *judge, const struct judged_write *write,
                   struct reading reading);

/* Why it is not, for a write whose replacer was acknowledged before the reading. */
enum excuse judge_may_return(const struct judge *judge, const struct judged_write *write,
                             struct reading reading);

/* Why the read need not show a value because of `write`, though it has met a replica that had it.
 * EXCUSE_NONE: it must, or the value was deleted or has expired as its clients wished. */
enum excuse judge_may_be_erased(const struct judged_write *write, const struct op *read);

/* False if the read shows neither the value of `write` nor anything that may have replaced it, and
 * these cannot have been deleted or have expired. */
bool judge_accounts_for(const struct judged_write *write, const struct op *read);

/* EXCUSE_LAST_WRITE_WINS if the key may be being deleted during the read, in that mode. */
enum excuse judge_may_uncover(const struct judge *judge, const struct judged_key *key,
                              const struct op *read);

/* False if the stamp of `loser` surely exceeds that of `winner`, or if `winner` has none. */
bool judge_may_be_newer(const struct judge *judge, const struct judged_write *winner,
                        const struct judged_write *loser);

/* Where the value of the write is in what a read returned; also true for a value without a number
 * if there is another such one. */
bool judge_shows(const struct object *object, const struct judged_write *write);

/* Notes a violation, if it is the first. */
void judge_violated(struct judge *judge, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- the checkers, one file per promise ------------------------------------------------------ */

/* check_acknowledged.c, promise 1: `last`, a read of all replicas after the faults, shows every
 * acknowledged value or what has replaced it. Counts a FACT_STRING for each acknowledged write. */
void check_acknowledged(struct judge *judge, const struct judged_key *key, const struct op *last);

/* check_quorum.c, promise 2: each read of R replicas shows what was acknowledged by W before it
 * began, if R+W>N, or something that replaced it. */
void check_quorum(struct judge *judge, const struct judged_key *key);

/* check_siblings.c, promises 4 and 5: no read shows a value that had surely been replaced or
 * deleted before, nor one that nobody wrote; vectors hold no more entries than there were writes,
 * and one for each write whose node may have begun a new incarnation between its rounds. */
void check_siblings(struct judge *judge, const struct judged_key *key, const struct op *last);

/* check_scan.c: each scan that went through returned every key that was there all the time, and none
 * that was surely gone. */
void check_scans(struct judge *judge, const struct history *history);

/* check_counts.c: no store has miscounted its live keys, or was told wrongly which row it replaced.
 * Appends to `violation` (empty) if one has. */
void check_counts(struct world *world, struct buf *violation);

/* How often stores have refused a write: by the limit on hints, or an error of the disk. Zeroed at
 * first. */
struct refusals {
    uint64_t count;
    uint64_t until_us; /* a write that was asked for before may have met the last one */
};

/* check_accepted.c: notes which faults a write with W=1 has met that has just been answered. */
void refusals_note(struct refusals *refusals, struct world *world, struct op *op);

/* check_accepted.c: with sloppy quorums no write with W=1 was told that there is no quorum. */
void check_accepted(struct judge *judge, const struct history *history);

/* check_local.c: where only the links between regions fail, no request fails or waits for them. */
void check_local(struct judge *judge, const struct history *history);

/* check_identical.c, promise 3: the stores of all homes hold the same object under the key. */
void check_identical(struct judge *judge, struct world *world, const struct judged_key *key);

/* check_antientropy.c, promise 3 without a read: runs the world until anti-entropy has nothing more
 * to do. Appends to `violation` (empty) if the replicas differ then, or if another round is not
 * idle. Tombstone GC must be stopped. */
void check_antientropy(struct world *world, const struct plan *plan, struct buf *violation);

/* check_husks.c: lets time pass, with the plan's tombstone-grace, until values that expired long
 * ago are gone from all replicas. Appends to `violation` if they stay. */
void check_husks(struct world *world, const struct plan *plan, struct buf *violation);

/* check_reaped.c: stops tombstone GC, which changes the replicas of a key one after the other, and
 * runs the world until its rounds have ended. Appends to `violation`, if empty, if they do not. */
void check_reaper_stops(struct world *world, struct buf *violation);

/* check_reaped.c, promises 4 and 5 in the stores: lets tombstone GC remove what is gone by all
 * clocks, and stops it again. The replicas must be identical. Appends to `violation` if a
 * tombstone, an expired value or a vector with entries of no use is left. */
void check_reaped(struct world *world, const struct plan *plan, struct buf *violation);

#endif
