/* Availability: a healthy node that reaches enough healthy home replicas serves.
 *
 * An error, a fallback replica that counts, a command without an owner and a node that is not ready
 * each need a cause in the world (causes.h). While the same minority has long been away, nine
 * replies in ten take only a few round trips.
 *
 * What breaks these rules is a *failure of service*. It does not end the run, since the data must
 * be right all the same, and it fails a series of seeds only above a rate (fuzz.h). So a rare
 * coincidence needs no excuse. */
#ifndef RD_SIM_CHECKS_CHECK_SERVED_H
#define RD_SIM_CHECKS_CHECK_SERVED_H

#include "sim/checks/causes.h"
#include "sim/checks/facts.h"

/* How one run was served. Zeroed, it is empty. Free `failure` with buf_free. */
struct service {
    struct buf failure;          /* the first one, as a sentence; empty: none */
    uint64_t timed_count;        /* requests beside a minority that has long been away */
    uint64_t slow_count;         /* those of them that took more than a few round trips */
    const struct op *first_slow; /* borrowed from the world */
};

/* Judges a request at the moment of its reply. */
void check_served(struct service *service, struct causes *causes, const struct op *op,
                  struct facts *facts);

/* Judges the percentile of the waits, when all requests have their replies. */
void check_waits(struct service *service);

/* Judges what each node would tell a load balancer now. */
void check_ready(struct service *service, const struct causes *causes, struct facts *facts);

#endif
