/* What a node keeps of its votes in strict databases: see vote.h. */
#ifndef RD_REPLICATION_OWNER_COMMON_VOTE_STATE_H
#define RD_REPLICATION_OWNER_COMMON_VOTE_STATE_H

#include "replication/owner/common/oplog.h"
#include "replication/owner/common/owner_ports.h"

/* How far a vote had got when it was written. */
struct vote_marks {
    uint64_t promised;
    bool may_vote;
    struct log_summary log;
    uint64_t applied_epoch, applied; /* the rows had the entries of that log up to this index */
};

/* Another home replica, for one that has no vote. */
struct recovery_source {
    bool has_answered, is_compared;
    uint64_t hash; /* of its rows then */
    uint64_t pass; /* of struct vote_port */
};

/* Zeroed: it has not begun. */
struct recovery {
    uint64_t attempt; /* random */
    uint64_t homes_hash;
    uint64_t next_ask_us;
    struct recovery_source sources[PREFLIST_MAX_N]; /* by place */
};

/* A vote on its way with a place. */
struct vote_gift {
    bool is_sent, is_taken;
    uint16_t member;  /* at the other end */
    uint64_t attempt; /* as in struct place_gift */
};

struct vote {
    struct partition *partition; /* which owns it */
    struct vote *next;           /* of all */
    struct vote *next_due;       /* in `due` or `writing` of struct votes, if it `is_due` */
    uint32_t database;
    struct blob *name; /* a reference: of its row */
    bool is_loading, is_loaded, is_due;
    bool has_lost_rows;     /* since this process began, or last got its vote back */
    struct log_summary log; /* the stored one, */
    struct buf packed;      /* and its content */
    struct buf packed_next; /* of the open batch; empty: that has the same log */
    struct vote_marks written, synced;
    struct recovery recovery;
    uint64_t answered[PREFLIST_MAX_N]; /* by place: the last attempt of others' recoveries */
    struct vote_gift given, taken;
};

struct votes {
    struct vote *all; /* list */
    uint32_t count;
    struct vote *due, *writing; /* lists: for the next batch; in the one that is not synced yet */
    uint64_t sync_us;           /* since when that is being synced; 0: it is not */
    uint64_t ticket;            /* of core_is_synced */
    uint64_t poll_us;           /* when to ask again; UINT64_MAX: not at all */
    uint64_t store_losses;      /* as the store has last counted them */
    struct vote_port port;
};

#endif
