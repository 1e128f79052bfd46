/* Writes and full disks. See disk_space.h. */
#include "replication/requests/write/disk_space.h"

#include <string.h>

#include "base/bounds.h"

bool disk_space_has_quorum(const struct coordinator *co, uint16_t partition, uint32_t w) {
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = placement_near(co->placement, partition, homes);
    uint32_t full = 0;
    uint32_t with_space = 0;
    for (size_t i = 0; i < count; i++) {
        if (peers_is_full(co->peers, homes[i])) {
            full++;
        } else {
            with_space += coordinator_healthy(co, homes[i]);
        }
    }
    return full == 0 || with_space >= least(most(w, co->core->conf.w), count);
}

/* All nodes have to choose the same one for a key, so a client's own W does not count. */
void disk_space_sort(const struct coordinator *co, const struct request *request, uint16_t *homes,
                     size_t count) {
    uint16_t full[PREFLIST_MAX_N];
    size_t kept = 0;
    if (!disk_space_is_short(co) || !disk_space_has_quorum(co, request->partition, 0)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (peers_is_full(co->peers, homes[i])) {
            full[i - kept] = homes[i];
        } else {
            homes[kept++] = homes[i];
        }
    }
    memcpy(homes + kept, full, (count - kept) * sizeof(*homes));
}

bool disk_space_refuses(const struct coordinator *co, uint16_t partition, uint32_t w) {
    return co->core->disk_state == DISK_FULL || !disk_space_has_quorum(co, partition, w);
}

bool disk_space_is_spent(const struct coordinator *co, uint16_t partition) {
    uint16_t homes[PREFLIST_MAX_N];
    for (size_t i = placement_near(co->placement, partition, homes); i > 0; i--) {
        const uint16_t home = homes[i - 1];
        if (home != MEMBER_SELF && peers_is_full(co->peers, home) &&
            co->peers->peers[home].is_reserve_spent) {
            return true;
        }
    }
    return co->core->is_reserve_spent;
}
