/* Where two bundles differ. See bundle.h.
 *
 * An element says by itself where it ends, so runs of equal bytes are runs of equal elements, and
 * those that have stayed are passed without being read. Where one row has grown from the other
 * they are the same memory, and are not even compared. */
#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/version/bytes.h"

/* How many of the next `count` elements, which are of one piece in each, are the same in both. */
static uint32_t count_same(const struct bundle_diff *diff, uint32_t count) {
    const struct resp_slice old = bundle_run(diff->old, diff->old_at, diff->old_at + count);
    const struct resp_slice now = bundle_run(diff->now, diff->now_at, diff->now_at + count);
    const size_t len = bytes_common_len(old.data, now.data, least(old.len, now.len));
    uint32_t low = 0, high = count;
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

/* Passes the elements that are the same in both, and adds them to `*out`. */
static void pass_same(struct bundle_diff *diff, struct bundle_difference *out) {
    while (diff->old_at < diff->old->count && diff->now_at < diff->now->count) {
        const struct piece_of_row old = bundle_piece(diff->old, diff->old_at);
        const struct piece_of_row now = bundle_piece(diff->now, diff->now_at);
        const uint32_t count = (uint32_t)least(old.end - diff->old_at, now.end - diff->now_at);
        const bool is_shared = bundle_start_in_piece(diff->old, &old, diff->old_at) ==
                               bundle_start_in_piece(diff->now, &now, diff->now_at);
        const uint32_t same = is_shared ? count : count_same(diff, count);
        out->same += same;
        if (same > 0)
            out->same_bytes += bundle_run(diff->old, diff->old_at, diff->old_at + same).len;
        diff->old_at += same;
        diff->now_at += same;
        if (same < count)
            return;
    }
}

bool bundle_diff_next(struct bundle_diff *diff, struct bundle_difference *out) {
    *out = (struct bundle_difference){0};
    pass_same(diff, out);
    const uint32_t old_at = diff->old_at, now_at = diff->now_at;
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
    out->dropped_bytes = bundle_bytes(diff->old, old_at, diff->old_at);
    out->added_bytes = bundle_bytes(diff->now, now_at, diff->now_at);
    return drops || adds;
}
