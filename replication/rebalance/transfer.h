/* Places that go from one member to another (Dynamo 4.8, 4.9): when members join and leave, towards what placement.h says is wanted.
 *
 *     the taker                                         the giver, who holds the place
 *     asks for places that are to be its own    TAKE -> from now on all that it stores there follows (mirror.h)
 *     fills them by an exchange with the giver  <- OPEN what was stored before is on disk
 *     has all, synced                         FILLED -> starts no more read-modify-writes there; when the last has ended, the place is the taker's,
 *                                                       first on its own disk, then for everybody (layout.h)
 *     answers as a home                                 does not any more; what it is still sent follows for a while; later it forgets its copies (leftovers.h)
 *
 * Why nothing is missed. Only the holder gives a place away, so there is one history of it, and nobody has to agree. What the giver acknowledged before it began to send is on its disk,
 * where the exchange finds it; what it acknowledged later, the taker has acknowledged before. So whenever the place changes hands the taker has all that the place stands for in anybody's quorum.
 * Whoever does not know yet asks the old holder, and hears from it about the new one before its answer comes (over the same link), so it can tell that the answer is of no use, and asks the new one.
 * Should the news have been lost the old holder says them again, and what it has stored is no answer (node_answers_for).
 * A giver that loses its disk before its news have spread is the business of hidden_moves.h.
 * Any node may fail at any time: until the place has changed hands the giver simply goes on, and the taker asks again.
 *
 * Where a cluster has fewer members than N a place may be made, by the first home, or end, at another home: it is given in the same way.
 *
 * A member can come to hold two places of a partition: a giver goes offline before it has told
 * anybody, and the taker, started again, asks another. It is one home then, and gives one of the
 * two away as soon as somebody else needs a place.
 */
#ifndef RD_REPLICATION_REBALANCE_TRANSFER_H
#define RD_REPLICATION_REBALANCE_TRANSFER_H

#include "replication/cluster/bootstrap/birth.h"
#include "replication/cluster/placement.h"
#include "replication/owner/owners.h"
#include "replication/rebalance/estate.h"
#include "replication/rebalance/passage.h"
#include "replication/repair/exchange.h"
#include "replication/replica/mirror.h"
#include "replication/requests/common/coordinator.h"

#define TRANSFER_BATCH 128        /* places that one member gets from another at a time, */
#define TRANSFER_FEW_KEYS 4       /* besides those that turn out to have fewer keys than this */
#define TRANSFER_AGAIN_US 1000000 /* what was said is said again, if nothing came of it */

enum transfer_step { TRANSFER_TAKE, TRANSFER_OPEN, TRANSFER_FILLED, TRANSFER_NO };

enum giving { GIVING_NOT, GIVING_BEGUN, GIVING_OPEN, GIVING_CLOSING, GIVING_PROMISED, GIVING_DONE };
enum taking { TAKING_NOT, TAKING_ASKED, TAKING_OPEN, TAKING_READY };

/* For operators. */
enum transfer_phase {
    PHASE_WAITING, /* its turn has not come, or who has the other part is away */
    PHASE_FILLING, /* what is stored there goes over */
    PHASE_CLOSING  /* it is about to change hands */
};

/* A result of passage_find, which each tick needs for thousands of partitions. */
struct cached_passage {
    uint32_t assignment; /* as in struct transfer. These three are what it was made of */
    uint16_t taker, places[PREFLIST_MAX_N];
    bool is_found;
    struct passage passage;
};

struct passing {        /* by partition */
    enum giving giving; /* this node's place, to mirror_to */
    uint64_t until;     /* BEGUN: a batch, PROMISED: a row of the birth, else a time in us */
    uint64_t number;    /* names the beginning of it */
    uint32_t place;     /* as layout.h names it */
    bool is_filled;     /* OPEN: the taker has said so, and others have yet to agree */
    enum taking taking; /* a place, from mirror_from */
    bool ends;          /* this node is a home already: there is to be one less */
    uint8_t held;       /* the places that this node had when it asked */
    uint64_t
        taken; /* OPEN: the number of the exchange that fills it; else: when it was last spoken of, in us */
    uint64_t their_number;
    uint64_t sync;     /* OPEN: the ticket of core_is_synced, once it is filled */
    bool is_last_sync; /* OPEN: that is the second one, which is short. Writes wait for it */
    uint64_t rest_us;  /* it was refused: not to be asked for before */
    struct cached_passage to_self, to_other;
};

struct transfer {
    struct core *core; /* all borrowed */
    struct members *members;
    struct peers *peers;
    struct placement *placement;
    struct exchange *exchange;
    struct replica *replica;
    struct birth *birth;
    struct coordinator *co;
    struct hints *hints;
    struct owners *owners;
    struct mirror mirror;
    struct estates estates;
    uint32_t ending[TRANSFER_BATCH]; /* places of estates that end as soon as that is on disk, */
    size_t ending_count;
    uint64_t ending_row;     /* with this row of the birth */
    struct passing *passing; /* owned; NULL: nothing was ever on its way */
    uint64_t next_number;
    uint32_t width;       /* of the layout, by which the places here are numbered */
    uint64_t record_hash; /* of the replica record that transfer_resume has last seen */
    uint32_t assignment;  /* the node counts here how often it has computed the placement anew */
    uint64_t
        looked;  /* the version of the placement for which nothing more was wanted; 0: not known */
    bool leaves; /* this node was told to leave */
    uint64_t same
        [RING_MAX_MEMBERS]; /* by member: the layout that it knew when it was last heard to know the same as this node: its hash */
    uint64_t asked_us;      /* when the others were last asked whether they do */
    uint64_t
        closed_us; /* since when it has given away all, and takes no more requests; 0: it does */
    uint64_t closed_row; /* the row of the birth that was stored then */
    uint64_t said_us;    /* when it last told the others that it has left */
    bool resumed;        /* transfer_resume has seen the first placement */
};

