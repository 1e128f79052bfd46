/* See witnesses.h. A node that has restarted itself takes all others to have done so too. */
#include "replication/node/witnesses.h"

#include "replication/node/node_private.h"

/* Within this time a replica that has restarted is in the logs again, and moves are repeated. */
#define RECOVERY_US 5000000

struct key_homes {
    uint16_t members[PREFLIST_MAX_N];
    size_t count;
};

/* When its process began, or later; 0: this process has not met it. */
static uint64_t runs_since_us(const struct peers *peers, uint16_t member) {
    if (member == MEMBER_SELF) {
        return peers->started_us;
    }
    return member < peers->peer_count ? peers->peers[member].met_us : 0;
}

/* When the last of the home replicas but `except` began; 0: that was before the change. */
static uint64_t last_restart_us(const struct node *node, const struct key_homes *homes,
                                uint16_t except) {
    uint64_t at_us = 0;
    for (size_t i = 0; i < homes->count; i++) {
        if (homes->members[i] != except) {
            at_us = most(at_us, runs_since_us(&node->peers, homes->members[i]));
        }
    }
    return at_us < node->spread_switch.calm_us ? 0 : most(at_us, 1);
}

/* True of a home replica that has failed alone: the logs of the others have all its writes. */
static bool has_failed_alone(const struct node *node, const struct key_homes *homes,
                             uint16_t member) {
    const uint64_t restart_us = last_restart_us(node, homes, member);
    return !coordinator_healthy(&node->co, member) &&
           (restart_us == 0 ||
            (runs_since_us(&node->peers, member) != 0 &&
             node->peers.peers[member].watch.heard_us > restart_us + RECOVERY_US));
}

/* False of a removed member, and of one that has lost its disk. */
static bool may_have_copy(const struct coordinator *co, uint16_t member) {
    const struct member *home = &co->members->items[member];
    return !node_id_is_estate(&home->id) && !member_is_filling(home);
}

uint32_t witnesses_count(const struct node *node, struct resp_slice key) {
    const struct coordinator *co = &node->co;
    struct key_homes homes;
    homes.count =
        placement_near(co->placement, node_conf_partition(&co->core->conf, key), homes.members);
    size_t healthy = 0;
    for (size_t i = 0; i < homes.count; i++) {
        healthy += coordinator_healthy(co, homes.members[i]);
    }
    /* Without a majority, one that is down may restart before the copy arrives. */
    const bool has_majority = healthy > homes.count / 2;
    if (has_majority && last_restart_us(node, &homes, MEMBER_NONE) == 0) {
        return 0;
    }
    uint32_t witnesses = 0;
    for (size_t i = 0; i < homes.count; i++) {
        witnesses += may_have_copy(co, homes.members[i]) &&
                     !(has_majority && has_failed_alone(node, &homes, homes.members[i]));
    }
    return witnesses;
}
