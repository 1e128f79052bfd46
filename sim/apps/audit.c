/* sim/audit: see audit.h. */
#include "sim/apps/audit.h"

#include <inttypes.h>

#include "base/bounds.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"

#define TRIES 20
#define TRY_AGAIN_US 500000
#define ANSWER_US 30000000

void audit_violated(struct audit *audit, const struct app_call *call, const char *format, ...) {
    if (buf_len(audit->violation) > 0) {
        return;
    }
    va_list args;
    va_start(args, format);
    struct blob *text = app_format(audit->app, format, args);
    va_end(args);
    mem_append(audit->violation, text->bytes, text->len);
    blob_unref(text);
    if (call != NULL && call->op != NULL) {
        mem_printf(audit->violation, " (request %" PRIu64 " at %" PRIu64 " us: ", call->op->tag,
                   call->op->asked_us);
        history_text_request(call->op, audit->violation);
        mem_printf(audit->violation, ")");
    }
}

/* ---- destroyed rows -------------------------------------------------------------------------- */

static uint32_t loss_key(const struct app *app, const char *key) {
    struct blob *stored = app_key(app, key);
    const uint32_t number = workload_loss_key((struct resp_slice){stored->bytes, stored->len});
    blob_unref(stored);
    return number;
}

static uint32_t machines_that_lost(const struct audit *audit, uint32_t region, const char *key,
                                   uint64_t since_us, uint64_t until_us) {
    return audit->losses->count == 0 || audit->app->is_strict
               ? 0
               : losses_count(audit->losses, plan_region_holders(audit->plan, region),
                              loss_key(audit->app, key), since_us, until_us);
}

bool audit_has_lost_a_row(const struct audit *audit, uint64_t until_us) {
    if (audit->app->is_strict) {
        return false;
    }
    const char *const *keys = audit->app->type->keys;
    for (size_t i = 0; i < APP_MOST_KEYS && keys[i] != NULL; i++) {
        if (machines_that_lost(audit, WORLD_ANY_REGION, keys[i], 0, until_us) > 0) {
            return true;
        }
    }
    return false;
}

/* ---- asking ---------------------------------------------------------------------------------- */

const struct op *audit_ask(struct audit *audit, const char *key, const char *format, ...) {
    struct world *world = audit->world;
    va_list args;
    va_start(args, format);
    struct op request = {.client = UINT32_MAX,
                         .command = app_format(audit->app, format, args),
                         .database = audit->app->database,
                         .reads_replicas = true,
                         .is_replayed = audit->app->is_replayed,
                         .r = audit->plan->world.node.n};
    va_end(args);
    const struct op *op = NULL;
    bool succeeded = false;
    for (unsigned tries = 0; tries < TRIES && !succeeded; tries++) {
        world_elapse(world, tries == 0 ? 0 : TRY_AGAIN_US);
        request.node = plan_region_machine(audit->plan, audit->region, world_history(world)->count);
        op = world_ask(world, &request);
        while (!op->answered && world_step(world, op->asked_us + ANSWER_US)) {
        }
        succeeded = op->result != NULL && op->stand_ins == 0;
    }
    const bool has_lost = key != NULL
                              ? machines_that_lost(audit, WORLD_ANY_REGION, key, 0, UINT64_MAX) > 0
                              : audit_has_lost_a_row(audit, UINT64_MAX);
    if (!succeeded && !has_lost) {
        audit_violated(audit, NULL, "not alive: after everything has healed, %.*s fails: %s",
                       (int)request.command->len, (const char *)request.command->bytes, op->text);
    }
    blob_unref(request.command);
    return succeeded ? op : NULL;
}

/* ---- quorums --------------------------------------------------------------------------------- */

/* Those that count for the op. */
static uint32_t replicas(const struct audit *audit, const struct op *op) {
    return plan_region_homes(audit->plan, op->region);
}

/* R and W are never more than the key had home replicas. */
static uint32_t quorum(const struct audit *audit, const struct op *op, uint32_t configured) {
    return (uint32_t)least(configured, op->homes > 0 ? op->homes : replicas(audit, op));
}

static uint32_t write_quorum(const struct audit *audit, const struct op *op) {
    return quorum(audit, op, audit->plan->world.node.w);
}

/* So many replicas' copies has the op seen. */
static uint32_t read_quorum(const struct audit *audit, const struct op *op) {
    return op->kind == CLIENT_WRITE ? write_quorum(audit, op)
                                    : quorum(audit, op, audit->plan->world.node.r);
}

/* When the op can last have been computed. */
static uint64_t end_us(const struct op *op) {
    const size_t count = op->computation_count;
    return most(op->answered_us, count > 0 ? op->computations[count - 1].at_us : 0);
}

