/* Promise 6: with sloppy quorums a write with W=1 is accepted by any node that can be reached, whatever other nodes do. What became of it may
 * be unknown where a node died or was cut off in the midst of it, but no node that serves and whose disk works says that there are too few.
 * One case is another matter: a context that was the answer to a write may name that write alone, and if only nodes out of reach know it, the next
 * one could not replace it (doc/guarantees.md). The context of a read names nothing alone, so a write that goes on from a read is accepted.
 * Nor can a node be reached while it is suspended: a write whose time runs out meanwhile is refused
 * (doc/health.md). So is one that has spent its time waiting for the cluster to be founded, and a
 * DEL that has waited for the next home of its partition, where a SET would have an unknown
 * outcome.
 */
#include "sim/judge.h"

/* True if no fault of the plan keeps a disk from taking a write in time, or takes away what a coordinator must know. */
static bool disks_work(const struct plan *plan) {
    if (plan->world.disk.stall_ppm > 0 || plan->fault_weights[FAULT_SLOW_DISK] > 0) {
        return false;
    }
    for (int i = FAULT_DISK_FULL; i < FAULT_KINDS && plan->fault_mean_us > 0; i++) {
        bool harmless = i == FAULT_CLOCK_JUMP || i == FAULT_CLOCK_BACK || i == FAULT_CLOCK_DRIFT;
        if (!harmless && plan->fault_weights[i] > 0) {
            return false;
        }
    }
    return true;
}

/* True if the write's context may name one write alone. */
static bool may_name_one(const struct op *op) {
    return op->context != NULL && op->seen->kind != CLIENT_READ;
}

static bool may_wait_for_a_handover(const struct op *op, const struct plan *plan) {
    return op->value == NULL && !op->with_context && (plan->members_us > 0 || plan->late > 0);
}

/* True if the node was suspended while it held the write, or had to wait for others, and
 * `request-timeout` was over when it answered, by the fastest clock that there is. */
static bool ran_out_waiting(const struct op *op, const struct plan *plan) {
    uint64_t took_us = op->answered_us - op->asked_us;
    const struct node_conf *conf = &plan->world.node;
    const bool has_waited = op->suspended || op->early || may_wait_for_a_handover(op, plan);
    return has_waited && took_us + took_us * CLOCK_MAX_DRIFT_PPM / 1000000 >=
                             (uint64_t)conf->request_timeout_ms * 1000;
}

void check_accepted(struct judge *judge, const struct history *history) {
    const struct node_conf *conf = &judge->plan->world.node;
    bool promised = conf->sloppy_quorum && conf->hinted_handoff &&
                    conf->max_hint_bytes >= JUDGE_PLENTY && disks_work(judge->plan);
    for (size_t i = 0; promised && i < history->count; i++) {
        const struct op *op = history->ops[i];
        if (op->kind == CLIENT_WRITE && (op->w > 0 ? op->w : conf->w) == 1 && !may_name_one(op) &&
            op->err == RD_ENOQUORUM && !ran_out_waiting(op, judge->plan)) {
            judge_violated(judge, "refused: request %llu, a write with W=1, found no quorum: %s",
                           (unsigned long long)op->tag, op->text);
        }
    }
}
