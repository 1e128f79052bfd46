/* Expiry of collections. See lifetime.h. */
#include "replication/values/lifetime.h"

#include <string.h>

#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/values/floors.h"
#include "replication/version/varint.h"

#define AT_ONCE 64 /* elements of a bundle */

struct lifetimes lifetimes_of(const struct object *object) {
    struct lifetimes out; /* not zeroed: it is large, and mostly stays empty */
    out.count = 0;
    if (object->bundle != NULL) {
        for (; out.count < object->bundle->ttl_count; out.count++)
            out.ttls[out.count] = &object->bundle->ttls[out.count];
        return out;
    }
    for (uint32_t i = 0; i < object->count && out.count < LIFETIME_MOST; i++)
        if (object->siblings[i].kind == KIND_TTL)
            out.ttls[out.count++] = &object->siblings[i];
    return out;
}

const struct sibling *lifetimes_newest(const struct lifetimes *lifetimes) {
    for (uint32_t i = 0; i < lifetimes->count; i++)
        if (!sibling_is_floors(lifetimes->ttls[i]))
            return lifetimes->ttls[i];
    return NULL;
}

/* The vector is read where it lies: nothing is allocated. */
uint64_t lifetime_seen(const struct sibling *ttl, const struct actor *actor) {
    const struct blob *vector = ttl->value;
    size_t at = 0;
    uint64_t count;
    struct dot entry;
    if (varint_get(vector->bytes, vector->len, &at, &count) != RD_OK)
        return 0;
    for (uint64_t i = 0; i < count; i++) {
        if (dot_read(vector->bytes, vector->len, &at, &entry) != RD_OK)
            return 0;
        if (actor_compare(&entry.actor, actor) == 0)
            return entry.counter;
    }
    return 0;
}

bool lifetime_covers(const struct sibling *ttl, const struct dot *dot) {
    const uint64_t seen = lifetime_seen(ttl, &dot->actor);
    return seen > 0 && dot->counter <= seen;
}

uint64_t lifetime_ms(const struct lifetimes *lifetimes, const struct sibling *sibling) {
    if (sibling->kind == KIND_TTL)
        return sibling->key_expires_ms;
    uint64_t own_ms = sibling->kind == KIND_STRING ? 0 : sibling->expires_ms;
    for (uint32_t i = 0; i < lifetimes->count; i++)
        if (lifetime_covers(lifetimes->ttls[i], &sibling->dot))
            return lifetime_earlier(lifetimes->ttls[i]->key_expires_ms, own_ms);
    return lifetime_earlier(sibling->key_expires_ms, sibling->expires_ms);
}

bool lifetime_is_over(const struct lifetimes *lifetimes, const struct sibling *sibling,
                      uint64_t wall_ms) {
    return sibling->value == NULL || expiry_passed(lifetime_ms(lifetimes, sibling), wall_ms);
}

/* True if the listed times (lapse_list_times) tell that the elements of the base were written
 * while the key had the same expiry as with the newest one. */
static bool base_shares_key_expiry(const struct bundle *bundle) {
    uint64_t shared;
    if (bundle->times == NULL)
        return false;
    memcpy(&shared, bundle->times->bytes + bundle->times->len - sizeof shared, sizeof shared);
    return shared == bundle->newest.key_expires_ms;
}

/* True if all elements were written while the key had one and the same expiry. */
static bool share_key_expiry(const struct bundle *bundle) {
    struct bundle_element some[AT_ONCE];
    const bool base_shares = base_shares_key_expiry(bundle);
    bool same = true;
    for (uint32_t at = 0, count; at < bundle->count && same; at += count) {
        const struct piece_of_row piece = bundle_piece(bundle, at);
        count = piece.end - at;
        if (base_shares && piece.len == 0)
            continue;
        count = (uint32_t)least(AT_ONCE, count);
        bundle_at_many(bundle, at, count, some);
        for (uint32_t i = 0; i < count; i++)
            same &= some[i].key_expires_ms == bundle->newest.key_expires_ms;
    }
    return same;
}

/* The expiry that the key had when its newest living element was written; 0 if none is alive. */
static uint64_t expiry_of_newest(const struct object *object, const struct lifetimes *lifetimes,
                                 uint64_t wall_ms) {
    const struct bundle *bundle = object->bundle;
    struct sibling newest = {.stamp = 0};
    if (bundle_is_alive(bundle, wall_ms) ||
        !expiry_passed(lifetime_ms(lifetimes, &bundle->newest), wall_ms) ||
        (!expiry_passed(bundle->last_ms, wall_ms) && share_key_expiry(bundle)))
        return bundle->newest.key_expires_ms;
    for (uint32_t i = 0; i < bundle->count; i++) {
        struct bundle_element element;
        bundle_at(bundle, i, &element);
        struct sibling sibling = bundle_sibling(bundle, &object->version, &element);
        if (!expiry_passed(lifetime_ms(lifetimes, &sibling), wall_ms) &&
            (newest.stamp == 0 || sibling_compare(&sibling, &newest) < 0))
            newest = sibling;
    }
    return newest.key_expires_ms;
}

