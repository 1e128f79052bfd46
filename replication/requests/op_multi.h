/* A transaction: a read-modify-write (op_rmw.h) of several keys of one slot, at a home of theirs. All keys of a slot have the same homes.
 *
 *   op_multi_start --> TURNS --each key has its turn--> READING --> GATHERING --> [compute] --> WRITING --nothing uncovered--> reply
 *                                                         ^                         | |           | a replica kept something
 *                                                         |                         | +--> reply  | beside one of them
 *                                                         +-------------------------+-------------+ once; then it is only read
 *
 * Each key has a request of its own, a *leg*, which takes turns, reads and writes as a read-modify-write of one key does, and answers nobody. The
 * legs wait for each other at the end of each state. All line up for their turns in one step, so of two transactions one comes first
 * everywhere, and no two wait for each other.
 *
 * READING mostly only has the own copies confirmed (op_confirm.h). A command on one collection with
 * pages leaves even that out, and writes conditionally (op_conditional.h). One on several keys does
 * not: two homes that agree may both have half of a transaction whose rest only the third one has.
 *
 * Where the pages of a collection come out empty, SEARCHING asks for hints (hint_search.h) and
 * leads back to READING, once.
 *
 * All or nothing: the own copies are gathered, so that all objects are changed in one step and stored in one commit; what leaves for a node
 * goes as one frame, TOGETHER, and is merged there in the same way. Whoever misses that is repaired key by key: by hints, reads or
 * exchanges.
 *
 * What a replica has kept beside one leg's write is computed into all of them once more, as op_rmw.h says. If meanwhile somebody has replaced what
 * one leg wrote, having seen it, the transaction has taken effect; then nothing is computed again, and where another
 * leg's write still stands beside something, the outcome is unknown. */
#ifndef RD_REPLICATION_REQUESTS_OP_MULTI_H
#define RD_REPLICATION_REQUESTS_OP_MULTI_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "replication/core/client_op.h"

struct coordinator;
struct multi; /* a transaction; opaque */
struct replica_entry;
struct request;
struct scan_answer;

/* Starts it at this node, a home or one that stands in: `parent` is the request with all keys in its order. May end it at once. */
void op_multi_start(struct coordinator *co, struct request *parent);

/* Makes a transaction of a turn that has written nothing, since its key is a large collection
 * (op_large.h). `head` becomes the parent; a leg takes over its turn, and all who share that. */
void op_multi_take_over(struct coordinator *co, struct request *head);

/* A leg has come to the end of the state: it has its turn, has read its homes, or W have acknowledged its write. */
void op_multi_arrived(struct coordinator *co, struct request *leg);

/* A leg has ended, with `reply`: so does the transaction, in op_multi_settle. */
void op_multi_lost(struct coordinator *co, struct request *leg, const struct client_reply *reply);

/* A peer that stands before this node in the preference list wants the leg's key for a turn of its own. Returns whether it goes first: this node
 * has written nothing, and will ask it again. */
bool op_multi_gives_way(struct coordinator *co, struct request *leg);

/* All other homes have refused its conditional write, which has been withdrawn: they are read. */
void op_multi_refused(struct coordinator *co, struct multi *multi);

/* Events of SEARCHING: a member has answered; it is time to go on without those that have not. */
void op_multi_searched(struct coordinator *co, struct request *parent, struct scan_answer *answer);
void op_multi_review(struct coordinator *co, struct request *parent);

/* The own copies are at hand. */
void op_multi_gathered(struct coordinator *co, struct request *parent, enum rd_err err,
                       struct replica_entry **entries);

/* True if something of the leg's transaction has been written. */
bool op_multi_is_out(const struct multi *multi);

/* True if one of its legs has ended with an error. */
bool op_multi_has_failed(const struct multi *multi);

/* The request that has its order, and gets its reply. Borrowed. */
struct request *op_multi_parent(const struct multi *multi);

/* Its `*count` legs, borrowed; NULL: that one has ended. */
struct request *const *op_multi_legs(const struct multi *multi, size_t *count);

/* A stamp behind which all its writes come. */
uint64_t op_multi_stamp(const struct multi *multi);

/* The deadline has passed: ends the request. Its legs end by theirs, which is the same. */
void op_multi_expired(struct coordinator *co, struct request *parent);

/* Goes on with those whose legs have all arrived, and ends those that have lost one. Returns whether there was one. */
bool op_multi_settle(struct coordinator *co);

/* Frees the transaction of its parent. */
void op_multi_release(struct request *parent);

/* Asserts the invariants of the transaction of `parent`. */
void op_multi_check(const struct request *parent);

#endif
