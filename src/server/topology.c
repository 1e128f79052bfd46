/* Members and slot ranges, recomputed when a fingerprint over all that they depend on has changed.
 *
 * The fingerprint covers each member's identity, addresses, state, status and number of partitions, and so every change of a
 * preference list too, since lists are a function of ids, zones and vnodes.
 */
#include "server/topology.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

struct topology {
    bool known; /* computed at least once */
    uint64_t fingerprint;
    struct member_view *members; /* owned */
    size_t member_count;
    struct topology_range *ranges; /* owned */
    size_t range_count;
    struct buf kept[TOPOLOGY_REPLIES][2];
};

enum rd_err topology_new(struct topology **out) {
    struct topology *topology = calloc(1, sizeof(*topology));
    if (topology == NULL) {
        return RD_ENOMEM;
    }
    *out = topology;
    return RD_OK;
}

void topology_free(struct topology **topology_at) {
    struct topology *topology = *topology_at;
    *topology_at = NULL;
    if (topology == NULL) {
        return;
    }
    for (size_t i = 0; i < TOPOLOGY_REPLIES; i++) {
        buf_free(&topology->kept[i][0]);
        buf_free(&topology->kept[i][1]);
    }
    free(topology->members);
    free(topology->ranges);
    free(topology);
}

static uint64_t mix(uint64_t sum, const void *bytes, size_t len) {
    return hash_xxh64(bytes, len, sum);
}

static uint64_t fingerprint_of(const struct member_view *members, size_t count,
                               uint64_t homes_hash) {
    uint64_t sum = mix(count, &homes_hash, sizeof(homes_hash));
    for (size_t i = 0; i < count; i++) {
        const struct member_view *member = &members[i];
        uint64_t numbers[] = {member->address.port, member->tls_port,    member->cluster_port,
                              member->vnodes,       member->state,       member->status,
                              member->partitions,   member->master_port, member->master_tls_port};
        sum = mix(sum, &member->id, sizeof(member->id));
        sum = mix(sum, member->address.host, strlen(member->address.host));
        sum = mix(sum, member->zone, strlen(member->zone));
        sum = mix(sum, numbers, sizeof(numbers));
    }
    return sum;
}

static bool leads(const struct member_view *member) {
    return member->state == MEMBER_UP && member->status != MEMBER_JOINING;
}

/* Leaves out who was removed and has not been replaced at this place yet, unless nobody else is
 * there. */
static size_t drop_removed(const struct member_view *members, uint16_t *nodes, size_t count) {
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (members[nodes[i]].status != MEMBER_REMOVED) {
            nodes[kept++] = nodes[i];
        }
    }
    return kept > 0 ? kept : count;
}

/* A node is master of some slots and replica of others. Some libraries take it for one or the other as a whole, and would leave masters out when they ask
 * all of them. So where clients are sent to a port that is about masters they are told of no replicas. Member 0 is the node itself. */
static bool shows_masters_only(const struct member_view *members) {
    return members[0].master_port != 0 || members[0].master_tls_port != 0;
}

/* The homes of `partition`, the first healthy one moved to the front. */
static void range_nodes(const struct node *node, const struct member_view *members,
                        uint16_t partition, struct topology_range *out) {
    size_t homes = 0;
    size_t got = node_preflist(node, partition, out->nodes, PREFLIST_MAX_N, &homes);
    size_t count = drop_removed(members, out->nodes, homes < got ? homes : got);
    size_t first = 0;
    while (first < count && !leads(&members[out->nodes[first]])) {
        first++;
    }
    if (first > 0 && first < count) {
        uint16_t healthy = out->nodes[first];
        memmove(out->nodes + 1, out->nodes, first * sizeof(out->nodes[0]));
        out->nodes[0] = healthy;
    }
    out->node_count = (uint16_t)(count > 1 && shows_masters_only(members) ? 1 : count);
}

static int compare_nodes(const struct topology_range *a, const struct topology_range *b) {
    if (a->node_count != b->node_count) {
        return a->node_count < b->node_count ? -1 : 1;
    }
    return memcmp(a->nodes, b->nodes, a->node_count * sizeof(a->nodes[0]));
}

