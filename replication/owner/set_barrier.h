/* Keeps a plain SET from bringing back a value that a command has taken.
 *
 * A SET that meets a newer value writes its value again, under a new dot (second_round.h). For
 * example, SET a and SET b overlap. The owner has only a, which a GETDEL returns and removes. If
 * SET a then meets b and writes again, a second GETDEL returns a too. So before that second round:
 *
 * 1. The coordinator sends all siblings to the home replicas. From then on the newer one hides the
 *    value from commands.
 * 2. It then sends the owner a no-op command. When that is answered, a majority has stored what
 *    earlier commands have done.
 * 3. It reads a majority. If the value is still there, it is written again.
 * 4. If the value is gone, it is written again unless a command has seen it. The answer of step 2
 *    says that (seen_values.h). For example, SET b was acknowledged before SET a began, by a node
 *    whose clock is ahead. An APPEND that meets both goes on from b, and a would be lost.
 *
 * A newer EXPIRE hides no value, nor an increment a number. There the value keeps its dot after
 * these steps, since all later commands have seen it.
 *
 * A SET must not depend on the owner. So if a step fails, or the owner is late or new, the value is
 * written again. It may then take effect twice, but it is never lost, whenever the timer fires.
 * tests/models/second_round.py checks the steps, and shows why simpler rules fail. */
#ifndef RD_REPLICATION_OWNER_SET_BARRIER_H
#define RD_REPLICATION_OWNER_SET_BARRIER_H

#include "replication/owner/common/state.h"

/* Begins these steps for a write that knows the siblings in `known`; both are borrowed.
 * op_write_end_barrier follows after this call. False if the write is to go on at once: siblings
 * are not kept, this node reaches no majority, or the barrier has been abandoned. */
bool set_barrier_begin(struct owners *owners, struct request *write, const struct object *known);

/* The write's timer has fired. Abandons the barrier if the owner is late. */
void set_barrier_review(struct owners *owners, struct request *write);

/* The subrequest of step 2 or 3 has ended. `reply` is NULL without memory. */
void set_barrier_on_part(struct owners *owners, const struct requester *from,
                         const struct client_reply *reply);

#endif
