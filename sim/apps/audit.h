/* The audit of an application's instance (app.h), after all faults have ended: reading what is
 * there, and saying which promises apply to a call (facts.h).
 *
 * An excuse rests on what has really happened to that call and its keys: which rows were destroyed,
 * which machines computed it, and which faults lasted just then. In a strict database there is
 * none. */
#ifndef RD_SIM_APPS_AUDIT_H
#define RD_SIM_APPS_AUDIT_H

#include "sim/apps/app.h"
#include "sim/checks/facts.h"
#include "sim/workload/faults.h"

/* All borrowed. */
struct audit {
    struct world *world;
    const struct plan *plan;
    const struct losses *losses;
    const struct fault_times *times;
    struct facts *facts;
    struct buf *violation; /* empty: none so far */
    const struct app *app;
    uint32_t region; /* that audit_ask asks */
};

/* Notes a violation in the instance, if it is the first of the run. `call` may be NULL. */
void audit_violated(struct audit *audit, const struct app_call *call, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Sends a command about `key` (NULL: several) to the healed cluster with R=N, and returns its op.
 * Its words are as of step_say. NULL: it fails again and again, which is a violation unless rows
 * were destroyed. */
const struct op *audit_ask(struct audit *audit, const char *key, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* True if a row of any key of the instance was destroyed by then. */
bool audit_has_lost_a_row(const struct audit *audit, uint64_t until_us);

/* Why an acknowledged change of `key` need not be there in the end. */
enum excuse audit_may_be_lost(const struct audit *audit, const struct op *op, const char *key);

/* Why `later`, which began when `earlier` had been acknowledged, need not have seen it in `key`. */
enum excuse audit_may_miss(const struct audit *audit, const struct op *earlier,
                           const struct op *later, const char *key);

/* Why an acknowledged call need not stand in one order with the others that have no such excuse. */
enum excuse audit_may_be_concurrent(const struct audit *audit, const struct app_call *call);

/* Why a transaction without an acknowledgement may be there in part. */
enum excuse audit_may_be_in_part(const struct audit *audit, const struct app_call *call);

/* Why calls that were computed from `since_us` on may have replaced a string without having seen
 * all that was acknowledged. */
enum excuse audit_may_be_replaced(const struct audit *audit, uint64_t since_us);

/* True if the op may have run while a fault lasted, or the cluster had not yet recovered. */
bool audit_met_a_fault(const struct audit *audit, const struct op *op);

/* True if fallback replicas have counted for the op, or may have. */
bool audit_may_rest_on_fallbacks(const struct audit *audit, const struct op *op);

/* By how much the nodes' clocks were ahead of true time while the instance ran: at least, and at
 * most. */
struct clock_range {
    int64_t least_ms, most_ms;
};

/* Over all calls of the instance. */
struct clock_range audit_clocks(const struct audit *audit);

/* True if these are further apart than the stamps of computed writes allow for. */
bool audit_clocks_differ(const struct audit *audit);

#endif
