/* sim/check_served: see check_served.h. */
#include "sim/checks/check_served.h"

#include <inttypes.h>
#include <string.h>

#include "base/bounds.h"
#include "sim/world/mem.h"

#define AMPLE_HINT_BYTES (1 << 20)
#define MOST_ROUND_TRIPS 12
#define TURN_ROUND_TRIPS 2 /* of a long command: its preview, and its entry */
#define MANY_PIECES 64     /* 16 MB in a real cluster */
#define SECOND_US 1000000
#define TWO_REQUESTS_US 8000000 /* at the greatest distance */
#define JUST_BACK_US 4000000    /* three seconds, after a slow handshake */
#define PARKING_US 50000        /* a command makes way for others after 25 ms, at the next tick */
#define TURN_US 12500           /* one more tick for each command that it may wait behind */

/* What a node needs in order to serve something. */
struct need {
    uint32_t machine;
    uint64_t since_us;
    uint32_t replicas; /* R or W, before the number of home replicas caps it */
    bool has_owner;    /* and a majority */
    bool is_strict;
    bool is_forwarded; /* a node that is no home replica gives it to one, once */
    uint32_t damaged;  /* the machines that may have lost its rows */
};

/* ---- what is needed -------------------------------------------------------------------------- */

static enum excuse excuse_in(const struct causes *causes, const struct need *need,
                             uint16_t partition) {
    const struct home_set homes = causes_homes(causes, need->machine, partition, need->is_strict);
    const uint32_t healthy = causes_healthy(causes, need->since_us) & ~need->damaged;
    const uint32_t group =
        causes_largest_group(causes, need->machine, homes.machines & healthy, need->since_us);
    const uint32_t majority = (homes.count / 2) + 1;
    if (homes.count == 0 ||
        group < least(most(need->replicas, need->has_owner ? majority : 1), homes.count)) {
        return EXCUSE_TOO_FEW_REPLICAS;
    }
    if (need->is_forwarded && (homes.machines >> need->machine & 1) == 0 && group < homes.count &&
        need->since_us < causes->steady_us) {
        return EXCUSE_FORWARDED;
    }
    return EXCUSE_NONE;
}

