/* Renewals, until they become turns. See op_renew.h. */
#include "replication/requests/op_renew.h"

#include "base/bounds.h"
#include "replication/requests/coordinator.h"

/* In one tick. Most keys that are looked at are the duty of another home. */
#define MOST_LOOKED_AT 1024
#define MOST_BEGUN 128

/* False: there is no room for it now. */
static bool begin_renewal(struct coordinator *co, struct blob *key) {
    const struct requester from = {.kind = FROM_REQUEST};
    struct request *request;
    if (coordinator_open(co, REQUEST_RMW, &from, key->bytes, key->len, &request) != RD_OK)
        return false;
    request->order.rmw = blob_ref(key); /* nobody computes it */
    request->order.w = co->core->conf.w;
    if (op_rmw_make(co, request) != RD_OK) {
        coordinator_finish(co, request, NULL);
        return false;
    }
    request->rmw->renews = request->rmw->alone = true;
    op_rmw_start(co, request);
    return true;
}

void op_renew_tick(struct coordinator *co) {
    struct renewals *renewals = &co->core->renewals;
    unsigned begun = 0;
    for (size_t left = least(renewals->count, MOST_LOOKED_AT); left > 0 && begun < MOST_BEGUN;
         left--) {
        struct blob *key = renewals_take(renewals);
        if (key == NULL)
            return;
        const struct resp_slice name = {key->bytes, key->len};
        const enum duty duty = op_sweep_duty(co, name);
        begun += duty == DUTY_NOW;
        if (duty == DUTY_LATER || (duty == DUTY_NOW && !begin_renewal(co, key)))
            renewals_add(renewals, name);
        blob_unref(key);
    }
}
