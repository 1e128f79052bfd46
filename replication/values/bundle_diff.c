/* Where two bundles differ. See bundle.h.
 *
 * An element says by itself where it ends, so runs of equal bytes are runs of equal elements, and
 * those that have stayed are passed without being read. */
#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/values/bytes.h"

/* How many of the next elements are the same in both. */
static uint32_t count_same(const struct bundle_diff *diff) {
    const struct resp_slice old = bundle_run(diff->old, diff->old_at, diff->old->count);
    const struct resp_slice now = bundle_run(diff->now, diff->now_at, diff->now->count);
    const size_t len = bytes_common_len(old.data, now.data, least(old.len, now.len));
    uint32_t low = 0;
    uint32_t high =
        (uint32_t)least(diff->old->count - diff->old_at, diff->now->count - diff->now_at);
    if (len == old.len && len == now.len)
        return high;
    while (low < high) {
        uint32_t middle = high - (high - low) / 2;
        if (bundle_run(diff->old, diff->old_at, diff->old_at + middle).len <= len)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

bool bundle_diff_next(struct bundle_diff *diff, struct bundle_difference *out) {
    const uint32_t same = count_same(diff);
    *out = (struct bundle_difference){
        .same = same, .same_bytes = bundle_run(diff->old, diff->old_at, diff->old_at + same).len};
    const uint32_t old_at = diff->old_at += same, now_at = diff->now_at += same;
    bool drops = old_at < diff->old->count, adds = now_at < diff->now->count;
    if (drops && adds) {
        int order =
            resp_slice_compare(bundle_name(diff->old, old_at), bundle_name(diff->now, now_at));
        drops = order <= 0;
        adds = order >= 0;
    }
    if (drops || adds)
        out->name = drops ? bundle_name(diff->old, old_at) : bundle_name(diff->now, now_at);
    diff->old_at += drops;
    diff->now_at += adds;
    out->dropped_bytes = bundle_run(diff->old, old_at, diff->old_at).len;
    out->added_bytes = bundle_run(diff->now, now_at, diff->now_at).len;
    return drops || adds;
}
