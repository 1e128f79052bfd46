/* sim/outages: see outages.h. */
#include "sim/world/outages.h"

#include "base/bounds.h"

void outages_note(struct history *history, uint32_t node, uint64_t since_us) {
    for (size_t i = 0; since_us != UINT64_MAX && i < history->count; i++) {
        struct op *op = history->ops[i];
        if (!op->is_strict && (!op->answered || op->answered_us >= since_us)) {
            op->outages |= UINT64_C(1) << node;
        }
    }
}

void outages_discount(struct history *history, uint32_t w) {
    for (size_t i = 0; i < history->count; i++) {
        struct op *op = history->ops[i];
        const bool writes =
            op->kind == CLIENT_WRITE || op->kind == CLIENT_RMW || op->kind == CLIENT_FLUSH;
        const uint64_t copies = least(op->w > 0 ? op->w : w, op->homes > 0 ? op->homes : 1);
        op->stand_ins += writes || op->monotonic ? outages_count(op) : 0;
        if (writes && op->answered && op->err == RD_OK && outages_count(op) >= copies) {
            op->err = RD_EUNKNOWN;
            op->discounted = true;
        }
    }
}
