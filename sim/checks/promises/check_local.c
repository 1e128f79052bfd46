/* While its own region is healthy, no request to an ordinary database fails or waits for another
 * region, whatever happens to the links between them. */
#include <inttypes.h>

#include "base/bounds.h"
#include "sim/checks/judge.h"

/* No request takes so long on the quick machines of these plans. Shorter round trips do not stand
 * out, but the wait for a region that is cut off does. */
#define NEAR_US 40000

static bool has_far_context(const struct op *op) {
    const struct op *seen = op->kind == CLIENT_WRITE ? op->seen : NULL;
    while (seen != NULL && seen->region == op->region) {
        seen = seen->seen;
    }
    return seen != NULL;
}

static enum excuse excuse_of(const struct op *op) {
    if (op->region == WORLD_ANY_REGION) {
        return EXCUSE_NO_NEAR_REPLICA;
    }
    return has_far_context(op) ? EXCUSE_FAR_CONTEXT : EXCUSE_NONE;
}

/* DYNREPLICAS is there to ask all regions. */
static bool is_for_one_region(const struct op *op) {
    return op->kind != CLIENT_REPLICAS && op->kind != CLIENT_STRICT &&
           op->database != PLAN_STRICT_DATABASE;
}

/* A command's own error is a reply. */
static bool has_failed(const struct op *op) {
    return op->err != RD_OK && op->err != RD_ETOOMANYSIBLINGS && op->result == NULL;
}

void check_local(struct judge *judge, const struct history *history) {
    const uint64_t bound_us = most(2 * judge->plan->world.network.far_us, NEAR_US);
    for (size_t i = 0; judge->plan->has_healthy_regions && i < history->count; i++) {
        const struct op *op = history->ops[i];
        if (op->early || !is_for_one_region(op) ||
            !facts_must_hold(&judge->facts, FACT_LOCAL, excuse_of(op))) {
            continue;
        }
        if (has_failed(op) || op->answered_us - op->asked_us >= bound_us) {
            judge_violated(judge,
                           "not local: request %" PRIu64 " at %" PRIu64
                           " us, to n%u in a healthy region, took %" PRIu64 " us: %s",
                           op->tag, op->asked_us, op->node + 1, op->answered_us - op->asked_us,
                           has_failed(op) ? op->text : "ok");
        }
    }
}
