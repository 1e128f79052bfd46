/* A sweep: a transaction (op_large.h) of a key's first home, which removes the dead elements of
 * some pages, and corrects their summaries.
 *
 * An element is dead if no anchor holds it. When its writer has lost the head, that anchor may be
 * in nothing but a hint (scenario anchor_only_in_a_hint). So all members that are no homes are
 * asked first. If none has a hint of the key, the homes have all anchors when they are read.
 * Otherwise, or if one cannot say, only summaries are corrected, and the key is swept again
 * later. */
#ifndef RD_REPLICATION_REQUESTS_OP_SWEEP_H
#define RD_REPLICATION_REQUESTS_OP_SWEEP_H

#include "replication/requests/op_read.h"
#include "replication/values/ring.h"

/* Of a REQUEST_SWEEP, which waits for those members. */
struct op_sweep {
    uint64_t awaited[RING_MAX_MEMBERS / 64]; /* a bit for each */
    uint32_t awaited_count;
};

/* Begins to sweep the next key that wants it (sweeps.h), unless one is under way. To be called
 * about each PEERS_TICK_US. */
void op_sweep_tick(struct coordinator *co);

/* The events of a REQUEST_SWEEP, as in struct request_row. Each may end the request. */
void op_sweep_answer(struct coordinator *co, struct request *request,
                     const struct read_answer *answer);
void op_sweep_review(struct coordinator *co, struct request *request);
void op_sweep_expired(struct coordinator *co, struct request *request);

#endif
