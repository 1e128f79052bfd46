/* A write (Dynamo 4.5), coordinated by a home of the key, or, if no home is healthy, by a fallback.
 *
 *   op_write_start --> LOADING --(lone dot unknown here)--> CATCHING_UP
 *                         |                                     |
 *                         +--> WRITING round 1 <----------------+
 *                                  | W acknowledged: nothing uncovered, or the write had a context --> reply
 *                                  | a plain SET, and a replica kept siblings it did not cover
 *                                  v
 *                              RELOADING --> WRITING round 2 --> reply --> LINGERING --> hints, done
 *
 * LOADING is left out where memory has all that the new object goes on from: a plain SET needs no more
 * of the old one than its vector.
 *
 * The coordinator's copy is changed first in memory (keys in flight) and goes to its own disk and
 * to all other homes at the same time; the reply waits for its own disk and W distinct nodes in
 * all. A plain SET takes the local copy for its context; what replicas hold beyond it is
 * covered by the second round (second_round.h), so it replaces everything acknowledged before it.
 *
 * For a home that is not healthy a fallback stands in, keeps the object as a hint for it, and
 * counts only where fewer than W homes are healthy (op_write_targets.h). A fallback that
 * coordinates has its own hint for its copy. After the reply the request lingers until all who
 * were asked have answered; for homes that have not when its time is up the coordinator keeps the
 * hint itself.
 */
#ifndef RD_REPLICATION_REQUESTS_WRITE_OP_WRITE_H
#define RD_REPLICATION_REQUESTS_WRITE_OP_WRITE_H

#include "replication/requests/common/coordinator.h"

/* Starts the write for a request just opened, with request->args filled. May end it at once. */
void op_write_start(struct coordinator *co, struct request *request);

/* Its barrier has PASSED or is ABANDONED, and the next round follows. Another request may call this:
 * it does not end the write. Without memory the barrier stays AWAITED. */
void op_write_end_barrier(struct coordinator *co, struct request *request, enum write_barrier end);

/* ---- objects that commands have made (owner/execution/fan_out.h) ---------------------------------------- */

/* Such a write has one round. All pointers are borrowed. */
struct made_write {
    struct blob *key;
    struct blob *row;   /* the encoded object */
    struct blob *delta; /* as in struct op_write */
    struct dot dot;     /* the last one that it has taken; zeroed: none */
    uint32_t w;
    uint32_t silent;   /* as in struct request */
    uint64_t together; /* names those that are to leave as one frame (together.h); 0: it is alone */
};

/* Opens its request, and chooses the fallback replicas. It is to be sent or finished in the same
 * step. Errors: RD_EOVERLOADED, RD_ENOMEM. */
enum rd_err op_write_open_made(struct coordinator *co, const struct requester *from,
                               const struct made_write *write, struct request **out);

/* Makes `next` (taken over, zeroed, also on error) the node's own copy: that of a home, or a hint. Errors, nothing changed: RD_ENOMEM, RD_EOVERLOADED,
 * RD_ETOOBIG. */
enum rd_err op_write_store(struct coordinator *co, struct request *request,
                           struct replica_entry *entry, struct object *next);

/* Sends it. `stored`: a bit for each rank whose home has it on disk already. Unless this node is
 * among them, op_write_store must have been called. May end the request. */
void op_write_send_made(struct coordinator *co, struct request *request, uint32_t stored);

/* ---- what happens to it ---------------------------------------------------------------------------- */

/* The local copy is at hand (states LOADING, RELOADING). */
void op_write_loaded(struct coordinator *co, struct request *request, enum rd_err err,
                     struct replica_entry *entry);

/* A replica answered the read of CATCHING_UP; `good`: with what it holds, `object` or nothing. */
void op_write_caught_up(struct coordinator *co, struct request *request, uint16_t member, bool good,
                        const struct object *object);

/* A replica has acknowledged or refused; the node itself too. */
void op_write_answer(struct coordinator *co, struct request *request,
                     const struct write_answer *answer);

/* A member lost a link: what it was asked may stay unanswered. */
void op_write_lost(struct coordinator *co, struct request *request, uint16_t member);

/* Time has passed, or a member has become suspect: looks for others in place of those that hold the write up. To be called before it is
 * answered. */
void op_write_review(struct coordinator *co, struct request *request);

/* A member is gone with its disk: what it acknowledged does not count any more. */
void op_write_gone(struct coordinator *co, struct request *request, uint16_t member);

/* Ends a write that lingers before its time. */
void op_write_make_way(struct coordinator *co, struct request *request);

/* The deadline has passed: ends the request. */
void op_write_expired(struct coordinator *co, struct request *request);

/* Frees what a write owns; what was freed before is nothing. */
void op_write_release(struct request *request);

/* Asserts the invariants of a write that has been started. */
void op_write_check(const struct request *request);

#endif
