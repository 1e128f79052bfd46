/* Two generations of ids, of which the older is dropped as a whole. See recent_expiries.h. */
#include "replication/core/due/recent_expiries.h"

#include "base/bounds.h"

#define MOST_IDS 750000 /* of a generation: they fit into 2^20 slots */

void recent_expiries_init(struct recent_expiries *recent, uint64_t seed) {
    *recent = (struct recent_expiries){.young.ids.seed = seed, .old.ids.seed = seed};
}

void recent_expiries_free(struct recent_expiries *recent) {
    id_set_clear(&recent->young.ids);
    id_set_clear(&recent->old.ids);
}

bool recent_expiries_has(const struct recent_expiries *recent, uint64_t id) {
    return id_set_has(&recent->young.ids, id) || id_set_has(&recent->old.ids, id);
}

static void turn(struct recent_expiries *recent) {
    id_set_clear(&recent->old.ids);
    recent->forgotten_ms = most(recent->forgotten_ms, recent->old.last_ms);
    recent->old = recent->young;
    recent->young = (struct expiry_generation){.ids.seed = recent->old.ids.seed};
    recent->turned_us = 0;
}

void recent_expiries_add(struct recent_expiries *recent, uint64_t id, uint64_t at_ms) {
    if (recent->young.ids.count >= MOST_IDS) {
        turn(recent);
    }
    (void)id_set_add(&recent->young.ids, id);
    recent->young.last_ms = most(recent->young.last_ms, at_ms);
}

void recent_expiries_tick(struct recent_expiries *recent, uint64_t mono_us) {
    if (recent->turned_us == 0) {
        recent->turned_us = mono_us;
    } else if (mono_us - recent->turned_us >= RECENT_EXPIRIES_US) {
        turn(recent);
    }
}
