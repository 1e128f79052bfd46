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
 * 4. If the value is gone, then or before step 1, it asks the owner whether a command has removed
 *    it while it was hidden (hidden_values.h). Only then is it written again. For example, SET b
 *    was acknowledged before SET a began, by a node whose clock is ahead. An APPEND that meets both
 *    goes on from b, and a would be lost.
 *
 * A newer EXPIRE hides no value, nor an increment a number. There the value keeps its dot after
 * these steps, since all later commands have seen it.
 *
 * If a step fails, or a new owner cannot answer step 4, the SET gets -UNKNOWN. Writing again might
 * repeat the value, and replying OK might leave it hidden by one that was acknowledged earlier.
 * tests/models/second_round.py checks the steps, and shows why simpler rules fail. */
#ifndef RD_REPLICATION_OWNER_SET_BARRIER_H
#define RD_REPLICATION_OWNER_SET_BARRIER_H

#include "replication/owner/common/state.h"

/* Begins these steps for a write that knows the siblings in `known`; both are borrowed.
 * Unless a step fails, op_write_on_barrier follows after this call, or op_write_on_removal if
 * `known` lacks the value. False if the barrier is skipped: this node reaches no majority, siblings
 * are not kept, or a home replica has an older release. */
bool set_barrier_begin(struct owners *owners, const struct request *write,
                       const struct object *known);

/* The subrequest of step 2, 3 or 4 has ended. `reply` is NULL without memory. */
void set_barrier_on_part(struct owners *owners, const struct requester *from,
                         const struct client_reply *reply);

#endif
