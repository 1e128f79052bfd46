/* Expiries of keys that may have two names. See twin_expiries.h. */
#include "replication/reap/twin_expiries.h"

#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"

#define REMEMBERED_MS 10000    /* a copy that arrives 5 s after its expiry is still announced */
#define MOST_BYTES (32U << 20) /* beyond these an event may come twice */

void twin_expiries_free(struct twin_expiries *twins) {
    key_deadlines_free(&twins->announced);
}

uint16_t twin_expiries_announcer(const struct coordinator *co, uint16_t slot) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count =
        placement_homes(co->placement, slot_partition(slot, co->core->conf.partitions), homes);
    for (size_t i = 0; i < count; i++) {
        if (!member_is_filling(&co->members->items[homes[i]]) &&
            (homes[i] == MEMBER_SELF ||
             (peers_healthy(co->peers, homes[i]) && peers_reachable(co->peers, homes[i])))) {
            return homes[i];
        }
    }
    return MEMBER_NONE;
}

static uint64_t mono_ms(const struct twin_expiries *twins) {
    return twins->co->core->now.mono_us / 1000;
}

bool twin_expiries_is_new(struct twin_expiries *twins, const struct expiry_event *event) {
    const uint64_t seed = twins->co->core->conf.hash_secret;
    const struct resp_slice name = database_shown(event->key);
    const uint64_t parts[] = {hash_xxh64(name.data, name.len, seed), database_selected(event->key),
                              event->at_ms, event->of_field};
    const uint64_t hash = hash_xxh64(parts, sizeof parts, seed);
    const struct resp_slice id = {(const uint8_t *)&hash, sizeof hash};
    if (key_deadlines_of(&twins->announced, id) != KEY_DEADLINES_NEVER) {
        return false;
    }
    if (twins->announced.bytes < MOST_BYTES) {
        (void)key_deadlines_set(&twins->announced, id, mono_ms(twins) + REMEMBERED_MS);
    }
    return true;
}

bool twin_expiries_keep(struct twin_expiries *twins, const struct expiry_event *event) {
    const struct coordinator *co = twins->co;
    const uint32_t database = database_selected(event->key);
    if (co->core->least_grace_ms == 0 || database == 0) {
        return true;
    }
    const uint16_t member = twin_expiries_announcer(co, database_slot(database));
    const struct wire_msg msg = {.kind = WIRE_EXPIRED,
                                 .expired = {event->key, event->at_ms, event->of_field}};
    const bool is_passed =
        member != MEMBER_SELF && member != MEMBER_NONE && peers_say(co->peers, member, &msg);
    return !is_passed && twin_expiries_is_new(twins, event);
}

void twin_expiries_tick(struct twin_expiries *twins) {
    uint64_t at_ms = 0;
    struct blob *id = NULL;
    while ((id = key_deadlines_take(&twins->announced, mono_ms(twins), &at_ms)) != NULL) {
        blob_unref(id);
    }
}
