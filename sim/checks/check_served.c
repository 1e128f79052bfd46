/* sim/check_served: see check_served.h. */
#include "sim/checks/check_served.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/bounds.h"
#include "sim/world/parts/mem.h"

#define AMPLE_HINT_BYTES (1 << 20)
#define PROMPT_ROUND_TRIPS 12
#define PROMPT_SLACK_US 50000 /* a third of the way to a slow node */
#define PROMPT_PERCENT 90
#define PROMPT_LEAST_REQUESTS 20 /* fewer have no percentile */
#define SECOND_US 1000000
#define TWO_REQUESTS_US 8000000 /* at the greatest distance */

/* What a node needs in order to serve something. */
struct need {
    uint32_t machine;
    uint64_t since_us;
    uint32_t replicas; /* R or W, before the number of home replicas caps it */
    bool has_owner;    /* and a majority */
    bool is_strict;
    bool is_plain_write; /* a node that is no home replica forwards it to one, once */
    uint32_t damaged;    /* the machines that may have lost its rows */
};

/* ---- what is needed -------------------------------------------------------------------------- */

/* How many healthy home replicas the node reaches that also reach each other. */
static uint32_t count_usable(const struct causes *causes, const struct need *need,
                             const struct home_set *homes) {
    const uint32_t healthy = causes_healthy(causes, need->since_us) & ~need->damaged;
    return causes_largest_group(causes, need->machine, homes->machines & healthy, need->since_us);
}

static bool has_replicas_in(const struct causes *causes, const struct need *need,
                            uint16_t partition) {
    const struct home_set homes = causes_homes(causes, need->machine, partition, need->is_strict);
    const uint32_t majority = (homes.count / 2) + 1;
    return homes.count > 0 &&
           count_usable(causes, need, &homes) >=
               least(most(need->replicas, need->has_owner ? majority : 1), homes.count);
}

static bool has_replicas_everywhere(const struct causes *causes, const struct need *need) {
    for (uint32_t i = 0; i < causes->plan->world.node.partitions; i++) {
        if (!has_replicas_in(causes, need, (uint16_t)i)) {
            return false;
        }
    }
    return true;
}

static uint32_t find_damaged(const struct causes *causes, uint16_t slot, bool is_strict) {
    uint32_t damaged = is_strict ? (uint32_t)faults_losses(causes->faults)->disks : 0;
    for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
        const uint8_t *hurt = world_disk(causes->world, i)->hurt_slots;
        const bool has_lost_vote = is_strict && (hurt[0] & 1) != 0; /* its row has slot 0 */
        damaged |= (uint32_t)((hurt[slot / 8] >> slot % 8 & 1) != 0 || has_lost_vote) << i;
    }
    return damaged;
}

static bool has_replicas_of(const struct causes *causes, struct need need, uint16_t slot) {
    need.damaged = find_damaged(causes, slot, need.is_strict);
    return has_replicas_in(causes, &need,
                           slot_partition(slot, causes->plan->world.node.partitions));
}

static bool is_healthy(const struct causes *causes, uint32_t machine, uint64_t since_us) {
    return (causes_healthy(causes, since_us) >> machine & 1) != 0;
}

/* True if the healthy machines of its region are enough for a sloppy quorum. */
static bool has_fallbacks(const struct causes *causes, const struct need *need) {
    const struct plan *plan = causes->plan;
    const struct node_conf *conf = &plan->world.node;
    const uint32_t near =
        (uint32_t)plan_region_machines(plan, world_conf_region(&plan->world, need->machine));
    return conf->sloppy_quorum && conf->hinted_handoff &&
           conf->max_hint_bytes >= AMPLE_HINT_BYTES &&
           causes_largest_group(causes, need->machine,
                                near & causes_healthy(causes, need->since_us),
                                need->since_us) >= need->replicas;
}

/* A node that was paused trusts its own copy only when a peer has answered. To hear of a clock that
 * has leapt looks like a pause too, and a bad link can delay that news. */