static enum excuse excuse_anywhere(const struct causes *causes, const struct need *need) {
    enum excuse excuse = EXCUSE_NONE;
    for (uint32_t i = 0; i < causes->plan->world.node.partitions && excuse == EXCUSE_NONE; i++) {
        excuse = excuse_in(causes, need, (uint16_t)i);
    }
    return excuse;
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

static enum excuse excuse_in_slot(const struct causes *causes, struct need need, uint16_t slot) {
    const bool moves_votes =
        !causes->plan->resizes && causes_is_felt(causes->changing_us, need.since_us);
    if (need.is_strict && (moves_votes || causes_is_felt(causes->electing_us, need.since_us))) {
        return EXCUSE_NEW_VOTES;
    }
    need.damaged = find_damaged(causes, slot, need.is_strict);
    return excuse_in(causes, &need, slot_partition(slot, causes->plan->world.node.partitions));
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
                        .is_forwarded = is_plain_write && !op->is_strict};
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
    if (meets_a_change(causes, op->asked_us) && op->asked_us < causes->steady_us &&
        causes_any_failed(causes, op->asked_us)) {
        return EXCUSE_MEMBERS_CHANGE;
    }
    if (op->key == NULL) {
        return excuse_anywhere(causes, need);
    }
    const struct node *node = world_node(causes->world, op->node);
    return excuse_in_slot(causes, *need, node_slot(node, op->key->bytes, op->key->len));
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

static bool meets_a_slow_taker(const struct causes *causes, const struct op *op) {
    return causes->minority.how == ABSENCE_SLOW && meets_a_change(causes, op->asked_us);
}

static bool has_small_w(const struct causes *causes, const struct op *op, const struct need *need) {
    const struct node_conf *conf = node_live(world_node(causes->world, op->node))->conf;
    const uint64_t w = op->w > 0 ? least(op->w, conf->w) : conf->w;
    return 2 * w <= op->homes && need->has_owner;
}

/* A write may wait for data that replicas fetch. Real pieces of a pull are so large that each
 * extends the deadlines; those of short leaves do not. */
static enum excuse excuse_of_transfer(const struct causes *causes, const struct op *op) {
    if (op->err == RD_OK || op->kind == CLIENT_READ || op->kind == CLIENT_SCAN) {
        return EXCUSE_NONE;
    }
    if (meets_a_slow_taker(causes, op)) {
        return EXCUSE_SLOW_TAKER;
    }
    return causes->plan->world.node.tree_node_entries != 0 &&
                   world_pieces_since(causes->world, op) >= MANY_PIECES
               ? EXCUSE_CATCHING_UP
               : EXCUSE_NONE;
}

static struct home_set homes_of(const struct causes *causes, const struct op *op) {
    const struct node *node = world_node(causes->world, op->node);
    const uint16_t slot = node_slot(node, op->key->bytes, op->key->len);
    return causes_homes(causes, op->node, slot_partition(slot, node_partitions(node)),
                        op->is_strict);
}

/* An owner that is dead or paused is replaced in time. One that answers late, or only to some
 * nodes, can hold a command until its time is up, and one that cannot read its row fails it. A
 * flush waits for the hints of each member until that is suspected, and a monotonic read for the
 * repair of each replica that has answered it. */
static enum excuse excuse_of_timeout(const struct causes *causes, const struct op *op,
                                     const struct need *need) {
    if (op->asked_us >= causes->steady_us || !(op->monotonic || need->has_owner)) {
        return EXCUSE_NONE;
    }
    if (op->kind == CLIENT_FLUSH && op->asked_us < faults_hints_kept_us(causes->faults)) {
        return EXCUSE_NEEDS_ALL; /* healthy members could not list their hints */
    }
    if (op->key == NULL || op->monotonic) {
        return causes_any_failed(causes, op->asked_us) ? EXCUSE_NEEDS_ALL : EXCUSE_NONE;
    }
    const struct home_set homes = homes_of(causes, op);
    return causes_any_impaired(causes, homes.machines, op->asked_us) ? EXCUSE_OWNER_IN_TROUBLE
                                                                     : EXCUSE_NONE;
}

/* After a wait a replica is passed over for a fallback, or a command with a small W runs without
 * its owner. And an owner whose row is damaged needs a majority of the other copies. */
static enum excuse excuse_of_flaw(const struct causes *causes, const struct op *op,
                                  const struct need *need) {
    if (op->stand_ins > 0 && meets_a_slow_taker(causes, op)) {
        return EXCUSE_SLOW_TAKER;
    }
    if (op_ran_unfenced(op) && has_small_w(causes, op, need)) {
        return causes->minority.how == ABSENCE_SLOW ? EXCUSE_NEEDS_ALL
                                                    : excuse_of_timeout(causes, op, need);
    }
    if (!has_failed(op) || !need->has_owner || op->key == NULL) {
        return EXCUSE_NONE;
    }
    const uint16_t slot =
        node_slot(world_node(causes->world, op->node), op->key->bytes, op->key->len);
    const uint32_t damaged = find_damaged(causes, slot, op->is_strict);
    return op->asked_us < causes->steady_us && causes_any_impaired(causes, damaged, op->asked_us)
               ? EXCUSE_OWNER_IN_TROUBLE
               : EXCUSE_NONE;
}

/* True of a plain SET that fallback replicas must take if too few home replicas can. */
static bool is_for_fallbacks(const struct causes *causes, const struct op *op,
                             const struct need *need) {
    return op->asked_us >= causes->steady_us && need->is_forwarded && op->context == NULL &&
           op->region != WORLD_ANY_REGION && has_fallbacks(causes, need);
}

/* The hash tag of an application's key, in any database; else the whole key. */
static struct resp_slice tag_of(const struct blob *stored) {
    struct resp_slice key = database_shown((struct resp_slice){stored->bytes, stored->len});
    const uint8_t *end = memchr(key.data, '}', key.len);
    key.len = end != NULL ? (size_t)(end - key.data) : key.len;
    return key;
}

/* True if `other` can keep `op`, which has the same keys, waiting. */
typedef bool holds_up_fn(const struct causes *causes, const struct op *op, const struct op *other);

/* Commands on one key run one after the other. Looks at those of the second before it. */
static bool is_key_held(const struct causes *causes, const struct op *op, holds_up_fn *holds_up) {
    const struct history *history = world_history(causes->world);
    for (size_t i = history->count;
         op->key != NULL && i > 0 && history->ops[i - 1]->asked_us + SECOND_US > op->asked_us;
         i--) {
        const struct op *other = history->ops[i - 1];
        if (other != op && holds_up(causes, op, other) &&
            resp_slice_equal(tag_of(op->key), tag_of(other->key))) {
            return true;
        }
    }
    return false;
}

static bool was_open(const struct op *op, uint64_t at_us) {
    return !op->answered || op->answered_us > at_us;
}

/* It came from the minority, or had a W of its own. A move holds its key for several requests. */
static bool is_slow_command(const struct causes *causes, const struct op *op,
                            const struct op *other) {
    return ((causes->minority.machines >> other->node & 1) != 0 || other->w != 0) &&
           (was_open(other, op->asked_us) || other->reserves_ms != 0) &&
           world_keeps_order(causes->world, other);
}

/* A move keeps its key reserved while it waits for the other one, whose replicas may be away. */
static bool is_stuck_move(const struct causes *causes, const struct op *op,
                          const struct op *other) {
    if (other->reserves_ms == 0 || !was_open(other, op->asked_us) ||
        world_state(causes->world, other->node) != NODE_RUNNING) {
        return false;
    }
    const struct need need = need_of(causes, other);
    return excuse_of(causes, other, &need) == EXCUSE_TOO_FEW_REPLICAS;
}

/* True if a home replica of its key that is in the minority has a new connection to another one.
 * One that has lost frames is replaced after failure-timeout, long after its fault. */
static bool is_minority_just_back(const struct causes *causes, const struct op *op) {
    const uint32_t homes = op->key != NULL ? homes_of(causes, op).machines : UINT32_MAX;
    bool is_back = false;
    for (uint32_t slow = 0; slow < world_nodes(causes->world); slow++) {
        for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
            is_back |= ((homes & causes->minority.machines) >> slow & homes >> i & 1) != 0 &&
                       op->asked_us < world_linked_us(causes->world, i, slow) + JUST_BACK_US;
        }
    }
    return is_back;
}

