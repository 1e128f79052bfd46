/* Reads that only ask whether another home has the same: most GETs with R=2.
 *
 * Where two homes are to be heard, this node is one of them and has the row in memory, all that is open is whether the other one knows more, and
 * nearly always it does not. Such a read is no request of the coordinator. Its row is copied, and all reads of one turn that go to the same
 * home leave as one COMPARE frame of keys and digests. Those for which the answer says "the same" are answered to their clients together.
 *
 *     op_compare_start --> OPEN --the turn ends, or it is full--> ASKED --"the same"--> replies
 *                                                                  \--it holds something else | no answer in time | its link broke--> op_read
 *
 * A collection or a counter is decoded instead of copied.
 *
 * So whatever is not plain is left to op_read, which begins from the start: merging, repairs, hedges, fallbacks, errors. Nothing is taken from the
 * copies but what a client is shown: they are never merged, sent or stored, so they cannot bring back what was deleted meanwhile.
 */
#ifndef RD_REPLICATION_REQUESTS_READ_OP_COMPARE_H
#define RD_REPLICATION_REQUESTS_READ_OP_COMPARE_H

#include "base/pool.h"
#include "replication/core/client_op.h"
#include "replication/core/store_port.h"
#include "replication/core/wire.h"

struct coordinator;

#define COMPARES_MAX 256 /* beyond that op_read does it all */
#define COMPARE_KEYS_BYTES 4096

/* The reads that one frame asks about. */
struct compare {
    uint64_t id;     /* its place in the table, and a number that is never used twice */
    uint16_t member; /* who is asked */
    bool asked;
    uint64_t asked_us, due_us; /* if it has been asked: when, and until when it may answer */
    uint64_t patience_us;
    struct client_glances *reads; /* owned */
    uint64_t decoded; /* a bit for each read that has an object in place of its glance */
    struct object objects[GLANCES_MAX]; /* owned, where that bit is set */
    size_t len;
    uint8_t keys[COMPARE_KEYS_BYTES]; /* packed as in the frame */
};

struct compares {
    struct coordinator *co;              /* borrowed */
    struct compare *items[COMPARES_MAX]; /* owned */
    uint16_t end;                        /* behind the last that is used */
    uint16_t open;                       /* so many have not been asked */
    uint16_t newest;                     /* the place that was taken last */
    uint32_t reads;                      /* in all of them */
    uint64_t number;                     /* of the last one */
    uint64_t due_us;                     /* none is due before */
    struct pool spare;
};

/* Borrows `co`, which has been initialised. */
void op_compare_init(struct compares *compares, struct coordinator *co);

/* Frees all without replies. */
void op_compare_free(struct compares *compares);

/* Takes a client's read if it is one for here. False: it is op_read's; *thorough is set then if all homes are to be compared, as it is for a small share
 * of reads. */
bool op_compare_start(struct compares *compares, const struct client_request *client,
                      bool *thorough);

/* Answers the client `tag` with `object` (taken over, zeroed), which is what `key` holds. */
void op_compare_show(struct coordinator *co, uint64_t tag, struct resp_slice key,
                     struct object *object);

/* The turn ends: asks. */
void op_compare_ask(struct compares *compares);

/* A peer's COMPARE. Error: RD_EPROTO. */
enum rd_err op_compare_asked(struct compares *compares, uint16_t member,
                             const struct wire_msg *msg);

/* The answer to one of this node's. Error: RD_EPROTO. */
enum rd_err op_compare_answer(struct compares *compares, uint16_t member,
                              const struct wire_msg *msg);

/* A member lost a link: what it was asked may stay unanswered. */
void op_compare_lost(struct compares *compares, uint16_t member);

/* Gives up those whose answer is late. To be called when compares.due_us has passed. */
void op_compare_tick(struct compares *compares);

/* Asserts the invariants. */
void op_compare_check(const struct compares *compares);

#endif
