/* Whether the node serves, and whether its store lets it. */
#include "replication/node_private.h"

#define STORE_CALM_US 10000000 /* without a failure: a full disk takes a small write now and then */
#define STORE_FULL_US 3000000  /* see stays_full */
#define CLOCK_TOLD_US 500000   /* after a link came up: a peer tells its clock with its next tick */

bool node_is_stuck(const struct node *node) {
    return !node->identity.durable && node->core.store_err != RD_OK;
}

/* A full disk that has taken a small commit and failed again is not believed at once any more: the
 * next write would fail too, which another node could have coordinated. */
static bool stays_full(const struct node *node) {
    return node->store_flaps && node->members.count > 1 &&
           node->core.now.mono_us < node->store_failed_us + STORE_FULL_US;
}

void node_note_store(struct node *node, enum rd_err err) {
    struct core *core = &node->core;
    if (err == RD_OK) {
        core->store_err = stays_full(node) ? core->store_err : RD_OK;
        return;
    }
    if (core->store_err == RD_OK) {
        node->next_probe_us = core->now.mono_us;
        node->store_flaps = node->store_said && err == RD_EFULL;
    }
    if (!node->store_said)
        effects_log(core->effects, LOG_WARNING,
                    "Local storage rejects writes (%s). Until it recovers this node coordinates no "
                    "writes; other nodes do",
                    rd_err_text(err));
    node->store_said = true;
    node->store_failed_us = core->now.mono_us;
    core->store_err = err;
}

void node_say_store_is_well(struct node *node) {
    struct core *core = &node->core;
    if (node->store_said && core->store_err == RD_OK &&
        core->now.mono_us >= node->store_failed_us + STORE_CALM_US) {
        effects_log(core->effects, LOG_NOTICE, "Local storage accepts writes again");
        node->store_said = false;
    }
}

bool node_has_left(const struct node *node) {
    return node->birth.gone || node->transfer.closed_us != 0;
}

/* When the last link with a peer came up. */
static uint64_t linked_us(const struct peer *peer) {
    uint64_t out_us = peer->outgoing != NULL ? peer->outgoing->since_us : 0;
    uint64_t in_us = peer->incoming != NULL ? peer->incoming->since_us : 0;
    return out_us > in_us ? out_us : in_us;
}

bool node_compares_clocks(const struct node *node) {
    const struct peers *peers = &node->peers;
    for (uint16_t i = 1; i < peers->peer_count; i++)
        if (peers_reachable(peers, i) && clocks_ahead_ms(&node->husks.clocks, i) == CLOCK_UNHEARD &&
            node->core.now.mono_us < linked_us(&peers->peers[i]) + CLOCK_TOLD_US)
            return true;
    return false;
}

bool node_is_open(const struct node *node) {
    if (node_is_stuck(node))
        return false;
    if (node->birth.state == BIRTH_BORN)
        return !node_has_left(node) && !peers_disowned(&node->peers);
    return node->identity.durable && !node->peers.outcast && peers_met_enough(&node->peers) &&
           !node_compares_clocks(node);
}
