/* The background budget: how much of what nobody waits for may be done now. One for all of it: hints, exchanges, scrubbing,
 * reaping.
 *
 * 1. A token bucket of bytes, filled at handoff-rate, and the loop's own lag: when timers come late the loop has more to do than it can,
 *    so the rate is halved at once, and regained slowly when they come in time again.
 * 2. While clients ask, slices: a bit of work, then a rest in which what they have asked meanwhile is done. Whoever is refused for that
 *    reason is called again when the next slice begins. One that begins late is a smaller one, and the rest behind it longer: clients or other processes want
 *    the processor, or the store holds
 *    commits back until its merge has caught up, which is as if the slice came later.
 *    Each request claims a millisecond of such care, and claims add up. So beside light traffic the
 *    time between requests is used as if there were no clients, and heavy traffic leaves no gap.
 * 3. What is owed is done in proportion all the same: while a member waits for its data, a slice makes up for its delay, so that the background
 *    has half of the time whatever the clients do, and the rate keeps a larger part. Work is
 *    reckoned for both nodes that share it, so each of them spends about a quarter.
 * 4. A long scan pauses between its pages, with or without clients. A store answers at once with
 *    what it has in memory. If each page asked for the next, the node would read all that the
 *    bucket holds before it looks at its sockets again. So a timer asks, which is due at once.
 */
#ifndef RD_REPLICATION_CORE_PACING_BUDGET_H
#define RD_REPLICATION_CORE_PACING_BUDGET_H

#include <stdint.h>

#include "base/bounds.h"
#include "replication/core/pacing/flow.h"

#define BUDGET_LAG_US 5000    /* a timer that comes later than this says that the loop is behind */
#define BUDGET_BURST_MS 200   /* what the bucket holds, in time */
#define BUDGET_LEAST_SHARE 64 /* the rate never falls below this part of what is configured; */
#define BUDGET_OWED_SHARE 8   /* or, while something is owed, this one */
#define BUDGET_OWED_TIME 2    /* and it has this part of the time */

#define BUDGET_PULSE_US 1000     /* between two slices, if they come in time */
#define BUDGET_SLICE_US 50       /* of work in one */
#define BUDGET_ROW_US 1          /* of it that reading a row in a scan takes */
#define BUDGET_REQUEST_US 1000   /* for so long one request has work done in slices, */
#define BUDGET_CLIENTS_US 200000 /* and any number of them */

struct budget {
    uint64_t rate;      /* bytes per second, as configured; 0: without limit */
    uint64_t allowed;   /* bytes per second now: between rate / BUDGET_LEAST_SHARE and rate */
    int64_t tokens;     /* bytes; negative after a piece that was larger than expected */
    int64_t deferred;   /* bytes of budget_defer that are not paid yet */
    uint64_t filled_us; /* when tokens were last added */
    uint64_t spent;     /* bytes, all in all */

    uint64_t clients_until_us; /* requests have claimed the time until then */
    int64_t slice_us;          /* what is left of this slice; may be overdrawn */
    uint64_t next_slice_us;    /* the next one is not before this */
    bool held;                 /* somebody waits for it */
    uint64_t read_on_us;       /* when scans that have paused go on; UINT64_MAX: none has */
    /* Set by the node: */
    bool owed;          /* a member waits for what is done */
    uint64_t commit_us; /* since when the store has a commit to take; 0: it has none */
};

/* Starts full. `rate`: bytes per second; 0: without limit. */
void budget_init(struct budget *budget, uint64_t rate, uint64_t now_us);

/* Changes the rate. */
void budget_set_rate(struct budget *budget, uint64_t rate);

/* Tells how late the last regular timer came: called at each of them. */
void budget_lag(struct budget *budget, uint64_t lag_us);

/* True if another piece of work may be begun: of what is never more than the answer to a peer, for which only the rate counts, and of all else. */
bool budget_open_to_peers(struct budget *budget, uint64_t now_us);
bool budget_open(struct budget *budget, uint64_t now_us);

/* Notes that so many bytes were sent, received or read. */
void budget_spend(struct budget *budget, uint64_t bytes);

/* The same for work that never ends, and would starve all other. Its bytes are paid from what
 * overflows the bucket. It asks budget_may_defer after budget_open. */
void budget_defer(struct budget *budget, uint64_t bytes);
bool budget_may_defer(const struct budget *budget);

/* Notes work that takes the processors about so long: on this node and those that it asks. */
static inline void budget_work(struct budget *budget, uint32_t us) {
    budget->slice_us -= us;
}

/* Work goes on that was begun when `left_us` of a slice were left. It has these, whatever others
 * have taken meanwhile. */
static inline void budget_keep_up(struct budget *budget, int64_t left_us) {
    budget->slice_us = budget->slice_us > left_us ? budget->slice_us : left_us;
}

/* A scan has taken a page and wants the next. The node calls all that scan at `read_on_us`. */
static inline void budget_pause_scan(struct budget *budget, uint64_t now_us) {
    budget->read_on_us = now_us;
}

/* So many requests of clients are served. */
static inline void budget_note_requests(struct budget *budget, uint64_t count, uint64_t now_us) {
    budget->clients_until_us =
        least(most(budget->clients_until_us, now_us) + count * BUDGET_REQUEST_US,
              now_us + BUDGET_CLIENTS_US);
}

/* True while work is done in slices: requests have claimed the time, or may be waiting for a commit
 * that is late. */
bool budget_has_clients(const struct budget *budget, uint64_t now_us);

/* How many pieces of `flow` may be under way. Clients that keep a node busy make every answer late,
 * and a flow that narrows for it gets next to nothing beside them. So while a member waits for its
 * data, only the budget bounds the work. */
static inline uint32_t budget_width(const struct budget *budget, const struct flow *flow) {
    return budget->owed ? flow_most(flow) : flow_width(flow);
}

/* When those that were refused are to be called; UINT64_MAX: nobody was. */
static inline uint64_t budget_due_us(const struct budget *budget) {
    return budget->held ? budget->next_slice_us : UINT64_MAX;
}

/* Begins the next slice: to be called at budget_due_us, before those that wait for it. */
void budget_next_slice(struct budget *budget, uint64_t now_us);

/* For work that is done in slices of its own even where there are no clients: one that was due at `*next_us` begins now. Returns how much of the
 * usual may be done in it, in 1/256, at least 1, and sets when the next one is due. */
uint32_t budget_pulse(const struct budget *budget, uint64_t *next_us, uint64_t now_us);

#endif
