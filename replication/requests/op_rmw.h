/* A read-modify-write (APPEND, INCR, SETNX...), at a home of the key.
 *
 *   op_rmw_start --> WAITING (the key has a turn) --> READING --> [compute] --> WRITING --nothing uncovered--> reply
 *                                                      ^ | nothing to change        | a replica kept something beside it
 *                                                      | +--> reply                 |
 *                                                      +----------------------------+ once; then it is only read, else -UNKNOWN
 *
 * READING is an op_read of all homes in reach, WRITING an op_write whose context is what was read. One turn at a time per key: requests that come
 * meanwhile wait, and the next turn takes all of them, reads once, computes one after the other, writes once. Such a batch shares its fate.
 * Only where one of them may be to blame for a failure are they computed again in smaller turns.
 *
 * READING is mostly left out: the write is a conditional one (op_conditional.h), or the other homes
 * only confirm the own copy (op_confirm.h).
 *
 * A write that finds nothing to change may be the repetition of one that reached too few replicas.
 * So what it has read is *written back* unless W replicas have it, or all that have answered.
 * Any order that changes nothing does so if the own copy has twice become newer than what was read:
 * its reply must rest on what is stored, and beside many SETs no reading would ever catch up.
 *
 * A DEL takes a turn too, though it is a plain write with nothing to compute: beside an EXPIRE that has read the value and writes it anew it would be
 * acknowledged, and the key be there again. Those that wait together share a turn of their own.
 * It reads the homes only if the own copy may be outdated, or another home may have a turn.
 *
 * Two homes can both take themselves for the one that runs the key's requests, for a moment after one of them has come back. So the read of
 * a turn says that it is one. A home that has a turn of its own lets such a read wait until its turn has ended, or, while it has only read itself
 * and the asker stands before it in the preference list, answers, and then waits for what that asker writes. No lock is kept
 * anywhere: where homes cannot reach each other both go on, and what they write are siblings.
 *
 * A node that stands in for the homes of a key has turns too, of which they do not know. So it looks, before it writes anything, whether a home is back:
 * then all that waits here goes there. What it has written by then is a hint, and stands beside what that home makes of its own copy.
 *
 * What is written first is out, when a replica says that it kept something beside it: a value that the computation has not seen. Then the homes are
 * read again, and the result computed again from what there would have been without the first write (`basis`), and written over all of it.
 * Nothing is covered that was not an input of the computation. Where there is nothing to do after all (SETNX, and a value has come to light),
 * only the first write is taken back: a value written anew under a new name would come back to life where it is being deleted. If what was written has been replaced in the meantime by a writer who had seen it,
 * it has taken effect, and that is the end.
 *
 * Increments of counters (counter.h) are written once, and stay beside whatever there is.
 * Nor is anything computed again because of them: they are added to what was written.
 *
 * With last-write-wins one does not see whether it has been replaced or beaten: then it is computed again only from what had been there before it,
 * else the outcome is unknown.
 *
 * It is computed again once. A sibling that stands beside the first dot knows nothing of it, or it would have replaced it; one that stands beside the
 * second may well come from a writer who had seen the first, and going on from that would do the thing twice. So if the second round
 * meets something too, the homes are only read a few times more, to see whether it is replaced (a plain SET does that in its own second round);
 * else the outcome is unknown. A deletion is done after its second round.
 */
#ifndef RD_REPLICATION_REQUESTS_OP_RMW_H
#define RD_REPLICATION_REQUESTS_OP_RMW_H

#include "replication/core/client_op.h"
#include "replication/replica/replica.h"
#include "replication/requests/op_conditional.h"
#include "replication/requests/op_large.h"
#include "replication/requests/rmw_table.h"
#include "replication/values/collection.h"
#include "replication/values/object.h"
#include "replication/values/preflist.h"

struct coordinator;
struct multi;
struct request;
struct rmw_place;
struct write_order;

#define RMW_ROUNDS 2  /* a turn writes so often at most */
#define RMW_LOOKS 4   /* and then looks so often whether that has been replaced */
#define RMW_BATCH 256 /* requests in one turn */

/* One request of this kind. Owned by it. All from `stand_ins` on is the head's.
 *
 * Hundreds wait for answers at a time, and leave the processor's cache meanwhile. So what an answer
 * needs stands first, up to RMW_ANSWERED_BYTES. */
