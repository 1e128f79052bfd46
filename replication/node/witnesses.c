/* See witnesses.h. A node that has restarted itself takes all others to have done so too. */
#include "replication/node/witnesses.h"

#include "replication/node/node_private.h"

/* When its process began, or later; 0: this process has not met it. */
static uint64_t runs_since_us(const struct peers *peers, uint16_t member) {
    if (member == MEMBER_SELF) {
        return peers->started_us;
    }
    return member < peers->peer_count ? peers->peers[member].met_us : 0;
}

static bool has_gone_since(const struct coordinator *co, uint16_t member, uint64_t since_us) {
    return !coordinator_healthy(co, member) && runs_since_us(co->peers, member) != 0 &&
           co->peers->peers[member].watch.heard_us > since_us;
}

/* False of a removed member, and of one that has lost its disk. */
static bool may_have_copy(const struct coordinator *co, uint16_t member) {
    const struct member *home = &co->members->items[member];
    return !node_id_is_estate(&home->id) && !member_is_filling(home);
}

uint32_t witnesses_count(const struct node *node, struct resp_slice key) {
    const struct coordinator *co = &node->co;
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count =
        placement_near(co->placement, node_conf_partition(&co->core->conf, key), homes);
    uint64_t restart_us = 0;
    size_t healthy = 0;
    for (size_t i = 0; i < count; i++) {
        restart_us = most(restart_us, runs_since_us(co->peers, homes[i]));
        healthy += coordinator_healthy(co, homes[i]);
    }
    /* Without a majority, one that is down may restart before the copy arrives. */
    const bool has_majority = healthy > count / 2;
    if (has_majority && restart_us < node->spread_switch.calm_us) {
        return 0;
    }
    uint32_t witnesses = 0;
    for (size_t i = 0; i < count; i++) {
        witnesses += may_have_copy(co, homes[i]) &&
                     !(has_majority && has_gone_since(co, homes[i], restart_us));
    }
    return witnesses;
}
