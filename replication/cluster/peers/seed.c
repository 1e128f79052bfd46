/* One seed: how many nodes are missing at it, and when its name is looked up. */
#include <string.h>

#include "replication/cluster/peers/host.h"
#include "replication/cluster/peers/peers_private.h"

#define FOUNDER_PAUSE_US 1000000 /* between two lookups of a name */
#define MEMBER_PAUSE_US 5000000

static bool is_name(const struct node_address *address) {
    return host_is_name(resp_slice_text(address->host));
}

struct seed peers_make_seed(const struct node_address *address) {
    return (struct seed){.address = *address,
                         .member = MEMBER_NONE,
                         .parent = NO_SEED,
                         .nodes = is_name(address) ? 0 : 1};
}

void peers_look_up_seed(struct peers *peers, struct seed *seed, bool is_dialled) {
    const uint64_t now_us = peers->core->now.mono_us;
    const uint64_t pause_us = peers->birth == NULL ? FOUNDER_PAUSE_US : MEMBER_PAUSE_US;
    const bool is_due = seed->looked_up_us == 0 || now_us >= seed->looked_up_us + pause_us ||
                        (is_dialled && seed->nodes == 0);
    if (!is_due || seed->is_looking_up || !is_name(&seed->address))
        return;
    char *host = strdup(seed->address.host);
    if (host == NULL)
        return;
    struct effect *effect = effects_push(peers->core->effects, EFF_LOOK_UP);
    effect->dial.host = host;
    effect->dial.port = seed->address.port;
    effect->dial.may_be_stale = peers->birth != NULL;
    seed->is_looking_up = true;
    seed->looked_up_us = now_us + 1;
}

uint32_t peers_missing_at_seed(const struct peers *peers, uint32_t index) {
    const struct seed *seed = &peers->seeds[index];
    uint32_t met_by_family[2] = {0, 0};
    if (!seed_is_expanded(seed))
        return !seed->met || seed->nodes == 0;
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (peers->seeds[i].parent == index && peers->seeds[i].met)
            met_by_family[host_is_ipv6(peers->seeds[i].address.host)]++;
    return seed->nodes - (uint32_t)most(met_by_family[0], met_by_family[1]);
}

bool peers_awaits_seed(const struct peers *peers, uint32_t seed) {
    const uint32_t parent = peers->seeds[seed].parent;
    return !peers->seeds[seed].met &&
           (parent == NO_SEED || peers_missing_at_seed(peers, parent) > 0);
}
