/* A write whose key has no home here, or one whose disk takes no writes, goes to a home that coordinates it: the first of the
 * healthy ones that answer fastest. If there is none the node coordinates it itself, as a fallback (Dynamo 4.6), or, if its own disk
 * takes no writes, another fallback does; where that is switched off, the first home in reach does.
 *
 * It is forwarded again only if it was provably not handled: turned away, or its link broke before the frame left this node. Once it
 * may have been, the client is told that the
 * outcome is unknown (scenario double_coordination). So, other than a read, it cannot be hedged: a second coordinator would issue a
 * second dot, and the first one's write, late, would come beside or after whatever has replaced the second's (doc/concepts/faults.md).
 *
 * Therefore it is only sent to a home that has just answered something (peers_answers). Where none has, they are asked for a sign of life
 * first, and nothing is lost if none comes:
 *
 *     op_forward_start --a home has just answered--> SENT --> its answer, or -UNKNOWN: link lost, silent and suspect, deadline
 *             |                                       ^
 *             +--none has--> CHECKING --one answers---+
 *                                |
 *                                +--half the time is over: a fallback, as if they were suspect
 *
 * A home that finds that the write takes long says so with a DELAY, which moves the deadline.
 */
#ifndef RD_REPLICATION_REQUESTS_WRITE_OP_FORWARD_H
#define RD_REPLICATION_REQUESTS_WRITE_OP_FORWARD_H

#include "replication/requests/common/coordinator.h"

/* Starts, with request->args filled. May end the request at once. */
void op_forward_start(struct coordinator *co, struct request *request);

/* The same for a command without an owner (owner/route.h), which began at `started_us`. It goes to
 * the first healthy home, so that all of a key run at one node. If this node is to compute it, the
 * request ends with RD_EAGAIN, and `number` has a bit for each place that has been passed over. */
void op_forward_command(struct coordinator *co, struct request *request, uint64_t started_us);

/* The home has answered. */
void op_forward_answer(struct coordinator *co, struct request *request, uint16_t member,
                       const struct wire_msg *msg);

/* `member` says that it needs `more_ms` beyond request-timeout. */
void op_forward_delay(struct request *request, uint16_t member, uint64_t more_ms);

/* A home that had not answered for a while has, or time has passed: looks again. To be called of those that wait for that, and of all when
 * a member has become suspect. */
void op_forward_review(struct coordinator *co, struct request *request);

/* A member lost a link. */
void op_forward_lost(struct coordinator *co, struct request *request, uint16_t member);

/* The deadline has passed: ends the request. */
void op_forward_expired(struct coordinator *co, struct request *request);

/* Asserts the invariants of one that has been started: one node has it, or none. */
void op_forward_check(const struct request *request);

#endif