bool audit_met_a_fault(const struct audit *audit, const struct op *op) {
    return op->region == WORLD_ANY_REGION || /* the links between regions concern it, too */
           fault_times_meet(audit->times, FAULTS_AND_RECOVERY, op->asked_us, end_us(op));
}

bool audit_may_rest_on_fallbacks(const struct audit *audit, const struct op *op) {
    const struct node_conf *conf = &audit->plan->world.node;
    /* A member that has given its place away, or has not got it yet, is one too. */
    const bool lacks_a_home =
        op->homes > 0 && op->homes < replicas(audit, op) && op_ran_unfenced(op);
    const uint64_t machines =
        least(audit->plan->world.nodes,
              (uint64_t)__builtin_popcountll(plan_region_machines(audit->plan, op->region)));
    const bool there_are_any = conf->sloppy_quorum && conf->hinted_handoff &&
                               (machines > replicas(audit, op) || lacks_a_home);
    return !op->is_strict &&
           (op->result != NULL ? op->stand_ins > 0 : there_are_any && audit_met_a_fault(audit, op));
}

enum excuse audit_may_be_lost(const struct audit *audit, const struct op *op, const char *key) {
    if (op->is_strict) {
        return EXCUSE_NONE;
    }
    const uint32_t copies = write_quorum(audit, op);
    if ((uint32_t)__builtin_popcountll(op->outages) >= copies) {
        return EXCUSE_POWER_FAILED;
    }
    const bool destroyed =
        audit->losses->count > 0 &&
        losses_count_with(audit->losses, plan_region_holders(audit->plan, op->region),
                          loss_key(audit->app, key), op->asked_us, op->outages) >= copies;
    return destroyed ? EXCUSE_COPIES_DESTROYED : EXCUSE_NONE;
}

enum excuse audit_may_miss(const struct audit *audit, const struct op *earlier,
                           const struct op *later, const char *key) {
    if (earlier->is_strict) {
        return EXCUSE_NONE;
    }
    if (earlier->region == WORLD_ANY_REGION || later->region == WORLD_ANY_REGION) {
        return EXCUSE_NO_NEAR_REPLICA;
    }
    if (earlier->region != later->region) {
        return EXCUSE_OTHER_REGION;
    }
    const uint32_t both = write_quorum(audit, earlier) + read_quorum(audit, later);
    if (earlier->outages != 0) {
        return EXCUSE_POWER_FAILED;
    }
    if (earlier->stand_ins > 0 || audit_may_rest_on_fallbacks(audit, later)) {
        return EXCUSE_FALLBACKS;
    }
    if (both <= replicas(audit, later)) {
        return EXCUSE_SMALL_QUORUMS;
    }
    const uint32_t lost =
        machines_that_lost(audit, later->region, key, earlier->asked_us, end_us(later));
    return both <= replicas(audit, later) + lost ? EXCUSE_COPIES_DESTROYED : EXCUSE_NONE;
}

/* ---- one order ------------------------------------------------------------------------------- */

static uint64_t machines_that_computed(const struct op *op) {
    uint64_t machines = 0;
    for (size_t i = 0; i < op->computation_count; i++) {
        machines |= UINT64_C(1) << op->computations[i].node;
    }
    return machines;
}

/* True if another machine computed on the instance at the same time, one of the two without an
 * owner, and a fault may have kept them from hearing of each other. */
static bool is_contested(const struct audit *audit, const struct app_call *call) {
    const struct op *op = call->op;
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *other = audit->app->calls[i];
        if (other == call || !call_may_have_written(other) || other->op->asked_us > end_us(op) ||
            op->asked_us > end_us(other->op) ||
            !(op_ran_unfenced(op) || op_ran_unfenced(other->op))) {
            continue;
        }
        const uint64_t machines = machines_that_computed(op) | machines_that_computed(other->op);
        /* Home replicas that hear each other agree who goes first. A fallback replica may
         * compute beside them. */
        const uint32_t count = (uint32_t)__builtin_popcountll(machines);
        if (count > 1 &&
            fault_times_meet(
                audit->times, count > replicas(audit, op) ? FAULTS_AND_RECOVERY : FAULTS_THAT_PART,
                least(op->asked_us, other->op->asked_us), most(end_us(op), end_us(other->op)))) {
            return true;
        }
    }
    return false;
}

