/* Keys that are to be swept. See sweeps.h. */
#include "replication/core/sweeps.h"

void sweeps_add(struct sweeps *sweeps, struct resp_slice key, enum kind kind) {
    struct sweep sweep = {.kind = (uint8_t)kind};
    for (uint32_t i = 0; i < sweeps->count; i++) {
        const struct sweep *at = &sweeps->items[(sweeps->first + i) % SWEEPS_MOST];
        if (at->kind == sweep.kind &&
            resp_slice_compare((struct resp_slice){at->key->bytes, at->key->len}, key) == 0)
            return;
    }
    if (sweeps->count < SWEEPS_MOST && blob_new(key.data, key.len, &sweep.key) == RD_OK)
        sweeps->items[(sweeps->first + sweeps->count++) % SWEEPS_MOST] = sweep;
}

bool sweeps_take(struct sweeps *sweeps, struct sweep *out) {
    if (sweeps->count == 0)
        return false;
    *out = sweeps->items[sweeps->first];
    sweeps->first = (sweeps->first + 1) % SWEEPS_MOST;
    sweeps->count--;
    return true;
}

void sweeps_free(struct sweeps *sweeps) {
    for (struct sweep sweep; sweeps_take(sweeps, &sweep);)
        blob_unref(sweep.key);
}