struct rmw {
    struct rmw_key *key; /* borrowed; NULL: not at its home yet */
    struct request *next;
    struct multi *multi; /* of a leg and its parent (op_multi.h); NULL: none, or it has ended */
    uint64_t together;   /* of a leg: names the transaction, also when that has ended */
    uint64_t issuer;     /* of a proposal: the incarnation whose dots it has; else 0 */
    struct buf reply;    /* of the computation, */
    enum rd_err err;     /* like this */
    uint32_t stand_ins;  /* fallbacks that counted in one of its readings or rounds, at most */
    uint32_t rounds;     /* writes so far */
    uint8_t sweeps;      /* of a parent: it sweeps the pages of this kind (op_sweep.h); or 0 */
    bool renews;         /* it has no order, and only writes the expiry again (op_renew.h) */
    bool too_much;       /* `err` is the computation's own RD_ETOOLARGE */
    bool well;           /* the turn went well, whatever its own computation says */
    bool adopts;         /* this round merges `adopted` */
    bool writes_back;    /* it changes nothing, and sends all that is known of the key */
    bool collects;       /* it writes elements, or `adopts`: that stays beside whatever there is */
    bool undoes;         /* it only takes back what the first round wrote */
    bool wakes;          /* see op_rmw_sent: `elements` were what some clients wait for */
    bool spent;          /* see op_rmw_sent: nothing behind RMW_ANSWERED_BYTES owns memory */
    bool counter;        /* `basis` has the parts or floors of a string (counter.h) */
    bool unasked;        /* nobody has been asked: what is written is conditional */
    bool here;           /* of a leg: it has come to the end of the transaction's state */
    bool writes;         /* of a leg: it is written in this round */
    uint64_t round;      /* the number of the last, on the wire */
    struct dot own[RMW_ROUNDS]; /* dots written in this turn; zeroed: it was a deletion */
    struct conditional conditional;
    struct large_turn large;

    struct object read; /* what was read */
    struct object basis;
    uint64_t basis_digest;    /* its object_digest, where there is only one round; 0: not known */
    struct elements elements; /* of `basis`, and what the computation has changed in them */
    struct collection_change change; /* the same as it is written, */
    struct object adopted;           /* or what an old disk has of the key */
    struct blob *shown;   /* a reference: the string that was read, then its new sum; or NULL */
    bool heard_all;       /* every home has answered the last reading, */
    bool agreed;          /* and with the same */
    bool is_scarce;       /* too few of them have all that was read */
    bool was_outrun;      /* it has had to read again, since the own copy was newer by then */
    bool confirmed;       /* they were not read: all have confirmed the own copy, */
    uint64_t digest;      /* which had this digest */
    uint32_t unconfirmed; /* so many have yet to */
    bool tried;           /* a conditional write has come to nothing, */
    bool answered;        /* but for the replies, which hold if `digest` is confirmed */
    bool unannounced;     /* no other home has heard of the turn: its next reading tells them */
    bool follows;         /* a turn has written the key just before */
    bool alone;           /* it shares no turn: see op_rmw_separate */
    bool rereads;         /* of a leg: the other homes have let it go first, so it waits for none */
    uint8_t hints;        /* of a parent: enum hints_found */
    uint16_t leg;         /* of a leg: its index in the transaction */
    struct version met;   /* what stood beside a round's write */
    uint32_t looks;
    uint32_t passed;  /* homes (by place) that did not take it before this node stood in for them */
    uint32_t missing; /* a bit for each home that has not answered the last reading */
    uint64_t started_wall_us; /* request->started_us by the node's time, which a suspended machine
                               * catches up on */
    uint64_t writer;          /* new_object_writer, once the own copy is at hand */
};

#define RMW_ANSWERED_BYTES offsetof(struct rmw, read)

/* True if there is something for op_rmw_settle to do. */
static inline bool op_rmw_is_over(const struct rmw_table *table) {
    return table->over != NULL || table->multis != NULL;
}

/* True of a read-modify-write, and of a DEL. */
bool op_rmw_takes_turns(const struct write_order *order);

/* Makes `request`, whose order takes turns, one of this kind. Error: RD_ENOMEM. */
enum rd_err op_rmw_make(struct coordinator *co, struct request *request);

/* How old the reading that `head` computes from may be, if this node has stood still or waited
 * for a slow disk since the request began; else 0. Others may have written the key in that time. */
uint64_t op_rmw_age_us(const struct coordinator *co, const struct request *head);

/* Starts it at this node, a home: in a turn of its own, or waiting for one. May end it at once. */
void op_rmw_start(struct coordinator *co, struct request *request);

/* As coordinator_announce_delay, of all who share the key's turn or wait for one. */
void op_rmw_announce_delay(struct coordinator *co, const struct rmw_key *key);

