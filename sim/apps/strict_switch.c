/* sim/strict_switch: see strict_switch.h. */
#include "sim/apps/strict_switch.h"

#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define STEP_US 700000
#define FINISH_US 120000000
#define RACING_WRITES 2 /* of one attempt */

static uint32_t draw_node(struct strict_switch *change) {
    return (uint32_t)prng_below(&change->prng, world_nodes(change->world));
}

static bool is_done(const struct strict_switch *change) {
    return world_is_strict(change->world, PLAN_STRICT_DATABASE);
}

void strict_switch_start(struct strict_switch *out, struct world *world, const struct plan *plan) {
    *out = (struct strict_switch){.world = world, .plan = plan};
    prng_seed(&out->prng, plan->seed ^ UINT64_C(0x737769746368));
    if (plan->strict_after_us > 0) {
        world_at(world, world_now_us(world) + plan->strict_after_us, STRICT_SWITCH_STEP, 0, 0);
    }
}

/* Sets the key of write number `i`. */
static const struct op *send_write(struct strict_switch *change, size_t i) {
    struct buf words = {0};
    mem_printf(&words, "SET {race}%zu 1", i);
    const struct op request = {.node = draw_node(change),
                               .client = UINT32_MAX,
                               .command = mem_blob(buf_data(&words), buf_len(&words)),
                               .database = PLAN_STRICT_DATABASE};
    const struct op *op = world_ask(change->world, &request);
    blob_unref(request.command);
    buf_free(&words);
    return op;
}

static void attempt(struct strict_switch *change) {
    const struct op request = {.kind = CLIENT_STRICT,
                               .node = draw_node(change),
                               .client = UINT32_MAX,
                               .database = PLAN_STRICT_DATABASE};
    change->request = world_ask(change->world, &request);
    const bool races =
        change->write_count < STRICT_SWITCH_MOST_WRITES && prng_chance(&change->prng, 2, 3);
    for (size_t i = 0; races && i < RACING_WRITES; i++) {
        change->writes[change->write_count] = send_write(change, change->write_count);
        change->write_count++;
    }
}

void strict_switch_step(struct strict_switch *change) {
    if (is_done(change)) {
        return;
    }
    if (change->request == NULL || change->request->answered) {
        attempt(change);
    }
    world_at(change->world, world_now_us(change->world) + STEP_US, STRICT_SWITCH_STEP, 0, 0);
}

void strict_switch_finish(struct strict_switch *change, struct buf *violation) {
    const uint64_t until_us = world_now_us(change->world) + FINISH_US;
    const char *refusal = "no answer";
    while (change->plan->strict_after_us > 0 && !is_done(change)) {
        if (change->request != NULL && change->request->answered) {
            refusal = change->request->text;
        }
        if (!world_step(change->world, until_us)) {
            mem_printf(violation,
                       "not alive: after the faults the database does not become strict: %s",
                       refusal);
            return;
        }
    }
}

/* A write that was still an ordinary one may have been lost with the power. */
void strict_switch_check(const struct strict_switch *change, struct audit *audit) {
    static const struct app race = {
        .database = PLAN_STRICT_DATABASE, .is_strict = true, .tag = "{race}"};
    audit->app = &race;
    for (size_t i = 0; i < change->write_count; i++) {
        const struct op *write = change->writes[i];
        const enum excuse excuse = write->outages != 0 ? EXCUSE_POWER_FAILED : EXCUSE_NONE;
        if (write->result == NULL || !facts_must_hold(audit->facts, FACT_STRING, excuse)) {
            continue;
        }
        const struct op *read = audit_ask(audit, NULL, "GET @%zu", i);
        if (read != NULL && !reply_is(read->result, "1")) {
            audit_violated(audit, NULL, "lost: @%zu was set while its database became strict", i);
        }
    }
}
