/* Judges a layout by its numbers alone. See quorum_warnings.h. */
#include "replication/values/quorum_warnings.h"

#include <stdio.h>

#include "base/bounds.h"

#define NAME_BYTES 48 /* of a region, so that a sentence fits */

static bool applies(const struct quorum_layout *layout, enum quorum_warning kind) {
    const uint64_t r = least(layout->r, layout->replicas);
    const uint64_t w = least(layout->w, layout->replicas);
    if (layout->replicas == 0) {
        return kind == QUORUM_NO_REPLICA;
    }
    return (kind == QUORUM_ONE_COPY && w == 1 && (layout->nodes > 1 || layout->region != NULL)) ||
           (kind == QUORUM_READS_MISS && r + w <= layout->replicas) ||
           (kind == QUORUM_WRITES_MISS && w + w <= layout->replicas);
}

static const char *advise_on_one_replica(const struct quorum_layout *layout) {
    if (layout->region != NULL) {
        return "If clients write there, it needs three nodes, and three replicas from DYNCLUSTER "
               "REPLICAS";
    }
    return layout->n > 1 ? "Add nodes" : "With three nodes, send DYNCLUSTER REPLICAS 3";
}

bool quorum_warnings_find(const struct quorum_layout *layout, enum quorum_warning kind,
                          char out[QUORUM_WARNING_BYTES]) {
    char who[NAME_BYTES + 8] = "The cluster";
    if (!applies(layout, kind)) {
        return false;
    }
    if (layout->region != NULL) {
        (void)snprintf(who, sizeof who, "Region %.*s", NAME_BYTES, layout->region);
    }
    if (kind == QUORUM_NO_REPLICA) {
        (void)snprintf(out, QUORUM_WARNING_BYTES,
                       "%s has no replica of its own, so its requests wait for another region, and "
                       "fail while it is cut off. DYNCLUSTER REPLICAS gives it some",
                       who);
    } else if (kind == QUORUM_ONE_COPY && layout->replicas == 1) {
        (void)snprintf(
            out, QUORUM_WARNING_BYTES,
            "%s has one replica of each key, so one lost disk loses acknowledged writes. "
            "%s",
            who, advise_on_one_replica(layout));
    } else if (kind == QUORUM_ONE_COPY) {
        (void)snprintf(out, QUORUM_WARNING_BYTES,
                       "%s has W=1, so one lost disk can lose acknowledged writes. Raise "
                       "write-quorum",
                       who);
    } else if (kind == QUORUM_READS_MISS) {
        (void)snprintf(out, QUORUM_WARNING_BYTES,
                       "%s has R=%u and W=%u for %u replicas, so a read can miss an acknowledged "
                       "write. Raise read-quorum or write-quorum until their sum is above %u",
                       who, layout->r, layout->w, layout->replicas, layout->replicas);
    } else {
        (void)snprintf(out, QUORUM_WARNING_BYTES,
                       "%s has W=%u for %u replicas, so a SET can leave an earlier value as a "
                       "sibling. Raise write-quorum to %u",
                       who, layout->w, layout->replicas, (layout->replicas / 2) + 1);
    }
    return true;
}