static bool may_doubt_its_copy(const struct causes *causes, const struct op *op) {
    const uint64_t timeout_us = causes->plan->world.node.failure_timeout_ms * UINT64_C(1000);
    const uint32_t others = causes_healthy(causes, op->asked_us) & ~(UINT32_C(1) << op->node);
    bool has_leapt = false;
    for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
        has_leapt |= world_clock(causes->world, i)->set_us != 0;
    }
    return op->asked_us < world_troubled_us(causes->world, op->node) + timeout_us ||
           (has_leapt && causes_largest_group(causes, op->node, others, op->asked_us) == 0);
}

static struct need need_of(const struct causes *causes, const struct op *op) {
    const struct node_conf *conf = node_live(world_node(causes->world, op->node))->conf;
    const uint32_t r = op->r > 0 ? op->r : (uint32_t)most(conf->r, op->node_r);
    const uint32_t w = op->w > 0 ? op->w : conf->w;
    const bool only_reads = (op->kind == CLIENT_READ && !op->monotonic) || op->kind == CLIENT_SCAN;
    const bool is_command = world_keeps_order(causes->world, op);
    const bool is_plain_write = op->kind == CLIENT_WRITE && (op->with_context || !is_command);
    struct need need = {.machine = op->node,
                        .since_us = op->asked_us,
                        .replicas = (uint32_t)most(r, w),
                        .has_owner = op->is_strict || is_command || op->kind == CLIENT_FLUSH,
                        .is_strict = op->is_strict,
                        .is_plain_write = is_plain_write && !op->is_strict};
    if (op->is_strict) {
        need.replicas = (conf->n / 2) + 1;
    } else if (only_reads || is_plain_write) {
        need.replicas = only_reads ? r : w;
    }
    need.replicas += only_reads && need.replicas == 1 && may_doubt_its_copy(causes, op);
    return need;
}

/* A node that has given a place away passes writes on for a while, for those that do not know. */
static bool meets_a_change(const struct causes *causes, uint64_t at_us) {
    const uint64_t grace_us =
        (causes->plan->world.node.failure_timeout_ms * UINT64_C(1000)) + TWO_REQUESTS_US;
    return causes->changing_us != 0 && causes_is_felt(causes->changing_us + grace_us, at_us);
}

static uint16_t slot_of(const struct causes *causes, const struct op *op) {
    return node_slot(world_node(causes->world, op->node), op->key->bytes, op->key->len);
}