/* Begins the turn that `head` has got. `fresh`: no turn of the key has just ended. */
void op_rmw_begin(struct coordinator *co, struct request *head, bool fresh);

/* Ends a turn in which nothing has been written: whose it was, and who shared it, are the first of
 * those that wait. */
void op_rmw_give_up_turn(struct coordinator *co, struct request *head);

/* Ends a request whose turn went well. */
void op_rmw_finish(struct coordinator *co, struct request *request);

/* Begins a turn's first reading. At the first home, which gives way to nobody, a key with pages is
 * read together with them. May end the request. */
void op_rmw_read_first(struct coordinator *co, struct request *head);

/* The homes have been read. */
void op_rmw_read(struct coordinator *co, struct request *head, struct object *merged);

/* All other homes have confirmed the own copy. */
void op_rmw_confirmed(struct coordinator *co, struct request *head);

/* True if that copy, which is at hand now, has not changed since, and is on disk. */
bool op_rmw_is_still_confirmed(const struct request *head, const struct replica_entry *entry);

/* Computes from the own copy, for a conditional write. May end the request. */
void op_rmw_try_unasked(struct coordinator *co, struct request *head);

/* No conditional write comes of that: the other homes are asked. May end the request. */
void op_rmw_ask_after_all(struct coordinator *co, struct request *head);

/* The own copy is at hand: computes, and fills the order. Returns whether it is to be written; else the request has ended or reads again. */
bool op_rmw_prepare(struct coordinator *co, struct request *head,
                    const struct replica_entry *entry);

/* The round that was planned is too large. If others share the turn, `head` is computed again
 * without them, which may end it. False: it is alone, and is to be refused. */
bool op_rmw_try_alone(struct coordinator *co, struct request *head);

/* A round has been acknowledged. Returns whether the request is to be answered now; else it reads again, or waits for other legs. */
bool op_rmw_written(struct coordinator *co, struct request *head);

/* The answer to a request whose turn went well; NULL: no memory for one. */
struct client_reply *op_rmw_reply(struct coordinator *co, struct request *request);

/* True if something of the turn has been written, so that its outcome may be unknown. */
bool op_rmw_is_out(const struct request *request);

/* The deadline of one that waits or shares a turn has passed: ends it. */
void op_rmw_expired(struct coordinator *co, struct request *request);

/* For the coordinator: the request is being answered. */
void op_rmw_ended(struct coordinator *co, struct request *request,
                  const struct client_reply *reply);

/* For the coordinator: frees request->rmw. */
void op_rmw_release(struct coordinator *co, struct request *request);

/* A peer reads `key` for a turn of its own. Returns true if the answer has to wait; then it comes by the replica when this node's turn has
 * ended. */
bool op_rmw_defers(struct coordinator *co, struct resp_slice key, const struct asker *asker);

/* True if `key` has a turn here. */
bool op_rmw_has_turn(struct coordinator *co, struct resp_slice key);

/* True if a key of the partition has a turn here, or somebody waits for one. */
bool op_rmw_is_busy(const struct coordinator *co, uint16_t partition);

/* Clears up after turns that have ended: answers who shared them, lets peers read, starts the next; and goes on with transactions. Returns whether
 * there was anything to do. */
bool op_rmw_settle(struct coordinator *co);

/* This node stands in for the homes of the request's key. True if one of them can take it now. */
bool op_rmw_home_is_back(const struct coordinator *co, const struct request *request);

/* Makes a request that has no turn, and has written nothing, one that is forwarded when this step's events have been dealt with. */
void op_rmw_hand_over(struct coordinator *co, struct request *request);

/* ---- for op_multi.c: what a leg does on its own ---------------------------------------------------- */

/* Reads the homes of a request that has its turn. May end it. */
void op_rmw_read_homes(struct coordinator *co, struct request *head);

/* Makes a request that has read its homes a write that has not loaded anything. May end it. */
void op_rmw_open_write(struct coordinator *co, struct request *head);

/* Runs the order of `first` on a place, then those that share the turn of `key` (may be NULL).
 * False: one has failed halfway, and its changes cannot be told from those of the others. Fewer
 * share the turn now, and are to be computed again on a fresh place. */
bool op_rmw_compute_all(struct coordinator *co, struct request *first, struct rmw_key *key,
                        struct rmw_place *place);

/* Those who share the turn of `key` wait for one of their own. Returns whether there were any. */
bool op_rmw_unshare(struct rmw_key *key);