/* A new roster ends the owner's term, and the next owner takes over behind it. */
static bool meets_an_election(const struct causes *causes, const struct op *op) {
    return causes_is_felt(causes->changing_us, op->asked_us) &&
           op->asked_us < world_ballot_us(causes->world) + SECOND_US;
}

static enum excuse excuse_of_wait(const struct causes *causes, const struct op *op,
                                  const struct need *need) {
    if (op->is_strict && meets_an_election(causes, op)) {
        return EXCUSE_NEW_VOTES;
    }
    if (causes->minority.how != ABSENCE_SLOW) {
        return is_key_held(causes, op, is_stuck_move) ? EXCUSE_KEY_RESERVED : EXCUSE_NONE;
    }
    if (meets_a_change(causes, op->asked_us)) {
        return EXCUSE_SLOW_TAKER;
    }
    if (need->has_owner && is_key_held(causes, op, is_slow_command)) {
        return EXCUSE_KEY_HELD;
    }
    if (need->has_owner && !op->is_strict && is_minority_just_back(causes, op)) {
        return EXCUSE_JUST_BACK;
    }
    return op->kind == CLIENT_FLUSH || has_small_w(causes, op, need) ? EXCUSE_NEEDS_ALL
                                                                     : EXCUSE_NONE;
}

/* How many long commands, and reservations of its key, have had their turn while it was open. It
 * may have waited behind each. */
static uint64_t count_turns(const struct causes *causes, const struct op *op) {
    const struct history *history = world_history(causes->world);
    uint64_t count = 0;
    for (size_t i = history->count;
         i > 0 && history->ops[i - 1]->asked_us + SECOND_US > op->asked_us; i--) {
        const struct op *other = history->ops[i - 1];
        const bool is_long = other->computation_count > 0 &&
                             other->computations[other->computation_count - 1].is_in_job;
        const bool reserves = other->reserves_ms != 0 && op->key != NULL &&
                              resp_slice_equal(tag_of(op->key), tag_of(other->key));
        count += other != op && other->answered_us > op->asked_us && (is_long || reserves);
    }
    return count;
}

/* A round trip among the healthy machines includes a read and a commit. */
static uint64_t most_wait_us(const struct causes *causes, const struct op *op) {
    const struct network_conf *network = world_network_conf(causes->world);
    const struct disk_conf *disk = world_disk_conf(causes->world);
    const bool goes_far = op->is_strict || op->region == WORLD_ANY_REGION || op->context != NULL ||
                          meets_a_change(causes, op->asked_us); /* new replicas get each write */
    const uint64_t way_us = network->delay_min_us + network->delay_mean_us +
                            causes->plan->world.turn_us + (goes_far ? network->far_us : 0);
    const uint64_t disk_us =
        disk->get_min_us + disk->get_mean_us + disk->commit_min_us + disk->commit_mean_us;
    const uint64_t trip_us = (2 * way_us) + disk_us;
    return PARKING_US + (count_turns(causes, op) * (TURN_US + (TURN_ROUND_TRIPS * trip_us))) +
           (MOST_ROUND_TRIPS * trip_us);
}

