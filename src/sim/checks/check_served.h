/* Availability: a healthy node that reaches enough healthy home replicas serves.
 *
 * An error, a fallback replica that counts, a command without an owner and a node that is not ready
 * each need a cause in the world (causes.h). While the same minority has long been away, so does a
 * reply that takes more than a few round trips.
 *
 * Other checks promise less of a request that has used fallback replicas or no owner. They can rely
 * on the node's word for that, since a run fails here if the world has given it no reason.
 *
 * Both functions append to `violation` only if that is empty. */
#ifndef RD_SIM_CHECKS_CHECK_SERVED_H
#define RD_SIM_CHECKS_CHECK_SERVED_H

#include "sim/checks/causes.h"
#include "sim/checks/facts.h"

/* Judges a request at the moment of its reply. */
void check_served(struct causes *causes, const struct op *op, struct facts *facts,
                  struct buf *violation);

/* Judges what each node would tell a load balancer now. */
void check_ready(const struct causes *causes, struct facts *facts, struct buf *violation);

#endif
