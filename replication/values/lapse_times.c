/* The times of the fields of long hashes. See lapse_times.h. */
#include "replication/values/lapse_times.h"

#include "base/hash.h"
#include "replication/values/floors.h"
#include "replication/values/lapse.h"

void lapse_times_free(struct lapse_times *kept) {
    for (size_t i = 0; i < LAPSE_TIMES_MOST; i++)
        blob_unref(kept->items[i].times);
    *kept = (struct lapse_times){0};
}

/* Names the base, and the EXPIREs that its fields go by now. */
static uint64_t name_of(const struct bundle *bundle) {
    const size_t len = bundle_is_layered(bundle) ? bundle->layers.base_len : bundle->row->len;
    uint64_t expires = 0;
    for (uint32_t i = 0; i < bundle->ttl_count; i++)
        expires += sibling_is_floors(&bundle->ttls[i]) ? 0 : sibling_digest(&bundle->ttls[i]);
    return hash_xxh64(bundle->row->bytes + len - sizeof(uint64_t), sizeof(uint64_t), expires);
}

void lapse_times_offer(struct lapse_times *kept, const struct object *object, uint64_t wall_ms) {
    struct bundle *bundle = object->bundle;
    if (bundle == NULL || bundle->own == 0 || kept == NULL || bundle->times != NULL ||
        (bundle->base_count < LAPSE_TIMES_LEAST_FIELDS && !kept->takes_short))
        return;
    const uint64_t name = name_of(bundle);
    size_t at = 0, oldest = 0;
    for (; at < LAPSE_TIMES_MOST; at++) {
        const struct blob *times = kept->items[at].times;
        if (times != NULL && kept->items[at].name == name && times->len == lapse_list_bytes(bundle))
            break;
        oldest = kept->items[at].used < kept->items[oldest].used ? at : oldest;
    }
    if (at == LAPSE_TIMES_MOST) {
        struct blob *times;
        if (bundle_is_alive(bundle, wall_ms) || lapse_list_times(object, &times) != RD_OK)
            return;
        at = oldest;
        blob_unref(kept->items[at].times);
        kept->items[at].name = name;
        kept->items[at].times = times;
    }
    kept->items[at].used = ++kept->uses;
    bundle->times = blob_ref(kept->items[at].times);
}