/* Starts. Borrows `co`, `exchange` and `replace` for its life; the mirror in `copies` is its own. */
void transfer_init(struct transfer *transfer, const struct cluster *cluster,
                   const struct copies *copies, struct coordinator *co, struct exchange *exchange,
                   struct replace *replace);

/* Has the votes of `owners` (borrowed) go with places, and answers its struct vote_port. To be
 * called once, after transfer_init. */
void transfer_serve_votes(struct transfer *transfer, struct owners *owners);

/* Frees all. */
void transfer_free(struct transfer *transfer);

/* Goes on with what is under way, and begins what is wanted; to be called about each PEERS_TICK_US, while the cluster is born. */
void transfer_tick(struct transfer *transfer);

/* TRANSFER from `member`. Error: RD_EPROTO. */
enum rd_err transfer_message(struct transfer *transfer, uint16_t member,
                             const struct wire_msg *msg);

/* An answer to a frame with a name of QUESTION_MIRROR. */
void transfer_mirrored(struct transfer *transfer, uint64_t id, uint16_t member, enum rd_err err);

/* A member has lost a link: what is on its way from or to it is given up, or, if it has changed hands already, not acknowledged. */
void transfer_lost(struct transfer *transfer, uint16_t member);

/* True if this node has all that belongs to a place of the partition, of which it may not have heard yet that it is its own: whoever asks has. */
static inline bool transfer_is_ready(const struct transfer *transfer, uint16_t partition) {
    return transfer->mirror.taking > 0 && transfer->passing != NULL &&
           transfer->passing[partition].taking == TAKING_READY;
}

/* True if this node is being filled with the partition, and will sync before it says FILLED. What
 * the giver sends after that needs a sync of its own: the giver may say that it has synced it. */
static inline bool transfer_will_sync(const struct transfer *transfer, uint16_t partition) {
    if (transfer->passing == NULL)
        return false;
    const struct passing *passing = &transfer->passing[partition];
    return passing->taking == TAKING_ASKED ||
           (passing->taking == TAKING_OPEN && !passing->is_last_sync);
}

/* A mirrored write has found this node far behind on its key. True if it may be acknowledged all
 * the same, since the partition is still being filled: that is then done once more. */
bool transfer_fills_again(struct transfer *transfer, uint16_t partition);

/* How many places are still to come to this node or to leave it. */
uint32_t transfer_pending(const struct transfer *transfer);

/* A place that is to come to this node, or to leave it. */
struct transfer_state {
    bool comes;
    uint16_t member; /* who has the other part in it */
    enum transfer_phase phase;
    bool counted;  /* it is known how many keys there are: */
    uint64_t keys; /* by who gives it */
    struct progress_part moved;
};

/* What goes on in a partition: false if nothing is to come to this node or to leave it. */
bool transfer_look(const struct transfer *transfer, uint16_t partition, struct transfer_state *out);

/* Asserts the invariants: what is on its way is mirrored, and read-modify-writes wait just where a
 * place is about to change hands. O(partitions). */
void transfer_check(const struct transfer *transfer);

/* ---- transfer_votes.c ------------------------------------------------------------------------ */

/* The taker has all. True if the voters of the strict databases there let the place close; else
 * sees to that. */
bool transfer_may_give_votes(struct transfer *transfer, uint16_t partition);

/* A place is closing. True if its taker has this node's votes there; else sees to that. */
bool transfer_give_votes(struct transfer *transfer, uint16_t partition);

/* ---- transfer_status.c ----------------------------------------------------------------------- */

/* True of a member that has given away all, or has not got anything yet: nobody waits for it, and
 * no fresh node can be there to take its places. */
bool transfer_owns_nothing(const struct transfer *transfer, uint16_t member);

/* `member` knows the same of who holds which place as this node. */
void transfer_note_same(struct transfer *transfer, uint16_t member);

/* This node is to give away all it has, and be no member afterwards. May be called outside of
 * steps. Error: RD_EREFUSED: there is nobody else. */
enum rd_err transfer_leave(struct transfer *transfer);

/* True if all other members know the same of who holds what. Asks those that may not. */
bool transfer_all_know(struct transfer *transfer);

/* To be called when the placement has changed. A node that starts while it is leaving, and holds
 * no place, is closed at once: it may have said before that it has left. */
void transfer_resume(struct transfer *transfer);

/* The part of transfer_tick that changes the status of this node, and of those that vanished. */
void transfer_tick_status(struct transfer *transfer);

#endif
