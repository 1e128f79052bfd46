/* A turn (op_rmw.h) in one round trip: the key's first home replica computes from its own copy, and
 * sends the result as a conditional write. Another home replica takes that only if it holds the
 * same object that the result was computed from. Else it refuses, and stores nothing.
 *
 *   [compute] --> OUT --one home replica has stored it--> an ordinary write (op_write.h)
 *       |          |--all have refused: it is nowhere--> the turn reads them, and computes again
 *       |          |--none refuses, none answers, there is a fallback replica--> an ordinary write
 *       |          +--anything else--> -UNKNOWN
 *       +--nothing to write--> the other home replicas confirm the own copy (op_confirm.h)
 *
 * The replica that takes it and this node are a read quorum. So it needs R <= 2, and a W with which
 * every write is on one of any two home replicas.
 *
 * A write to a collection with pages (op_large.h) is one frame, TOGETHER, with a condition for
 * each object. Pages that it has only looked at are named too, with nothing to store. A replica
 * takes all of it, or refuses it with one answer. What one leg hears holds for all.
 *
 * While the write is out, the own copy is reserved (replica_reserve) and the write is in no hint: a
 * refused one must not spread. Its dot is used again if all have refused. If one may have taken it
 * unheard, this node takes a new incarnation. A replica ignores a second copy of the frame, which
 * it might answer differently.
 *
 * A turn that another node takes for the key reads the home replicas, and then writes without a
 * condition. So a node that was read for such a turn, or has one itself, neither sends nor takes
 * conditional writes for one request-timeout, and what its own cargo adds to that (cargo.h). Nor
 * does one that has just restarted, and may have forgotten.
 *
 * What one home replica has acknowledged together with a fallback replica, the other two lack until
 * its hint arrives. A turn that reads all homes finds it. So there are no conditional writes for
 * some seconds after a home replica is back, nor while hints arrive.
 */
#ifndef RD_REPLICATION_REQUESTS_OP_CONDITIONAL_H
#define RD_REPLICATION_REQUESTS_OP_CONDITIONAL_H

#include "replication/replica/replica.h"

struct coordinator;
struct request;
struct write_answer;

/* Nodes of an older protocol would pass over the condition. */
#define CONDITIONS_SINCE 14

/* Part of a turn, or of a proposal (op_propose.h). Zeroed: no conditional write is out. */
struct conditional {
    struct replica_entry *entry;  /* the own copy, reserved; NULL: it has been withdrawn */
    struct request *next_leg;     /* a ring of all that are written by one frame */
    struct object next;           /* owned: what it is to become, */
    struct replica_packed packed; /* unless this has a row */
    uint64_t incarnation;         /* of the dots in that */
    uint8_t refused, failed;      /* so many homes have said no, or will not say anything */
    uint64_t link, turn; /* of a proposal, which has only these and the object: as in op_forward */
};

/* ---- the first home replica ------------------------------------------------------------------ */

/* True if the turn of `head` may compute from the own copy without asking anybody. */
bool op_conditional_may_try(const struct coordinator *co, const struct request *head);

/* Sends the rounds that were planned for `count` requests: one turn, or the legs of a transaction.
 * `entries` are their own copies, and `next` their new objects, which are taken over and zeroed. A
 * leg without a round only adds its condition. False: it cannot be; nothing has left this node, and
 * nothing was taken over. */
bool op_conditional_send(struct coordinator *co, struct request *const *legs,
                         struct replica_entry *const *entries, struct object *next, size_t count);

/* A REQUEST_CONDITIONAL is being answered with an error: what is out is given up. */
void op_conditional_ended(struct coordinator *co, struct request *head);

/* The events of a REQUEST_CONDITIONAL, as in struct request_row. Each may end the request. */
void op_conditional_answer(struct coordinator *co, struct request *head,
                           const struct write_answer *answer);
void op_conditional_lost(struct coordinator *co, struct request *head, uint16_t member);
void op_conditional_review(struct coordinator *co, struct request *head);
void op_conditional_expired(struct coordinator *co, struct request *head);
void op_conditional_check(const struct request *head);

/* ---- any home replica ------------------------------------------------------------------------ */

/* `member`, which may be this node, reads a key of `partition` for a turn. */
void op_conditional_note_turn(struct coordinator *co, uint16_t member, uint16_t partition);

/* `member` delivers a hint to this node. */
void op_conditional_note_hint(struct coordinator *co, uint16_t member);

/* True if another home replica of the key can be asked, and may have writes that this node has
 * missed, or a turn of its own. */
bool op_conditional_doubts_own_copy(const struct coordinator *co, const struct request *head);

/* The first home replica of the request's key, if this node is a home replica and may send a
 * conditional write for the request. Else MEMBER_NONE. */
uint16_t op_conditional_first_home(const struct coordinator *co, const struct request *request);

/* True if this node is the first home replica of the partition. */
bool op_conditional_is_first(const struct coordinator *co, uint16_t partition);

/* True if another node is the first home replica, and online. It holds back its conditional writes
 * for a turn of this node, but does not know if that turn is given more time. */
bool op_conditional_may_overtake(const struct coordinator *co, uint16_t partition);

/* True if a conditional write of that row can only be a proposal: this is the first home. */
bool op_conditional_is_proposal(const struct coordinator *co, const struct row_name *name);

/* True if this node, whose copy has `digest` (0: it has none), takes the write of `asker`. Its
 * condition is that digest; of a proposal, the digest XOR this node's incarnation. */
bool op_conditional_holds(struct coordinator *co, const struct asker *asker,
                          const struct row_name *name, uint64_t digest);

#endif
