/* sim/check_replies: see check_replies.h. */
#include "sim/apps/check_replies.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/ring/database.h"
#include "sim/checks/serial_order.h"
#include "sim/world/parts/mem.h"

#define RESTART_AHEAD_MS 1000                 /* of a node's time after a crash */
#define WRONG_CLOCK_MS INT64_C(3000000000000) /* a century */

/* When the first write was sent that need not be in order, and why. */
struct cutoff {
    uint64_t at_us; /* UINT64_MAX: there is none */
    enum excuse excuse;
};

/* ---- chance ---------------------------------------------------------------------------------- */

/* NULL: the call is no single command that an owner or follower has answered. */
static const struct key_chance *find_chance(const struct app_call *call) {
    const struct op *op = call->op;
    return call_has_reply(call) && op->computation_count == 1 && op->wrapping == WRAPPED_NOT
               ? &op->computations[0].chances[0]
               : NULL;
}

static void check_chances(struct audit *audit) {
    const struct app *app = audit->app;
    for (size_t i = 0; i < app->count; i++) {
        const struct key_chance *own = find_chance(app->calls[i]);
        for (size_t k = 0; own != NULL && k < i; k++) {
            const struct key_chance *other = find_chance(app->calls[k]);
            if (other != NULL && other->unique == own->unique && other->seeds == own->seeds) {
                audit_violated(audit, app->calls[i],
                               "not random: two commands on @ have drawn with the same seed");
            }
        }
    }
}

/* ---- what is promised ------------------------------------------------------------------------ */

static bool is_read(const struct op *op) {
    return op->kind == CLIENT_READ || op->only_reads;
}

/* The earliest time by which the op has been computed. UINT64_MAX: it has not. */
static uint64_t earliest_ms(const struct op *op) {
    uint64_t ms = op->kind == CLIENT_READ ? op->read_ms : UINT64_MAX;
    for (size_t i = 0; i < op->computation_count; i++) {
        ms = least(ms, op->computations[i].node_ms);
    }
    return ms;
}

/* True if the op may show something that an earlier write has found expired by another clock. */
static bool is_behind_a_write(const struct app *app, const struct op *op) {
    const size_t count = op->computation_count;
    const uint64_t until_us = count > 0 ? op->computations[count - 1].at_us : op->answered_us;
    const uint64_t own_ms = earliest_ms(op);
    for (size_t i = 0; i < app->count; i++) {
        const struct op *write = app->calls[i]->op;
        if (write == op || !call_may_have_written(app->calls[i])) {
            continue;
        }
        for (size_t k = 0; k < write->computation_count; k++) {
            const struct computation *note = &write->computations[k];
            if (note->at_us <= until_us && note->node_ms > own_ms) {
                return true;
            }
        }
    }
    return false;
}

static bool overlaps_a_write(const struct app *app, const struct op *op) {
    for (size_t i = 0; i < app->count; i++) {
        const struct op *other = app->calls[i]->op;
        if (other != op && call_may_have_written(app->calls[i]) &&
            other->asked_us <= op->answered_us &&
            (other->result == NULL || op->asked_us <= other->answered_us)) {
            return true;
        }
    }
    return false;
}

/* True if a SET or DEL of the op's key has run without an owner while the op may have been open. */
static bool meets_an_unfenced_put(const struct audit *audit, const struct op *op) {
    const struct history *history = world_history(audit->world);
    for (size_t i = 0; i < history->unfenced_put_count; i++) {
        const struct unfenced_put *put = &history->unfenced_puts[i];
        const struct resp_slice key = {put->key->bytes, put->key->len};
        if (put->at_us >= op->asked_us && (op->result == NULL || put->at_us <= op->answered_us) &&
            resp_slice_equal(key, (struct resp_slice){op->key->bytes, op->key->len})) {
            return true;
        }
    }
    return false;
}

/* Nodes note no computation of a plain write. */
static enum excuse plain_write_may_be_unordered(const struct audit *audit, const struct op *op) {
    const bool is_sharded =
        op->database == 0 && audit->plan->world.node.partitioner != PARTITIONER_DATABASE;
    if (is_sharded && op->value != NULL &&
        (op->result == NULL || overlaps_a_write(audit->app, op))) {
        return EXCUSE_SET_RACED;
    }
    return meets_an_unfenced_put(audit, op) && audit_met_a_fault(audit, op) ? EXCUSE_NO_OWNER
                                                                            : EXCUSE_NONE;
}