/* One range for each partition, neighbours with the same nodes merged. Error: RD_ENOMEM. */
static enum rd_err compute_ranges(const struct node *node, const struct member_view *members,
                                  struct topology_range **out, size_t *out_count) {
    uint32_t partitions = node_live(node)->conf->partitions;
    struct topology_range *ranges = calloc(partitions, sizeof(*ranges));
    if (ranges == NULL) {
        return RD_ENOMEM;
    }
    size_t count = 0;
    for (uint32_t partition = 0; partition < partitions; partition++) {
        struct topology_range *range = &ranges[count];
        range_nodes(node, members, (uint16_t)partition, range);
        range->first_slot = slot_first((uint16_t)partition, partitions);
        range->last_slot = (uint16_t)(range->first_slot + SLOT_COUNT / partitions - 1);
        if (count > 0 && compare_nodes(range, range - 1) == 0) {
            range[-1].last_slot = range->last_slot;
        } else {
            count++;
        }
    }
    *out = ranges;
    *out_count = count;
    return RD_OK;
}

enum rd_err topology_update(struct topology *topology, const struct node *node,
                            struct instant now) {
    size_t count = *node_live(node)->member_count;
    struct member_view *members = calloc(count, sizeof(*members));
    if (members == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < count; i++) {
        node_member(node, i, now, &members[i]);
    }
    uint64_t fingerprint = fingerprint_of(members, count, *node_live(node)->homes_hash);
    if (!topology->known || fingerprint != topology->fingerprint) {
        struct topology_range *ranges = NULL;
        size_t range_count = 0;
        enum rd_err err = compute_ranges(node, members, &ranges, &range_count);
        if (err != RD_OK) {
            free(members);
            return err;
        }
        free(topology->ranges);
        topology->ranges = ranges;
        topology->range_count = range_count;
        topology->fingerprint = fingerprint;
        topology->known = true;
        for (size_t i = 0; i < TOPOLOGY_REPLIES; i++) {
            buf_free(&topology->kept[i][0]);
            buf_free(&topology->kept[i][1]);
        }
    }
    free(topology->members);
    topology->members = members;
    topology->member_count = count;
    return RD_OK;
}

const struct member_view *topology_members(const struct topology *topology, size_t *count) {
    *count = topology->member_count;
    return topology->members;
}

bool topology_shows(const struct topology *topology, size_t member) {
    bool is_shown = !topology->members[member].is_far;
    for (size_t i = 0; i < topology->range_count && !is_shown; i++) {
        const struct topology_range *range = &topology->ranges[i];
        is_shown = preflist_contains(range->nodes, range->node_count, (uint16_t)member);
    }
    return is_shown && topology->members[member].status != MEMBER_REMOVED;
}

const struct topology_range *topology_ranges(const struct topology *topology, size_t *count) {
    *count = topology->range_count;
    return topology->ranges;
}

/* The range that holds the slot, or the number of ranges if none does. */
static size_t find_range(const struct topology *topology, uint16_t slot) {
    size_t low = 0, high = topology->range_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (topology->ranges[middle].last_slot < slot) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Member 0 is the node itself. */
static bool is_own(const struct topology_range *range) {
    return range->node_count > 0 && range->nodes[0] == 0;
}

bool topology_owns(const struct topology *topology, uint16_t slot) {
    size_t i = find_range(topology, slot);
    return i < topology->range_count && is_own(&topology->ranges[i]);
}

bool topology_own_slots(const struct topology *topology, uint16_t from, uint32_t slack,
                        uint16_t *first, uint16_t *last) {
    size_t i = find_range(topology, from);
    while (i < topology->range_count && !is_own(&topology->ranges[i])) {
        i++;
    }
    if (i == topology->range_count) {
        return false;
    }
    *first = topology->ranges[i].first_slot > from ? topology->ranges[i].first_slot : from;
    *last = topology->ranges[i].last_slot;
    for (i++; i < topology->range_count && topology->ranges[i].first_slot - *last <= (int)slack + 1;
         i++) {
        if (is_own(&topology->ranges[i])) {
            *last = topology->ranges[i].last_slot;
        }
    }
    return true;
}

struct buf *topology_kept(struct topology *topology, enum topology_reply which, int proto) {
    return &topology->kept[which][proto == 3];
}