/* The same for half of them. The next turns of the key are as small, and grow slowly. */
bool op_rmw_share_less(struct rmw_key *key);

/* As op_rmw_unshare, and each of them gets a turn to itself, so that only the one at fault is
 * refused. */
bool op_rmw_separate(struct rmw_key *key);

/* True if all orders of the turn are of blocking commands on one key. These only take elements, or
 * put back what they have just taken, so they need no disk space. `request` may be a leg. */
bool op_rmw_only_restores(const struct request *request);

/* True if a key that the computation leaves unchanged is to be written back. `view`: all that is
 * known of it. `means_to_write`: as of an rmw_place. */
bool op_rmw_needs_write_back(const struct request *head, const struct object *view,
                             bool means_to_write);

/* True if the round takes no dot: it only passes on what others have written. */
static inline bool op_rmw_passes_on(const struct rmw *rmw) {
    return rmw->adopts || rmw->writes_back;
}

/* Ends the write, and keeps what it has met for the next reading. */
void op_rmw_keep_seen(struct request *head);

/* The last round has been acknowledged: notes it, and says whether nothing stands beside it. Where something does: notes what, for the next one. Error:
 * RD_ENOMEM. */
bool op_rmw_note_round(struct request *head);
enum rd_err op_rmw_note_met(struct request *head);

/* ---- for op_alone.c: a computation without a turn -------------------------------------------- */

/* Computes `head`, and those that share its turn, from rmw->basis into the head's order. `view`:
 * all that is known of the key. `*writes`: whether anything is to change. Errors: RD_ENOMEM;
 * RD_EAGAIN: the key is a large collection, or becomes one, and that takes a transaction. */
enum rd_err op_rmw_compute(struct coordinator *co, struct request *head, const struct object *view,
                           bool *writes);

/* Tells who waits for the key of elements that the computation has left there. */
void op_rmw_wake(struct coordinator *co, const struct request *head);

/* If the request's client waits for elements of `key`, and has got none, notes that (awaited.h); if
 * it has `got` some, who waits behind it. */
void op_rmw_note_waiter(struct coordinator *co, const struct request *request,
                        const struct blob *key, bool got);

/* Frees what `rmw` owns. */
void op_rmw_clear(struct rmw *rmw);

/* ---- op_rmw_rounds.c: what has become of earlier rounds -------------------------------------- */

/* `view`: all that is known of the key. Has what the last round wrote been replaced by a writer who saw it? Can one not tell? Is
 * nothing beside it? */
bool op_rmw_has_taken_effect(const struct coordinator *co, const struct rmw *rmw,
                             const struct object *view);
bool op_rmw_may_have_taken_effect(const struct coordinator *co, const struct rmw *rmw,
                                  const struct object *view);
bool op_rmw_stands_alone(const struct rmw *rmw, const struct object *view);

/* Takes what has come to light in `view` into what there is to compute from. Error: RD_ENOMEM. */
enum rd_err op_rmw_widen_basis(struct rmw *rmw, const struct object *view);

/* ---- op_rmw_place.c: what is computed with ---------------------------------------------------- */

/* Makes `*out` (overwritten) what there is to compute from, as a reader would see it: `out->value` is a reference of its own, `out->elements` belongs to `head`.
 * Error: RD_ENOMEM. */
enum rd_err op_rmw_fill_place(struct coordinator *co, struct request *head, struct rmw_place *out);

/* All has been computed: what the place holds becomes the order of `head`. Takes over `place->value`. Error: of the elements, which are not to be used then. */
enum rd_err op_rmw_take_place(const struct coordinator *co, struct request *head,
                              struct rmw_place *place);

/* The round of a turn that is no leg has been sent. Elements, increments and proposals are written
 * once, so what they were computed from is freed now, while the processor's cache has it. */
void op_rmw_sent(struct rmw *rmw);

/* True if what is written changes or replaces a string that is a counter. */
static inline bool op_rmw_counts(const struct rmw *rmw) {
    return rmw->counter || (rmw->collects && !rmw->adopts && rmw->elements.kind == KIND_STRING);
}

/* The order has been computed, and `changed` the value in it or not. Makes of it what is to be written, and returns whether anything is. */
bool op_rmw_decide(const struct coordinator *co, struct request *head, const struct object *view,
                   bool changed);

/* The level that the cluster needs for what `request` writes. */
enum level op_rmw_level(const struct request *request);

/* Asserts the invariants: each key in the table has one turn, and who waits for it is in line. */
void op_rmw_check(const struct coordinator *co);

#endif
