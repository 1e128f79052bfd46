/* Sweeps, until they become transactions. See op_sweep.h. */
#include "replication/requests/op_sweep.h"

#include <assert.h>

#include "replication/requests/coordinator.h"

#define MOST_PASSED 64 /* keys of other nodes, in one tick */

/* ---- asking for hints ------------------------------------------------------------------------ */

static void go_on(struct coordinator *co, struct request *request, enum hints_found found) {
    request->rmw->hints = (uint8_t)found;
    request->kind = found == HINTS_AWAITED ? REQUEST_SWEEP : REQUEST_RMW;
    if (found != HINTS_AWAITED)
        op_multi_start(co, request);
}

void op_sweep_answer(struct coordinator *co, struct request *request, struct scan_answer *answer) {
    go_on(co, request, hint_search_answer(co, request, answer));
}

void op_sweep_review(struct coordinator *co, struct request *request) {
    if (coordinator_waited(co, request->started_us, 2))
        go_on(co, request, HINTS_MAYBE);
}

void op_sweep_expired(struct coordinator *co, struct request *request) {
    coordinator_fail(co, request, RD_ENOQUORUM, "the other members did not answer in time");
}

/* ---- beginning ------------------------------------------------------------------------------- */

enum duty op_sweep_duty(const struct coordinator *co, struct resp_slice key) {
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
    go_on(co, request, hint_search_begin(co, request));
}

/* Takes one key off the list. True: it is another node's to sweep. */
static bool sweep_next(struct coordinator *co) {
    struct sweep sweep;
    if (!sweeps_take(&co->core->sweeps, &sweep))
        return false;
    const struct resp_slice key = {sweep.key->bytes, sweep.key->len};
    enum duty duty = op_sweep_duty(co, key);
    if (duty == DUTY_NOW)
        begin_sweep(co, &sweep);
    else if (duty == DUTY_LATER)
        sweeps_add(&co->core->sweeps, key, (enum kind)sweep.kind);
    blob_unref(sweep.key);
    return duty == DUTY_NONE;
}

void op_sweep_tick(struct coordinator *co) {
    if (co->sweeping || sweeps_await_parts(&co->core->sweeps, co->core->now.mono_us))
        return;
    for (unsigned passed = 0; passed < MOST_PASSED && sweep_next(co);)
        passed++;
}