/* Why a request need not be served at all. */
static enum excuse excuse_of(const struct causes *causes, const struct op *op,
                             const struct need *need) {
    if (!is_healthy(causes, op->node, op->asked_us)) {
        return EXCUSE_OWN_NODE;
    }
    if (op->database == PLAN_STRICT_DATABASE && !op->is_strict &&
        causes->plan->strict_after_us > 0) {
        return EXCUSE_NEW_VOTES; /* it races the request that makes its database strict */
    }
    if (op->context != NULL && op->seen->kind != CLIENT_READ &&
        !causes_are_none(causes, op->asked_us)) {
        return EXCUSE_CONTEXT_UNKNOWN;
    }
    const bool has_replicas = op->key != NULL ? has_replicas_of(causes, *need, slot_of(causes, op))
                                              : has_replicas_everywhere(causes, need);
    return has_replicas ? EXCUSE_NONE : EXCUSE_TOO_FEW_REPLICAS;
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Not those of operators, and not those whose node has died. */
static bool is_judged(const struct op *op) {
    return op->err != RD_ECLOSED &&
           (op->kind == CLIENT_READ || op->kind == CLIENT_WRITE || op->kind == CLIENT_RMW ||
            op->kind == CLIENT_SCAN || op->kind == CLIENT_FLUSH);
}

/* A command's own error is a reply. */
static bool has_failed(const struct op *op) {
    return op->err != RD_OK && op->err != RD_ETOOMANYSIBLINGS && op->result == NULL;
}

/* NULL: there is none. */
static const char *find_flaw(const struct causes *causes, const struct op *op) {
    const uint64_t timeout_us = causes->plan->world.node.request_timeout_ms * UINT64_C(1000);
    if (has_failed(op) && op->err != RD_EUNKNOWN && op->err != RD_EIO &&
        op->answered_us - op->asked_us < timeout_us / 2) {
        return "was refused";
    }
    if (op_ran_unfenced(op)) {
        return "ran without an owner";
    }
    return op->stand_ins > 0 ? "counted a fallback replica" : NULL;
}

/* An owner that is dead or paused is replaced in time. One that answers late, or only to some
 * nodes, can hold a command until its time is up. A flush waits for the hints of each member until
 * that is suspected, and a monotonic read for the repair of each replica that has answered it. */
static enum excuse excuse_of_timeout(const struct causes *causes, const struct op *op,
                                     const struct need *need) {
    if (op->asked_us >= causes->steady_us || !causes_any_failed(causes, op->asked_us)) {
        return EXCUSE_NONE;
    }
    if (meets_a_change(causes, op->asked_us)) {
        return EXCUSE_MEMBERS_CHANGE;
    }
    if (op->monotonic || op->key == NULL) {
        return op->monotonic || need->has_owner ? EXCUSE_NEEDS_ALL : EXCUSE_NONE;
    }
    const uint16_t partition =
        slot_partition(slot_of(causes, op), causes->plan->world.node.partitions);
    const struct home_set homes = causes_homes(causes, op->node, partition, op->is_strict);
    if (need->is_plain_write && (homes.machines >> op->node & 1) == 0 &&
        count_usable(causes, need, &homes) < homes.count) {
        return EXCUSE_FORWARDED;
    }
    return need->has_owner && causes_any_impaired(causes, homes.machines, op->asked_us)
               ? EXCUSE_OWNER_IN_TROUBLE
               : EXCUSE_NONE;
}

/* A replica that gives its data away acknowledges a write only when the receiver has it too. */
static enum excuse excuse_of_fallback(const struct causes *causes, const struct op *op) {
    return op->stand_ins > 0 && meets_a_change(causes, op->asked_us) &&
                   causes_any_failed(causes, op->asked_us)
               ? EXCUSE_MEMBERS_CHANGE
               : EXCUSE_NONE;
}

/* True of a plain SET that fallback replicas must take if too few home replicas can. */
static bool is_for_fallbacks(const struct causes *causes, const struct op *op,
                             const struct need *need) {
    return op->asked_us >= causes->steady_us && need->is_plain_write && op->context == NULL &&
           op->region != WORLD_ANY_REGION && has_fallbacks(causes, need);
}

/* A flush, and a command whose W is no majority, wait for a slow node too. */
static enum excuse excuse_of_wait(const struct causes *causes, const struct op *op,
                                  const struct need *need) {
    const struct node_conf *conf = node_live(world_node(causes->world, op->node))->conf;
    const uint64_t w = op->w > 0 ? least(op->w, conf->w) : conf->w;
    const bool needs_all = op->kind == CLIENT_FLUSH || (need->has_owner && 2 * w <= op->homes);
    return causes->minority.how == ABSENCE_SLOW && needs_all ? EXCUSE_NEEDS_ALL : EXCUSE_NONE;
}

/* A round trip among the healthy machines includes a read and a commit. */
static bool was_prompt(const struct causes *causes, const struct op *op) {
    const struct network_conf *network = world_network_conf(causes->world);
    const struct disk_conf *disk = world_disk_conf(causes->world);
    const bool goes_far = op->is_strict || op->region == WORLD_ANY_REGION || op->context != NULL ||
                          meets_a_change(causes, op->asked_us); /* new replicas get each write */
    const uint64_t way_us = network->delay_min_us + network->delay_mean_us +
                            causes->plan->world.turn_us + (goes_far ? network->far_us : 0);
    const uint64_t disk_us =
        disk->get_min_us + disk->get_mean_us + disk->commit_min_us + disk->commit_mean_us;
    return op->answered_us - op->asked_us <=
           PROMPT_SLACK_US + (PROMPT_ROUND_TRIPS * ((2 * way_us) + disk_us));
}

static void report(const struct op *op, const char *flaw, struct buf *failure) {
    if (buf_len(failure) > 0) {
        return;
    }
    mem_printf(failure,
               "not served: request %" PRIu64 " %s, though n%u reached enough healthy replicas; "
               "asked at %" PRIu64 " us, took %" PRIu64 " us: ",
               op->tag, flaw, op->node + 1, op->asked_us, op->answered_us - op->asked_us);
    history_text_request(op, failure);
    mem_printf(failure, ": %s", op->err != RD_OK ? op->text : "ok");
}

void check_served(struct service *service, struct causes *causes, const struct op *op,
                  struct facts *facts) {
    if (!is_judged(op) || op->is_abandoned) {
        return;
    }
    if (causes->updated_us + SECOND_US < op->answered_us) {
        causes_update(causes);
    }
    const char *flaw = find_flaw(causes, op);
    const struct need need = need_of(causes, op);
    const enum excuse excuse = excuse_of(causes, op, &need);
    if (facts_must_hold(facts, FACT_SERVED, excuse_or(excuse, excuse_of_fallback(causes, op))) &&
        flaw != NULL) {
        report(op, flaw, &service->failure);
    }
    const enum excuse of_failure =
        excuse == EXCUSE_TOO_FEW_REPLICAS && is_for_fallbacks(causes, op, &need)
            ? EXCUSE_NONE
            : excuse_or(excuse, excuse_of_timeout(causes, op, &need));
    if (facts_must_hold(facts, FACT_COMPLETED, of_failure) && has_failed(op)) {
        report(op, "failed", &service->failure);
    }
    if (op->asked_us >= causes->steady_us &&
        facts_must_hold(facts, FACT_PROMPT, excuse_or(excuse, excuse_of_wait(causes, op, &need)))) {
        service->timed_count++;
        if (!was_prompt(causes, op) && service->slow_count++ == 0) {
            service->first_slow = op;
        }
    }
}

void check_waits(struct service *service) {
    const uint64_t prompt_count = service->timed_count - service->slow_count;
    if (service->timed_count < PROMPT_LEAST_REQUESTS ||
        prompt_count * 100 >= service->timed_count * PROMPT_PERCENT) {
        return;
    }
    char flaw[80];
    (void)snprintf(flaw, sizeof flaw, "was the first of %" PRIu64 " in %" PRIu64 " that waited",
                   service->slow_count, service->timed_count);
    report(service->first_slow, flaw, &service->failure);
}

/* ---- readiness ------------------------------------------------------------------------------- */

static enum excuse excuse_of_node(const struct causes *causes, uint32_t machine) {
    const uint64_t now_us = world_now_us(causes->world);
    if (!is_healthy(causes, machine, now_us)) {
        return EXCUSE_OWN_NODE;
    }
    const struct node_conf *conf = node_live(world_node(causes->world, machine))->conf;
    struct need ordinary = {
        .machine = machine, .since_us = now_us, .replicas = (uint32_t)most(conf->r, conf->w)};
    ordinary.replicas = has_fallbacks(causes, &ordinary) ? 1 : ordinary.replicas;
    /* While a removed region is filled again, some of its home replicas have no machine yet. */
    const bool is_whole =
        causes_are_none(causes, now_us) && !causes_is_felt(causes->changing_us, now_us);
    return is_whole || has_replicas_everywhere(causes, &ordinary) ? EXCUSE_NONE
                                                                  : EXCUSE_TOO_FEW_REPLICAS;
}

void check_ready(struct service *service, const struct causes *causes, struct facts *facts) {
    struct world *world = causes->world;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        struct node_health health;
        if (world_state(world, i) != NODE_RUNNING ||
            !facts_must_hold(facts, FACT_READY, excuse_of_node(causes, i))) {
            continue;
        }
        node_health(world_node(world, i), world_instant(world, i), &health);
        if (health.readiness.err != RD_OK && buf_len(&service->failure) == 0) {
            mem_printf(&service->failure,
                       "not ready: n%u reaches enough healthy replicas at %" PRIu64
                       " us, and says: %s",
                       i + 1, world_now_us(world), health.readiness.reason);
        }
    }
}