static enum excuse may_be_unordered(const struct audit *audit, const struct app_call *call) {
    const struct op *op = call->op;
    if (op_ran_unfenced(op)) {
        return EXCUSE_NO_OWNER;
    }
    enum excuse excuse = call_has_reply(call) ? audit_may_be_concurrent(audit, call)
                                              : audit_may_be_in_part(audit, call);
    if (excuse == EXCUSE_NONE && call->is_plain_write) {
        excuse = plain_write_may_be_unordered(audit, op);
    }
    return excuse == EXCUSE_NONE && is_behind_a_write(audit->app, op) ? EXCUSE_WRONG_CLOCKS
                                                                      : excuse;
}

static struct cutoff find_cutoff(const struct audit *audit) {
    struct cutoff cutoff = {UINT64_MAX, EXCUSE_NONE};
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call_may_have_written(call) && call->op->asked_us < cutoff.at_us) {
            const enum excuse excuse = may_be_unordered(audit, call);
            cutoff = excuse != EXCUSE_NONE ? (struct cutoff){call->op->asked_us, excuse} : cutoff;
        }
    }
    return cutoff;
}

/* ---- the search ------------------------------------------------------------------------------ */

/* Copies of ops, which borrow all that these own. */
struct judged {
    struct op *ops; /* owned */
    size_t count, cap;
};

/* Requests note the nodes' times only now and then. In between, a node may have been so much
 * further ahead, and have removed what had expired for it. */
static int64_t unseen_lead_ms(const struct audit *audit, const struct op *op) {
    const struct plan *plan = audit->plan;
    const bool had_fault = fault_times_meet(audit->times, FAULTS_THEMSELVES, 0, op->answered_us);
    const bool may_jump =
        plan->fault_weights[FAULT_CLOCK_JUMP] > 0 || plan->fault_weights[FAULT_CLOCK_BACK] > 0;
    if (plan->skew_us > 0 || (had_fault && may_jump)) {
        return WRONG_CLOCK_MS;
    }
    return had_fault ? RESTART_AHEAD_MS : 0;
}

/* A write that was open at the cutoff is added as one of unknown outcome. */
static void add_call(struct audit *audit, const struct app_call *call, struct cutoff cutoff,
                     struct judged *judged) {
    const struct op *op = call->op;
    bool is_compared = false;
    if (call_has_reply(call)) {
        enum excuse excuse = op->answered_us < cutoff.at_us ? EXCUSE_NONE : cutoff.excuse;
        if (excuse == EXCUSE_NONE && is_read(op)) {
            excuse = may_be_unordered(audit, call);
        }
        is_compared = facts_must_hold(audit->facts, FACT_SERIAL, excuse);
    }
    if (!is_compared && !(call_may_have_written(call) && op->asked_us < cutoff.at_us)) {
        return;
    }
    judged->ops = mem_grow(judged->ops, &judged->cap, judged->count + 1, sizeof *op);
    struct op *copy = &judged->ops[judged->count++];
    *copy = *op;
    copy->result = is_compared ? op->result : NULL;
    copy->most_ahead_ms += unseen_lead_ms(audit, op);
}

static void add_last_reads(struct audit *audit, struct cutoff cutoff, struct judged *judged) {
    const char *const *keys = audit->app->type->keys;
    audit->region = audit->app->region;
    for (size_t i = 0; i < APP_MOST_KEYS && keys[i] != NULL; i++) {
        const struct op *op =
            audit_ask(audit, keys[i], "DUMP @%s\nPEXPIRETIME @%s", keys[i], keys[i]);
        if (op != NULL) {
            add_call(audit, &(struct app_call){.op = (struct op *)op}, cutoff, judged);
        }
    }
}

static int by_request(const void *left, const void *right) {
    const struct op *a = *(const struct op *const *)left;
    const struct op *b = *(const struct op *const *)right;
    return a->tag < b->tag ? -1 : a->tag > b->tag;
}

static void find_order(struct audit *audit, const struct judged *judged) {
    const struct op **ops = (const struct op **)mem_zero(judged->count * sizeof(const struct op *));
    for (size_t i = 0; i < judged->count; i++) {
        ops[i] = &judged->ops[i];
    }
    qsort((void *)ops, judged->count, sizeof(const struct op *), by_request);
    struct commands commands;
    commands_init(&commands, PARTITIONER_DATABASE);
    serial_order_find(&commands, ops, judged->count, audit->violation);
    commands_free(&commands);
    free((void *)ops);
}

void check_replies(struct audit *audit) {
    check_chances(audit);
    if (audit->app->is_strict) {
        return;
    }
    const struct cutoff cutoff = find_cutoff(audit);
    struct judged judged = {0};
    for (size_t i = 0; i < audit->app->count; i++) {
        add_call(audit, audit->app->calls[i], cutoff, &judged);
    }
    add_last_reads(audit, cutoff, &judged);
    if (judged.count > 0 && buf_len(audit->violation) == 0) {
        find_order(audit, &judged);
    }
    free(judged.ops);
}
