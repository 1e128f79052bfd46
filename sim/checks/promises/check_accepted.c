/* With sloppy quorums a write with W=1 is accepted by any node that can be reached, whatever other
 * nodes do. Its outcome may be unknown, but no node says that there are too few replicas. */
#include "replication/cluster/member.h"
#include "sim/checks/causes.h"
#include "sim/checks/judge.h"

#define REFUSING_US 5000000 /* so long after a failure a node may still take no writes */

static bool is_write_of_one(const struct op *op, const struct node_conf *conf) {
    return op->kind == CLIENT_WRITE && op->command == NULL && (op->w > 0 ? op->w : conf->w) == 1;
}

/* A node that is being rebuilt, or has got a partition, is a fallback replica like any other. */
static bool is_joining(struct world *world, uint32_t machine) {
    struct member_view self;
    node_member(world_node(world, machine), MEMBER_SELF, world_instant(world, machine), &self);
    return self.status == MEMBER_JOINING && self.partitions == 0;
}

void refusals_note(struct refusals *refusals, struct world *world, struct op *op) {
    if (!is_write_of_one(op, world_node_conf(world, op->node))) {
        return;
    }
    struct node_stats nodes;
    world_stats(world, &nodes);
    uint64_t count = nodes.hints_refused + nodes.store_errors;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        count += world_disk(world, i)->failed_commits;
        op->met_a_slow_disk |= causes_is_felt(disk_troubled_us(world_disk(world, i)), op->asked_us);
    }
    if (count != refusals->count) {
        *refusals = (struct refusals){count, world_now_us(world) + REFUSING_US};
    }
    op->stores_refused = op->asked_us < refusals->until_us;
    op->was_joining = op->err != RD_ECLOSED && world_state(world, op->node) != NODE_OFF &&
                      is_joining(world, op->node);
}

/* True if the write has taken that part of request-timeout, by the fastest clock that there is. */
static bool is_overdue(const struct op *op, const struct plan *plan, uint64_t divisor) {
    const uint64_t took_us = op->answered_us - op->asked_us;
    return took_us + took_us * CLOCK_MAX_DRIFT_PPM / 1000000 >=
           (uint64_t)plan->world.node.request_timeout_ms * 1000 / divisor;
}

/* True if a suspension, the founding or a slow disk may have used up the write's time. A replica
 * with a slow disk is given up after half of it. */
static bool ran_out_waiting(const struct op *op, const struct plan *plan) {
    if (op->met_a_slow_disk) {
        return is_overdue(op, plan, 2);
    }
    return (op->suspended || op->early) && is_overdue(op, plan, 1);
}

static enum excuse excuse_of(const struct op *op, const struct plan *plan) {
    if (op->context != NULL && op->seen->kind != CLIENT_READ) {
        return EXCUSE_CONTEXT_UNKNOWN;
    }
    if (op->stores_refused) {
        return EXCUSE_STORES_REFUSED;
    }
    if (op->region == WORLD_ANY_REGION) {
        return EXCUSE_NO_NEAR_REPLICA;
    }
    if (op->was_joining) {
        return EXCUSE_STILL_JOINING;
    }
    return ran_out_waiting(op, plan) ? EXCUSE_HELD_UP : EXCUSE_NONE;
}

void check_accepted(struct judge *judge, const struct history *history) {
    const struct node_conf *conf = &judge->plan->world.node;
    for (size_t i = 0; conf->sloppy_quorum && conf->hinted_handoff && i < history->count; i++) {
        const struct op *op = history->ops[i];
        const bool was_reached = op->answered && op->err != RD_EREFUSED && op->err != RD_ECLOSED;
        if (is_write_of_one(op, conf) && was_reached &&
            facts_must_hold(&judge->facts, FACT_ACCEPTED, excuse_of(op, judge->plan)) &&
            op->err == RD_ENOQUORUM) {
            judge_violated(
                judge, "refused: request %llu at %llu us, a write with W=1, found no quorum: %s",
                (unsigned long long)op->tag, (unsigned long long)op->asked_us, op->text);
        }
    }
}