static void report(const struct op *op, const char *flaw, struct buf *violation) {
    if (buf_len(violation) > 0) {
        return;
    }
    mem_printf(violation,
               "not served: request %" PRIu64 " %s, though n%u reached enough healthy replicas; "
               "asked at %" PRIu64 " us, took %" PRIu64 " us: ",
               op->tag, flaw, op->node + 1, op->asked_us, op->answered_us - op->asked_us);
    history_text_request(op, violation);
    mem_printf(violation, ": %s", op->err != RD_OK ? op->text : "ok");
}

void check_served(struct causes *causes, const struct op *op, struct facts *facts,
                  struct buf *violation) {
    if (!is_judged(op)) {
        return;
    }
    if (causes->updated_us + SECOND_US < op->answered_us) {
        causes_update(causes);
    }
    const char *flaw = find_flaw(causes, op);
    const struct need need = need_of(causes, op);
    const enum excuse excuse = excuse_of(causes, op, &need);
    if (facts_must_hold(facts, FACT_SERVED, excuse_or(excuse, excuse_of_flaw(causes, op, &need))) &&
        flaw != NULL) {
        report(op, flaw, violation);
    }
    const enum excuse of_failure =
        excuse == EXCUSE_TOO_FEW_REPLICAS && is_for_fallbacks(causes, op, &need)
            ? EXCUSE_NONE
            : excuse_or(excuse, excuse_of_timeout(causes, op, &need));
    if (facts_must_hold(facts, FACT_COMPLETED,
                        excuse_or(of_failure, excuse_of_transfer(causes, op))) &&
        has_failed(op)) {
        report(op, "failed", violation);
    }
    if (op->asked_us >= causes->steady_us &&
        facts_must_hold(facts, FACT_PROMPT, excuse_or(excuse, excuse_of_wait(causes, op, &need))) &&
        op->answered_us - op->asked_us > most_wait_us(causes, op)) {
        report(op, "waited", violation);
    }
}

/* ---- readiness ------------------------------------------------------------------------------- */

static enum excuse excuse_of_node(const struct causes *causes, uint32_t machine) {
    const uint64_t now_us = world_now_us(causes->world);
    if (!is_healthy(causes, machine, now_us)) {
        return EXCUSE_OWN_NODE;
    }
    /* A replica that passes writes on to a dead one answers late, and is suspected for a moment. */
    if (meets_a_change(causes, now_us) && now_us < causes->steady_us &&
        causes_any_failed(causes, now_us)) {
        return EXCUSE_MEMBERS_CHANGE;
    }
    const struct node_live *live = node_live(world_node(causes->world, machine));
    const struct node_conf *conf = live->conf;
    struct need ordinary = {
        .machine = machine, .since_us = now_us, .replicas = (uint32_t)most(conf->r, conf->w)};
    ordinary.replicas = has_fallbacks(causes, &ordinary) ? 1 : ordinary.replicas;
    const struct need strict = {.machine = machine,
                                .since_us = now_us,
                                .replicas = causes->plan->resizes ? 1 : (conf->n / 2) + 1,
                                .has_owner = true,
                                .is_strict = true};
    /* While a removed region is filled again, some of its home replicas have no machine yet. */
    const bool is_whole =
        causes_are_none(causes, now_us) && !causes_is_felt(causes->changing_us, now_us);
    enum excuse excuse = is_whole ? EXCUSE_NONE : excuse_anywhere(causes, &ordinary);
    const struct database_set *databases = live->strict_databases;
    for (uint32_t at = database_set_next(databases, 0); at < DATABASE_MOST && excuse == EXCUSE_NONE;
         at = database_set_next(databases, at + 1)) {
        excuse = excuse_in_slot(causes, strict, database_slot(at));
    }
    return excuse;
}

void check_ready(const struct causes *causes, struct facts *facts, struct buf *violation) {
    struct world *world = causes->world;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        struct node_health health;
        if (world_state(world, i) != NODE_RUNNING ||
            !facts_must_hold(facts, FACT_READY, excuse_of_node(causes, i))) {
            continue;
        }
        node_health(world_node(world, i), world_instant(world, i), &health);
        if (health.readiness.err != RD_OK && buf_len(violation) == 0) {
            mem_printf(violation,
                       "not ready: n%u reaches enough healthy replicas at %" PRIu64
                       " us, and says: %s",
                       i + 1, world_now_us(world), health.readiness.reason);
        }
    }
}
