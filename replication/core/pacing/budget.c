/* The background budget: see budget.h. */
#include "replication/core/pacing/budget.h"

#include <assert.h>

/* A late slice is made smaller and followed by a rest. With slices of a fixed size the clients' p99
 * doubles, and reaches hundreds of milliseconds while the store holds commits back. */
#define TIMER_US 2000          /* a slice that begins later than this is late; */
#define BESIDE_CLIENTS_US 1000 /* or than this, while there are clients; */
#define LATE_REST 4            /* so many times as long is rested then, */
#define LONGEST_REST_US 100000 /* at the most */
#define COMMIT_US 5000     /* a commit that takes longer is held back, or the disk has much to do */
#define MOST_OWED_US 20000 /* of work in a slice that makes up for a delay */

void budget_init(struct budget *budget, uint64_t rate, uint64_t now_us) {
    *budget = (struct budget){.rate = rate, .allowed = rate, .filled_us = now_us};
    budget->tokens = (int64_t)(rate / 1000 * BUDGET_BURST_MS + 1);
    budget->read_on_us = UINT64_MAX;
}

void budget_set_rate(struct budget *budget, uint64_t rate) {
    if (budget->rate != rate)
        budget->rate = budget->allowed = rate;
}

void budget_lag(struct budget *budget, uint64_t lag_us) {
    uint64_t step = budget->rate / (budget->owed ? BUDGET_OWED_SHARE : BUDGET_LEAST_SHARE) + 1;
    if (lag_us > BUDGET_LAG_US)
        budget->allowed /= 2;
    else
        budget->allowed += step;
    if (budget->allowed < step)
        budget->allowed = step;
    if (budget->allowed > budget->rate)
        budget->allowed = budget->rate;
}

static int64_t bucket_bytes(const struct budget *budget) {
    return (int64_t)(budget->allowed / 1000 * BUDGET_BURST_MS + 1);
}

bool budget_open_to_peers(struct budget *budget, uint64_t now_us) {
    if (budget->rate == 0)
        return true;
    uint64_t passed = now_us > budget->filled_us ? now_us - budget->filled_us : 0;
    int64_t full = bucket_bytes(budget);
    int64_t added = (int64_t)((double)budget->allowed * (double)passed / 1e6);
    if (added > 0) { /* else the fraction stays in the time */
        budget->tokens += added;
        budget->filled_us = now_us;
    }
    if (budget->tokens > full) {
        const int64_t unused = budget->tokens - full;
        budget->deferred = budget->deferred > unused ? budget->deferred - unused : 0;
        budget->tokens = full;
    }
    return budget->tokens > 0;
}

/* How late the store is with a commit. */
static uint64_t held_back_us(const struct budget *budget, uint64_t now_us) {
    uint64_t due_us = budget->commit_us + COMMIT_US;
    return budget->commit_us != 0 && now_us > due_us ? now_us - due_us : 0;
}

bool budget_has_clients(const struct budget *budget, uint64_t now_us) {
    const uint64_t until_us = budget->clients_until_us;
    return until_us > now_us || (until_us != 0 && until_us + BUDGET_CLIENTS_US > now_us &&
                                 held_back_us(budget, now_us) > 0);
}

uint32_t budget_pulse(const struct budget *budget, uint64_t *next_us, uint64_t now_us) {
    assert(*next_us <= now_us);
    uint64_t fine_us = budget_has_clients(budget, now_us) ? BESIDE_CLIENTS_US : TIMER_US;
    uint64_t late_us = now_us - *next_us < fine_us ? 0 : now_us - *next_us - fine_us;
    uint64_t held_us = held_back_us(budget, now_us);
    late_us = late_us > held_us ? late_us : held_us;
    uint64_t rest_us = LATE_REST * late_us;
    *next_us = now_us + BUDGET_PULSE_US + (rest_us < LONGEST_REST_US ? rest_us : LONGEST_REST_US);
    return (uint32_t)(256 * BUDGET_PULSE_US / (BUDGET_PULSE_US + late_us));
}

/* Its part of all the time since the last slice began, also of what was spent waiting for peers. */
static void owed_slice(struct budget *budget, uint64_t now_us) {
    uint64_t since_us = now_us - budget->next_slice_us + BUDGET_PULSE_US;
    uint64_t work_us = since_us / BUDGET_OWED_TIME;
    budget->slice_us = (int64_t)(work_us < MOST_OWED_US ? work_us : MOST_OWED_US);
    budget->next_slice_us = now_us + BUDGET_PULSE_US;
    budget->held = false;
}

void budget_next_slice(struct budget *budget, uint64_t now_us) {
    if (budget->owed) {
        owed_slice(budget, now_us);
        return;
    }
    if (!budget->held)
        budget->next_slice_us = now_us;
    budget->slice_us =
        BUDGET_SLICE_US * budget_pulse(budget, &budget->next_slice_us, now_us) / 256 + 1;
    if (held_back_us(budget, now_us) == 0) /* a rest is for clients, and ends with their claim */
        budget->next_slice_us =
            least(budget->next_slice_us, most(budget->clients_until_us, now_us + BUDGET_PULSE_US));
    budget->held = false;
}

bool budget_open(struct budget *budget, uint64_t now_us) {
    if (!budget_open_to_peers(budget, now_us))
        return false;
    if (!budget_has_clients(budget, now_us) || budget->slice_us > 0)
        return true;
    if (budget->held || budget->next_slice_us > now_us) {
        budget->held = true;
        return false;
    }
    budget_next_slice(budget, now_us);
    return true;
}

void budget_spend(struct budget *budget, uint64_t bytes) {
    budget->spent += bytes;
    if (budget->rate > 0)
        budget->tokens -= (int64_t)bytes;
}

void budget_defer(struct budget *budget, uint64_t bytes) {
    budget->spent += bytes;
    if (budget->rate > 0)
        budget->deferred += (int64_t)bytes;
}

bool budget_may_defer(const struct budget *budget) {
    return budget->rate == 0 || budget->deferred < bucket_bytes(budget);
}
