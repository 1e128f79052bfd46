/* Sweeps, until they become transactions. See op_sweep.h. */
#include "replication/requests/op_sweep.h"

#include <assert.h>

#include "replication/requests/coordinator.h"

/* ---- asking for hints ------------------------------------------------------------------------ */

static uint64_t bit_of(uint16_t member) {
    assert(member < RING_MAX_MEMBERS);
    return UINT64_C(1) << member % 64;
}

static void go_on(struct coordinator *co, struct request *request, bool hinted) {
    request->kind = REQUEST_RMW;
    request->rmw->hinted = hinted;
    op_multi_start(co, request);
}

/* Asks the members that are no homes. False: not all can be. */
static bool ask_fallbacks(struct coordinator *co, struct request *request) {
    uint16_t list[RING_MAX_MEMBERS];
    const size_t homes = coordinator_homes(co, request, list);
    const size_t count = placement_list(co->placement, request->partition, list, RING_MAX_MEMBERS);
    struct wire_msg msg = {.kind = WIRE_READ};
    bool all = true;
    msg.read.id = request_id(request);
    msg.read.key = request_key(request);
    msg.read.fallback = 1;
    msg.read.brief = WIRE_BRIEF;
    request->sweep = (struct op_sweep){0};
    for (size_t i = homes; i < count && all; i++)
        all = list[i] != MEMBER_SELF && coordinator_healthy(co, list[i]);
    for (size_t i = homes; i < count && all; i++) {
        all = peers_say(co->peers, list[i], &msg);
        request->sweep.awaited[list[i] / 64] |= bit_of(list[i]);
        request->sweep.awaited_count++;
    }
    return all;
}

void op_sweep_answer(struct coordinator *co, struct request *request,
                     const struct read_answer *answer) {
    const uint64_t bit = bit_of(answer->member);
    uint64_t *awaited = &request->sweep.awaited[answer->member / 64];
    if ((*awaited & bit) == 0)
        return;
    *awaited &= ~bit;
    if (--request->sweep.awaited_count == 0 || answer->err != RD_ENOTFOUND)
        go_on(co, request, answer->err != RD_ENOTFOUND);
}

void op_sweep_review(struct coordinator *co, struct request *request) {
    if (coordinator_waited(co, request->started_us, 2))
        go_on(co, request, true);
}

void op_sweep_expired(struct coordinator *co, struct request *request) {
    coordinator_fail(co, request, RD_ENOQUORUM, "the other members did not answer in time");
}

/* ---- beginning ------------------------------------------------------------------------------- */

enum duty { DUTY_NONE, DUTY_LATER, DUTY_NOW };

/* The first home of a key sweeps it, when all homes can be asked. */
static enum duty duty_for(const struct coordinator *co, struct resp_slice key) {
    uint16_t homes[PREFLIST_MAX_N], partition = node_conf_partition(&co->core->conf, key);
    size_t count = placement_homes(co->placement, partition, homes);
    if (count == 0 || homes[0] != MEMBER_SELF)
        return DUTY_NONE;
    for (size_t i = 0; i < count; i++)
        if (!coordinator_healthy(co, homes[i]) || member_is_filling(&co->members->items[homes[i]]))
            return DUTY_LATER;
    bool can = coordinator_is_home(co, partition) && co->core->store_err == RD_OK &&
               !mirror_is_closing(co->mirror, partition);
    return can ? DUTY_NOW : DUTY_LATER;
}

static void begin_sweep(struct coordinator *co, const struct sweep *sweep) {
    const struct requester from = {.kind = FROM_REQUEST};
    struct request *request;
    if (coordinator_open(co, REQUEST_RMW, &from, sweep->key->bytes, sweep->key->len, &request) !=
        RD_OK)
        return;
    request->order.rmw = blob_ref(sweep->key); /* nobody computes it */
    request->order.w = co->core->conf.w;
    if (op_rmw_make(co, request) != RD_OK) {
        coordinator_finish(co, request, NULL);
        return;
    }
    assert(!co->sweeping);
    request->rmw->sweeps = sweep->kind;
    co->sweeping = true;
    const bool asked = ask_fallbacks(co, request);
    if (asked && request->sweep.awaited_count > 0)
        request->kind = REQUEST_SWEEP;
    else
        go_on(co, request, !asked);
}

void op_sweep_tick(struct coordinator *co) {
    struct sweep sweep;
    if (co->sweeping || sweeps_await_parts(&co->core->sweeps, co->core->now.mono_us) ||
        !sweeps_take(&co->core->sweeps, &sweep))
        return;
    const struct resp_slice key = {sweep.key->bytes, sweep.key->len};
    enum duty duty = duty_for(co, key);
    if (duty == DUTY_NOW)
        begin_sweep(co, &sweep);
    else if (duty == DUTY_LATER)
        sweeps_add(&co->core->sweeps, key, (enum kind)sweep.kind);
    blob_unref(sweep.key);
}
