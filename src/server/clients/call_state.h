/* The state of a call (enum call_state in client_types.h), and the steps between states.
 *
 *     new       -> running; parked, behind earlier calls; ended, if refused or queued by MULTI
 *     parked    -> ready, when its reason ends; awaiting, if an earlier SET takes it along;
 *                  parked for settling, when CLIENT PAUSE or a hold ends
 *     ready     -> running
 *     running   -> parked, awaiting or ended
 *     awaiting  -> running, on an answer; parked or ended, by the command's own event
 *
 * 1. call_set_state alone changes the state and the reason, and asserts the step.
 * 2. Waking only queues a call. call_run_ready alone resumes it, so the stack does not grow with a
 *    pipeline.
 * 3. A call is in the run queue only while it is ready, and in the pause, hold or settle list
 *    only while it is parked for that reason.
 * 4. Held for a quorum and put off for room are states of a request, and an MGET can have some of
 *    each: its call is awaiting. So is a blocked BLPOP, which may have an attempt in flight.
 * 5. A call can lose its connection, or be dropped, in any state. */
#ifndef RD_SERVER_CLIENTS_CALL_STATE_H
#define RD_SERVER_CLIENTS_CALL_STATE_H

#include <assert.h>

#include "server/clients/client_types.h"

/* The table above. */
static inline bool call_may_step(enum call_state from, enum call_state to) {
    switch (to) {
    case CALL_PARKED:
        return from != CALL_READY && from != CALL_ENDED;
    case CALL_READY:
        return from == CALL_PARKED;
    case CALL_RUNNING:
        return from == CALL_NEW || from == CALL_READY || from == CALL_AWAITING;
    case CALL_AWAITING:
        return from == CALL_RUNNING || from == CALL_PARKED;
    case CALL_ENDED:
        return from == CALL_NEW || from == CALL_RUNNING || from == CALL_AWAITING;
    default:
        return false;
    }
}

/* Only a parked call has a `reason`. */
static inline void call_set_state(struct call *call, enum call_state state,
                                  enum park_reason reason) {
    assert(call_may_step(call->schedule.state, state));
    assert((state == CALL_PARKED) == (reason != PARK_NONE));
    call->schedule.state = state;
    call->schedule.reason = reason;
}

/* True if its reply is written. */
static inline bool call_has_ended(const struct call *call) {
    return call->schedule.state == CALL_ENDED;
}

/* True if the call is parked or ready, and its command's function has not run yet. */
static inline bool call_waits_to_start(const struct call *call) {
    return (call->schedule.state == CALL_PARKED || call->schedule.state == CALL_READY) &&
           call->schedule.resume == NULL;
}

/* Has the call wait until `reason` ends. It then goes on with `resume`. NULL: with call_start, so
 * its arguments must have been kept. */
void call_park(struct call *call, enum park_reason reason, command_fn *resume);

/* The calls that CLIENT PAUSE has held up look again when this loop iteration ends. */
void call_end_pause(struct clients *clients);

/* The same for those that wait for the record of spread prefixes to change, or for a flush. */
void call_end_hold(struct clients *clients);

/* The reason of the parked call has ended: puts it at the end of the run queue. */
void call_wake(struct call *call);

/* Wakes all calls that are parked until the loop iteration ends. */
void call_wake_settling(struct clients *clients);

/* Takes the oldest call off the run queue, to be run at once. NULL: there is none. */
struct call *call_take_ready(struct clients *clients);

#endif