/* Why the instance may have had another owner than that of the op's region. */
static enum excuse may_have_two_owners(const struct audit *audit, const struct op *op) {
    for (size_t i = 0; plan_has_regions(audit->plan) && i < audit->app->count; i++) {
        const struct app_call *other = audit->app->calls[i];
        if (call_may_have_written(other) && other->op->region == WORLD_ANY_REGION) {
            return EXCUSE_NO_NEAR_REPLICA;
        }
        if (call_may_have_written(other) && other->op->region != op->region) {
            return EXCUSE_OTHER_REGION;
        }
    }
    return EXCUSE_NONE;
}

static enum excuse may_be_unseen(const struct audit *audit, const struct op *op) {
    if (op->is_strict) {
        return EXCUSE_NONE;
    }
    const enum excuse two_owners = may_have_two_owners(audit, op);
    if (two_owners != EXCUSE_NONE) {
        return two_owners;
    }
    const uint32_t w = write_quorum(audit, op);
    if (op->outages != 0) {
        return EXCUSE_POWER_FAILED;
    }
    if (audit_may_rest_on_fallbacks(audit, op)) {
        return EXCUSE_FALLBACKS;
    }
    if (w + least(w, read_quorum(audit, op)) <= replicas(audit, op)) {
        return EXCUSE_SMALL_QUORUMS;
    }
    return audit_has_lost_a_row(audit, end_us(op)) ? EXCUSE_COPIES_DESTROYED : EXCUSE_NONE;
}

enum excuse audit_may_be_concurrent(const struct audit *audit, const struct app_call *call) {
    if (call->op->is_strict) {
        return EXCUSE_NONE;
    }
    return excuse_or(may_be_unseen(audit, call->op),
                     is_contested(audit, call) ? EXCUSE_NO_OWNER : EXCUSE_NONE);
}

/* The call's entry may be on one replica only, which a new log does not know of. */
static enum excuse may_have_lost_log(const struct audit *audit, const struct app_call *call) {
    struct node_stats stats;
    world_stats(audit->world, &stats);
    return !call->op->is_strict && stats.logs_begun_anew > 0 && audit_met_a_fault(audit, call->op)
               ? EXCUSE_LOG_LOST
               : EXCUSE_NONE;
}

enum excuse audit_may_be_in_part(const struct audit *audit, const struct app_call *call) {
    if (call->op->is_strict) {
        return EXCUSE_NONE;
    }
    if (op_ran_unfenced(call->op)) {
        return EXCUSE_NO_OWNER;
    }
    return excuse_or(audit_may_be_concurrent(audit, call), may_have_lost_log(audit, call));
}

/* What returns from a lost log is older than what has come since, unless it has got its stamp from
 * a clock that was ahead. */
static enum excuse may_return_as_newer(const struct audit *audit, const struct app_call *call) {
    return !call_has_reply(call) && audit_clocks_differ(audit) ? may_have_lost_log(audit, call)
                                                               : EXCUSE_NONE;
}

enum excuse audit_may_be_replaced(const struct audit *audit, uint64_t since_us) {
    enum excuse excuse = EXCUSE_NONE;
    for (size_t i = 0; i < audit->app->count && excuse == EXCUSE_NONE; i++) {
        const struct app_call *call = audit->app->calls[i];
        /* What an earlier call has left with fallback replicas may arrive later. */
        if (call_may_have_written(call) &&
            (end_us(call->op) >= since_us || audit_may_rest_on_fallbacks(audit, call->op))) {
            excuse = excuse_or(may_be_unseen(audit, call->op), may_return_as_newer(audit, call));
        }
    }
    return excuse;
}

/* ---- clocks ---------------------------------------------------------------------------------- */

static void widen(struct clock_range *range, int64_t ahead_ms) {
    range->least_ms = ahead_ms < range->least_ms ? ahead_ms : range->least_ms;
    range->most_ms = ahead_ms > range->most_ms ? ahead_ms : range->most_ms;
}

struct clock_range audit_clocks(const struct audit *audit) {
    struct clock_range range = {INT64_MAX, INT64_MIN};
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct op *op = audit->app->calls[i]->op;
        if (op != NULL && op->least_ahead_ms <= op->most_ahead_ms && op->err != RD_EREFUSED) {
            widen(&range, op->least_ahead_ms);
            widen(&range, op->most_ahead_ms);
        }
        for (size_t k = 0; op != NULL && k < op->computation_count; k++) {
            const struct computation *at = &op->computations[k];
            widen(&range, (int64_t)at->node_ms - (int64_t)((CLOCK_EPOCH_US + at->at_us) / 1000));
        }
    }
    return range.least_ms <= range.most_ms ? range : (struct clock_range){0};
}

bool audit_clocks_differ(const struct audit *audit) {
    const struct clock_range range = audit_clocks(audit);
    return !audit->app->is_strict &&
           range.most_ms - range.least_ms >= audit->plan->world.node.request_timeout_ms / 2;
}