uint64_t lifetime_of_key(const struct object *object, uint64_t wall_ms) {
    const struct sibling *winner =
        object->collection != NULL ? object_winner(object, wall_ms) : NULL;
    if (winner != NULL && winner->kind != KIND_STRING)
        return collection_expires_ms(object->collection);
    const struct bundle *bundle = object->bundle;
    if (bundle != NULL && bundle->ttl_count == 0 && bundle_is_alive(bundle, wall_ms))
        return bundle->newest.key_expires_ms;
    struct lifetimes lifetimes = lifetimes_of(object);
    for (uint32_t i = 0; i < lifetimes.count; i++)
        if (!expiry_passed(lifetimes.ttls[i]->key_expires_ms, wall_ms))
            return lifetimes.ttls[i]->key_expires_ms;
    if (object->bundle != NULL)
        return expiry_of_newest(object, &lifetimes, wall_ms);
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        if (!lifetime_is_over(&lifetimes, sibling, wall_ms))
            return sibling->kind == KIND_STRING ? sibling->expires_ms : sibling->key_expires_ms;
    }
    return 0;
}

/* Of an object without a bundle, as first_ms of one; 0 also unless its siblings are the elements of
 * one collection without expiries of their own, or one counter. */
static uint64_t first_of_spread(const struct object *object) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    const struct sibling *one = NULL;
    uint64_t first_ms = 0;
    uint32_t bases = 0;
    for (const struct sibling *at = object->siblings; at < object->siblings + object->count; at++) {
        if (!sibling_is_floors(at))
            first_ms = lifetime_earlier(first_ms, lifetime_ms(&lifetimes, at));
        if (at->kind == KIND_TTL)
            continue;
        one = one != NULL ? one : at;
        bases += at->kind == KIND_STRING && !at->part;
        if (at->kind != one->kind || at->value == NULL || bases > 1 ||
            (at->kind != KIND_STRING && at->expires_ms != 0))
            return 0;
    }
    return one != NULL ? first_ms : 0;
}

/* True if a client has given the key that expiry: by the newest EXPIRE, or else with the value of a
 * string. An element that has it may only have inherited it. */
static bool is_intended(const struct object *object, uint64_t ms) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    const struct sibling *expire = lifetimes_newest(&lifetimes);
    if (expire != NULL)
        return expire->key_expires_ms == ms;
    for (uint32_t i = 0; object->bundle == NULL && i < object->count; i++)
        if (object->siblings[i].kind == KIND_STRING && !object->siblings[i].part)
            return object->siblings[i].expires_ms == ms;
    return false;
}

/* True of an object without a bundle whose siblings are strings that expire at one time, or never,
 * as those of most counters do. */
static bool are_strings_of_one_expiry(const struct object *object) {
    const struct sibling *first = object->siblings;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &first[i];
        if (at->kind != KIND_STRING || at->value == NULL || at->expires_ms != first->expires_ms)
            return false;
    }
    return object->count > 0;
}

uint64_t lifetime_early_ms(const struct object *object, uint64_t wall_ms) {
    if (object->collection != NULL && object->collection->summary.kinds != 0) {
        const uint64_t early_ms =
            object_count_values(object) == 0 ? collection_early_ms(object->collection) : 0;
        return expiry_passed(early_ms, wall_ms) ? 0 : early_ms;
    }
    const struct bundle *bundle = object->bundle;
    if (object->count < 2 || (bundle != NULL ? bundle->own > 0 : are_strings_of_one_expiry(object)))
        return 0;
    const uint64_t first_ms = bundle != NULL ? bundle->first_ms : first_of_spread(object);
    if (first_ms == 0 || expiry_passed(first_ms, wall_ms))
        return 0;
    const uint64_t last_ms = lifetime_last_ms(object);
    return first_ms != last_ms && is_intended(object, last_ms) ? first_ms : 0;
}

uint64_t lifetime_last_ms(const struct object *object) {
    if (object->bundle != NULL)
        return object->bundle->last_ms;
    if (object->collection == NULL && are_strings_of_one_expiry(object))
        return object->siblings[0].expires_ms;
    struct lifetimes lifetimes = lifetimes_of(object);
    uint64_t last = most(1, object->collection != NULL ? object->collection->expiry.last_ms : 0);
    if (last == UINT64_MAX)
        return 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        uint64_t over_ms = lifetime_ms(&lifetimes, sibling);
        if (sibling->kind == KIND_TTL || (sibling->value == NULL && over_ms == 0))
            continue;
        if (over_ms == 0)
            return 0;
        if (over_ms > last)
            last = over_ms;
    }
    return last;
}
