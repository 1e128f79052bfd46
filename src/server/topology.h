/* The cluster as cluster-aware clients want to see it: members, and runs of slots that the same nodes hold.
 *
 * Computed from the node's members and preference lists when one of them has changed since the last look; replies that
 * are long can be kept here until then.
 */
#ifndef RD_SERVER_TOPOLOGY_H
#define RD_SERVER_TOPOLOGY_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "replication/node/node.h"
#include "replication/values/ring/preflist.h"

/* Slots whose home nodes are the same in the same order: the first healthy home first, then as
 * preferred. With cluster-client-port the first one alone. */
struct topology_range {
    uint16_t first_slot, last_slot;
    uint16_t node_count;
    uint16_t nodes[PREFLIST_MAX_N]; /* indices of topology_member */
};

enum topology_reply {
    TOPOLOGY_SLOTS,
    TOPOLOGY_TLS_SLOTS, /* with the ports for TLS */
    TOPOLOGY_SHARDS,
    TOPOLOGY_REPLIES
};

struct topology; /* opaque */

/* Makes an empty topology. Error: RD_ENOMEM. Free with topology_free. */
enum rd_err topology_new(struct topology **out);

/* Frees and nulls. */
void topology_free(struct topology **topology);

/* Looks at `node` and computes what has changed. Error: RD_ENOMEM, as it was before. */
enum rd_err topology_update(struct topology *topology, const struct node *node, struct instant now);

/* The members in order of id, as of the last update. Borrowed until the next. */
const struct member_view *topology_members(const struct topology *topology, size_t *count);

/* True if clients are told of the member with this index: it has not been removed, and is in this
 * node's region or has slots that this region lacks. */
bool topology_shows(const struct topology *topology, size_t member);

/* The ranges in order of slot, as of the last update. Borrowed until the next. */
const struct topology_range *topology_ranges(const struct topology *topology, size_t *count);

/* The first run of slots at or behind `from` that this node is master of; false: there is none. Runs that are up to `slack` slots apart count as one, so
 * that others may be master of some of its slots. */
bool topology_own_slots(const struct topology *topology, uint16_t from, uint32_t slack,
                        uint16_t *first, uint16_t *last);

/* True if this node is master of the slot. */
bool topology_owns(const struct topology *topology, uint16_t slot);

/* A place to keep an encoded reply in `proto` (2 or 3); empty after every change. Borrowed. */
struct buf *topology_kept(struct topology *topology, enum topology_reply which, int proto);

#endif
