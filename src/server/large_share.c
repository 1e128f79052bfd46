/* The share of large values; see large_share.h.
 *
 * Invariant: neither `rest_us` nor `next_us` lies more than LARGE_SHARE_MOST_US ahead, so a flood
 * of large values is not paid for long after it has ended. */
#include "server/large_share.h"

#include <assert.h>

#include "base/bounds.h"

void large_share_begin(struct large_share *share, uint64_t now_us) {
    share->begun_us = share->large_bytes > 0 ? now_us : 0;
}

static void end_large(struct large_share *share, uint64_t now_us) {
    assert(share->percent >= 1 && share->percent <= 100);
    uint64_t took_us = now_us - share->begun_us;
    uint64_t from_us = most(share->rest_us, share->begun_us);
    share->rest_us = least(from_us + took_us * 100 / share->percent, now_us + LARGE_SHARE_MOST_US);
    share->us_per_mb = took_us * LARGE_SHARE_BYTES / share->large_bytes;
    share->quiet_us += took_us; /* small writes could not be stored meanwhile */
    share->large_bytes = share->begun_us = 0;
}

void large_share_end(struct large_share *share, uint64_t now_us) {
    if (share->begun_us != 0) {
        end_large(share, now_us);
    }
    if (share->small_seen != share->small_rows) {
        uint64_t more_us = (share->small_rows - share->small_seen) * LARGE_SHARE_QUIET_ROW_US;
        share->quiet_us = least(most(share->quiet_us + more_us, now_us + LARGE_SHARE_QUIET_US),
                                now_us + LARGE_SHARE_QUIET_MOST_US);
        share->small_seen = share->small_rows;
    }
}

static bool must_wait(const struct large_share *share, uint64_t now_us) {
    bool storing = share->begun_us != 0;
    bool has_small = (storing ? share->begun_us : now_us) < share->quiet_us;
    return share->percent < 100 && has_small &&
           (storing || now_us < share->rest_us || now_us < share->next_us);
}

bool large_share_admit(struct large_share *share, uint64_t bytes, uint64_t since_us,
                       uint64_t now_us) {
    uint64_t most_us = least(bytes * 1000000 / LARGE_SHARE_LEAST_BYTES_PER_S, LARGE_SHARE_MOST_US);
    if (must_wait(share, now_us) && now_us < since_us + most_us) {
        return false;
    }
    uint64_t expected_us = bytes * share->us_per_mb / LARGE_SHARE_BYTES;
    share->next_us = now_us + least(expected_us * 100 / share->percent, LARGE_SHARE_MOST_US);
    return true;
}
