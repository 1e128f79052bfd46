/* What a node keeps of its votes in strict databases: see vote.h. */
#ifndef RD_REPLICATION_OWNER_COMMON_VOTE_STATE_H
#define RD_REPLICATION_OWNER_COMMON_VOTE_STATE_H

#include "replication/owner/common/oplog.h"
#include "replication/owner/common/owner_ports.h"
#include "replication/owner/common/roster.h"

/* A summary of a vote, as of one write to the disk. */
struct vote_marks {
    uint64_t promised;
    bool may_vote;
    uint64_t changes; /* as in struct vote */
    struct log_summary log;
    uint64_t applied_epoch, applied; /* the rows had the entries of that log up to this index */
};

/* The answer of another home replica during recovery (vote_recovery.h). */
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
    struct recovery_source sources[PREFLIST_MAX_N]; /* by rank */
};

/* A vote that is being handed over (vote_transfer.h). */
struct vote_gift {
    bool is_sent, is_taken;
    uint16_t member;  /* at the other end */
    uint64_t attempt; /* as in struct place_gift */
};

/* A replica's part in electing the next roster (election.h). Zeroed: it has none. */
struct election {
    bool is_due;             /* it is to look whether it has something to propose */
    uint16_t taker;          /* who was last about to get its place; MEMBER_SELF: nobody */
    uint16_t proposer;       /* who is answered after the next sync; MEMBER_SELF: nobody */
    uint8_t yields;          /* to other nodes' ballots */
    uint64_t begin_us;       /* it proposes nothing before; 0: that is not planned yet */
    uint64_t highest_ballot; /* of others */
    uint64_t ballot;         /* its own; 0: it proposes nothing, and the rest means nothing */
    uint64_t next_ask_us;
    struct voter_set nodes;    /* the home replicas */
    struct voter_set answered; /* in this round, */
    struct voter_set counted;  /* and those of them that are voters */
    struct roster wanted;
    uint64_t wanted_ballot; /* with which an elector has accepted that; 0: it is this node's idea */
};

enum vote_report { REPORT_NONE, REPORT_NO_VOTE, REPORT_VOTE };

struct vote {
    struct partition *partition; /* which owns it */
    struct vote *next;           /* of all */
    struct vote *next_due;       /* in `due` or `writing` of struct votes, if it `is_due` */
    uint32_t database;
    struct blob *name; /* a reference: of its row */
    bool is_loading, is_loaded, is_due;
    bool has_lost_rows;     /* or its own row, since this process began or got a vote */
    struct log_summary log; /* the stored one, */
    struct buf packed;      /* and its content */
    struct buf packed_next; /* of the open batch; empty: that has the same log */
    struct vote_marks written, synced;
    struct recovery recovery;
    uint64_t answered[PREFLIST_MAX_N]; /* by rank: the last attempt of others' recoveries */
    struct vote_gift given, taken;
    struct roster_state roster;
    bool may_elect;   /* it has forgotten nothing of that, whatever rows it has lost */
    uint64_t changes; /* counts the changes of `roster` and `may_elect` */
    struct election election;
    uint64_t next_report_us;
    uint64_t sent_token, passed_token; /* of owners_pass_barriers: under way, or 0; last passed */
    uint8_t reports[RING_MAX_MEMBERS]; /* by member: its last enum vote_report (vote_reports.h) */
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
