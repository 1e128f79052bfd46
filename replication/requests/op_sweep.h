/* A sweep: a transaction (op_large.h) of a key's first home, which removes the dead elements of
 * some pages, and corrects their summaries.
 *
 * It first waits for a search for hints (hint_search.h), as a REQUEST_SWEEP. If there may be one,
 * only summaries are corrected, and the key is swept again later. */
#ifndef RD_REPLICATION_REQUESTS_OP_SWEEP_H
#define RD_REPLICATION_REQUESTS_OP_SWEEP_H

#include "replication/requests/hint_search.h"

enum duty { DUTY_NONE, DUTY_LATER, DUTY_NOW };

/* Whether this node is to tidy a key: its first home does that, when all homes can be asked. */
enum duty op_sweep_duty(const struct coordinator *co, struct resp_slice key);

/* Begins to sweep the next key that wants it (sweeps.h), unless one is under way. To be called
 * about each PEERS_TICK_US. */
void op_sweep_tick(struct coordinator *co);

/* The events of a REQUEST_SWEEP, as in struct request_row. Each may end the request. */
void op_sweep_answer(struct coordinator *co, struct request *request, struct scan_answer *answer);
void op_sweep_review(struct coordinator *co, struct request *request);
void op_sweep_expired(struct coordinator *co, struct request *request);

#endif
