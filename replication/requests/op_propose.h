/* A read-modify-write without the hop to the first home replica. The later home replica that the
 * client has asked computes from its own copy what the first one would write, under the first one's
 * next dots, and proposes that to it as a conditional write (op_conditional.h).
 *
 *   [compute] --> PROPOSED --the first home replica has stored it--> an ordinary write (op_write.h)
 *       |            |--it has refused: the write is nowhere--> forwarded (op_forward.h)
 *       |            +--no answer--> -UNKNOWN, as of a forwarded one
 *       +--nothing to write, or anything unusual--> forwarded
 *
 * The first home replica takes it only if it could have made that very write: it has the same copy
 * and the same incarnation, no turn for the key, and no client waits for the key. So the dots are
 * given out when it takes them, and a key keeps one actor and a counter one part, whoever is asked.
 * This node takes no turn and reserves nothing: of two proposals from one copy the second is
 * refused. A key that was refused is forwarded for a while, since its writes then share turns.
 *
 * The two nodes store one after the other. That costs more than the hop where each commit waits
 * for the disk, so with `appendfsync always` nothing is proposed.
 */
#ifndef RD_REPLICATION_REQUESTS_OP_PROPOSE_H
#define RD_REPLICATION_REQUESTS_OP_PROPOSE_H

#include <stdbool.h>
#include <stdint.h>

struct coordinator;
struct request;
struct write_answer;

#define REFUSALS_KEPT 1024 /* a power of two */

/* Until when keys are forwarded, by their slot. Zeroed: none is. */
struct refusals {
    uint64_t until_us[REFUSALS_KEPT];
};

/* That is about to be tried for a key of `slot`: has memory bring what it looks at. */
void op_propose_expect(const struct coordinator *co, uint16_t slot);

/* Proposes a client's read-modify-write that has just been opened. False: it is to be forwarded,
 * and is as it was. */
bool op_propose_start(struct coordinator *co, struct request *request);

/* The events of a REQUEST_PROPOSAL, as in struct request_row. Each may end the request. */
void op_propose_answer(struct coordinator *co, struct request *request,
                       const struct write_answer *answer);
void op_propose_lost(struct coordinator *co, struct request *request, uint16_t member);
void op_propose_review(struct coordinator *co, struct request *request);
void op_propose_expired(struct coordinator *co, struct request *request);
void op_propose_check(const struct request *request);

#endif
