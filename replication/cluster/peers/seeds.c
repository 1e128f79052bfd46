/* Which seeds a node has met, and whether they are enough to found a cluster. See peers.h. */
#include <stdio.h>

#include "replication/cluster/peers/host.h"
#include "replication/cluster/peers/peers_private.h"

#define MEET_PATIENCE_US 10000000
#define WARN_AGAIN_US 60000000
#define NAMES_BYTES 240

static uint32_t count_missing(const struct peers *peers) {
    uint32_t missing = 0;
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (peers->seeds[i].parent == NO_SEED)
            missing += peers_missing_at_seed(peers, i);
    return missing;
}

/* MEMBER_NONE: it is not known who is there. */
static uint16_t member_at(const struct seed *seed) {
    return seed->is_self ? MEMBER_SELF : seed->member;
}

static bool is_seed(const struct peers *peers, uint16_t member) {
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (member_at(&peers->seeds[i]) == member)
            return true;
    return false;
}

/* Two seeds that were met may name one node. */
static uint32_t count_nodes(const struct peers *peers) {
    uint32_t nodes = count_missing(peers);
    for (uint16_t i = 0; i < peers->members->count; i++)
        nodes += is_seed(peers, i);
    return nodes;
}

uint32_t peers_seeds_outside(const struct peers *peers, uint32_t founders) {
    const uint32_t nodes = count_nodes(peers);
    return nodes > founders ? nodes - founders : 0;
}

static bool is_in_reach(const struct peers *peers, uint16_t member) {
    return member == MEMBER_SELF || peers_reachable(peers, member);
}

bool peers_are_most_seeds(const struct peers *peers, const uint8_t *is_present) {
    uint32_t present = 0;
    if (RD_PLANTED(peers->core, SECOND_CLUSTER))
        return peers->members->count > 1 || count_missing(peers) == 0;
    for (uint16_t i = 0; i < peers->members->count; i++)
        present += is_seed(peers, i) && is_in_reach(peers, i) &&
                   (is_present == NULL || i == MEMBER_SELF || is_present[i] != 0);
    return peers->seed_count == 0 || 2 * present > count_nodes(peers);
}

static bool has_waited(const struct peers *peers) {
    return peers->started_us > 0 &&
           peers->core->now.mono_us >= peers->started_us + MEET_PATIENCE_US;
}

/* NULL: there is none. */
static const struct seed *find_refuser(const struct peers *peers) {
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (peers->seeds[i].has_refused)
            return &peers->seeds[i];
    return NULL;
}

bool peers_was_refused(const struct peers *peers) {
    return peers->was_outcast || find_refuser(peers) != NULL;
}

bool peers_has_no_other_seed(const struct peers *peers) {
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (!peers->seeds[i].is_self && !seed_is_expanded(&peers->seeds[i]))
            return false;
    return true;
}

bool peers_met_enough(const struct peers *peers) {
    return count_missing(peers) == 0 ||
           (has_waited(peers) && !peers_was_refused(peers) && peers_are_most_seeds(peers, NULL));
}

const char *peers_unmet(const struct peers *peers) {
    const struct seed *first = find_refuser(peers);
    const uint32_t missing = count_missing(peers);
    char others[32] = "", rule[80] = "";
    const int len =
        snprintf(peers->unmet, PEERS_UNMET_BYTES, "this node has not reached its seeds yet");
    for (uint32_t i = 0; i < peers->seed_count && first == NULL; i++)
        if (peers_awaits_seed(peers, i) && peers->seeds[i].why[0] != 0)
            first = &peers->seeds[i];
    if (first == NULL)
        return peers->unmet;
    if (missing > 1)
        (void)snprintf(others, sizeof(others), " (and %u more)", (unsigned)missing - 1);
    if (first->has_refused)
        (void)snprintf(rule, sizeof(rule),
                       "; correct the node that is wrong, or take that seed off the list");
    else if (peers->was_outcast)
        (void)snprintf(rule, sizeof(rule),
                       "; it was refused before, so it needs all of them, or a shorter seed list");
    else if (has_waited(peers))
        (void)snprintf(rule, sizeof(rule),
                       "; a new cluster needs %u of them, or a shorter seed list",
                       (unsigned)count_nodes(peers) / 2 + 1);
    (void)snprintf(peers->unmet + len, PEERS_UNMET_BYTES - (size_t)len, ": %.60s:%u%s: %s%s",
                   first->address.host, (unsigned)first->address.port, others, first->why, rule);
    return peers->unmet;
}

/* Those that are out of reach, as many as there is room for. */
static void name_absent(const struct peers *peers, char out[NAMES_BYTES]) {
    size_t len = 0;
    out[0] = 0;
    for (uint32_t i = 0; i < peers->seed_count && len < NAMES_BYTES; i++) {
        const struct seed *seed = &peers->seeds[i];
        if (!seed_is_expanded(seed) && !is_in_reach(peers, member_at(seed)))
            len += (size_t)snprintf(out + len, NAMES_BYTES - len, "%s%s:%u", len > 0 ? ", " : "",
                                    seed->address.host, (unsigned)seed->address.port);
    }
}

void peers_warn_of_seeds(struct peers *peers) {
    char names[NAMES_BYTES];
    if (peers->birth != NULL || peers->outcast || !has_waited(peers) ||
        peers->warn_us > peers->core->now.mono_us ||
        (peers_was_refused(peers) ? peers_met_enough(peers) : peers_are_most_seeds(peers, NULL)))
        return;
    peers->warn_us = peers->core->now.mono_us + WARN_AGAIN_US;
    name_absent(peers, names);
    if (peers_was_refused(peers)) {
        effects_log(peers->core->effects, LOG_WARNING,
                    "This node founds no cluster without the seeds %s, because a seed has refused "
                    "it, and may have one. Correct the settings that differ, or take those seeds "
                    "off the list and restart this node",
                    names);
        return;
    }
    effects_log(
        peers->core->effects, LOG_WARNING,
        "This node belongs to no cluster, and waits for the seeds %s. They may have one, so "
        "a new one needs %u of the %u seeds. To found one without them, start the other "
        "nodes with only each other as seeds",
        names, (unsigned)count_nodes(peers) / 2 + 1, (unsigned)count_nodes(peers));
}
