/* Samples and scores. See victims.h. */
#include "replication/eviction/victims.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/object.h"

struct sampled {
    uint64_t score; /* the lowest goes first */
    uint64_t lot;   /* decides between equal ones */
    const struct key_record *record;
};

void victims_clear(struct victims *victims) {
    while (victims->count > 0) {
        blob_unref(victims->items[--victims->count].key);
    }
}

static bool evicts_lasting_keys(enum eviction_policy policy) {
    return policy == POLICY_ALLKEYS_LRU || policy == POLICY_ALLKEYS_LFU ||
           policy == POLICY_ALLKEYS_LRM || policy == POLICY_ALLKEYS_RANDOM;
}

uint64_t victims_possible(const struct key_usage *usage, const struct size_limit *limit) {
    const uint32_t *listed = key_usage_sums(usage, limit->database)->listed;
    if (limit->policy == POLICY_NOEVICTION) {
        return 0;
    }
    return (uint64_t)listed[KEYS_EXPIRING] +
           (evicts_lasting_keys(limit->policy) ? listed[KEYS_LASTING] : 0);
}

static uint64_t score_of(const struct key_record *record, enum eviction_policy policy,
                         uint64_t wall_ms) {
    if (expiry_passed(record->row.expires_ms, wall_ms)) {
        return 0;
    }
    switch (policy) {
    case POLICY_ALLKEYS_LRU:
    case POLICY_VOLATILE_LRU:
        return record->used_ms;
    case POLICY_ALLKEYS_LFU:
    case POLICY_VOLATILE_LFU: /* when its frequency will have decayed to 0 */
        return record->used_ms + (uint64_t)record->frequency * KEY_USAGE_DECAY_MS;
    case POLICY_ALLKEYS_LRM:
    case POLICY_VOLATILE_LRM:
        return record->row.written_ms;
    case POLICY_VOLATILE_TTL:
        return record->row.expires_ms;
    default:
        return 1;
    }
}

static int compare(const void *left, const void *right) {
    const struct sampled *a = left;
    const struct sampled *b = right;
    if (a->score != b->score) {
        return a->score < b->score ? -1 : 1;
    }
    return (a->lot > b->lot) - (a->lot < b->lot);
}

/* A small cache is looked at whole. */
static void draw(struct victims *victims, const struct key_usage *usage,
                 const struct size_limit *limit, uint64_t wall_ms, struct prng *prng) {
    struct sampled sample[VICTIMS_SAMPLED];
    struct key_record *records[VICTIMS_SAMPLED];
    const enum key_list last = evicts_lasting_keys(limit->policy) ? KEYS_LASTING : KEYS_EXPIRING;
    const size_t count =
        key_usage_sample(usage, limit->database, KEYS_EXPIRING, last,
                         least(victims_possible(usage, limit), VICTIMS_SAMPLED), prng, records);
    for (size_t i = 0; i < count; i++) {
        const struct key_record *record = records[i];
        sample[i] =
            (struct sampled){score_of(record, limit->policy, wall_ms), prng_u64(prng), record};
    }
    qsort(sample, count, sizeof(*sample), compare);
    for (size_t i = (count * VICTIMS_KEPT + VICTIMS_SAMPLED - 1) / VICTIMS_SAMPLED; i > 0; i--) {
        const struct key_record *record = sample[i - 1].record;
        if (blob_new(record->key, record->key_len, &victims->items[victims->count].key) == RD_OK) {
            victims->items[victims->count++].used_ms = record->used_ms;
        }
    }
}

static struct key_record *take_drawn(struct victims *victims, const struct key_usage *usage,
                                     const struct size_limit *limit) {
    while (victims->count > 0) {
        struct blob *key = victims->items[--victims->count].key;
        struct key_record *record =
            key_usage_find(usage, (struct resp_slice){key->bytes, key->len});
        blob_unref(key);
        if (record != NULL && record->used_ms == victims->items[victims->count].used_ms &&
            (record->list == KEYS_EXPIRING ||
             (record->list == KEYS_LASTING && evicts_lasting_keys(limit->policy)))) {
            return record;
        }
    }
    return NULL;
}

struct key_record *victims_take(struct victims *victims, const struct key_usage *usage,
                                const struct size_limit *limit, uint64_t wall_ms,
                                struct prng *prng) {
    struct key_record *record = take_drawn(victims, usage, limit);
    if (record == NULL) {
        draw(victims, usage, limit, wall_ms, prng);
        record = take_drawn(victims, usage, limit);
    }
    return record;
}
