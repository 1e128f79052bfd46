/* Whether the node serves clients: after its start, and for each partition. */
#include <stdio.h>

#include "base/bounds.h"
#include "replication/node_private.h"
#include "replication/requests/write/disk_space.h"

#define CLOCK_TOLD_US 500000 /* after a link came up: a peer tells its clock with its next tick */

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

bool node_awaits_users(const struct node *node) {
    const struct peers *peers = &node->peers;
    if (node->users.heard || node->birth.state != BIRTH_BORN || node->birth.gone ||
        node_is_stuck(node))
        return false;
    for (uint16_t i = MEMBER_SELF + 1; i < node->members.count; i++) {
        const struct node_id *id = &node->members.items[i].id;
        bool failed = i < peers->peer_count && peers->peers[i].dialler.pause_us != 0;
        if (!node_id_is_estate(id) && certificate_has_holder(&node->birth.certificate, id) &&
            (!failed || peers_reachable(peers, i)))
            return true;
    }
    return false;
}

/* Fallback replicas and home replicas that are being rebuilt count in a sloppy quorum. But one
 * complete home replica is always needed: no other knows that a key does not exist. */
static bool has_quorum(const struct coordinator *co, uint16_t partition) {
    const struct node_conf *conf = &co->core->conf;
    uint16_t members[PREFLIST_MAX_N];
    const size_t homes = placement_homes(co->placement, partition, members);
    const size_t needed = least(most(conf->r, conf->w), homes);
    size_t healthy = 0;
    size_t complete = 0;
    for (size_t i = 0; i < homes; i++) {
        if (coordinator_healthy(co, members[i])) {
            healthy++;
            complete += !member_is_filling(&co->members->items[members[i]]);
        }
    }
    size_t counted = conf->sloppy_quorum ? healthy : complete;
    if (counted < needed) {
        counted += coordinator_fallbacks(co, partition, members, needed - counted);
    }
    return complete > 0 && counted >= needed;
}

static void check_readiness(const struct node *node, struct readiness *out) {
    const struct core *core = &node->core;
    const uint32_t partitions = core->conf.partitions;
    uint32_t full = 0;
    *out = (struct readiness){0};
    if (!node_is_open(node)) {
        out->err = node->birth.gone ? RD_EREMOVED : RD_ECLUSTERDOWN;
        out->partitions_failing = partitions;
        snprintf(out->reason, sizeof out->reason, "%s",
                 node_closed_reason(node, "this node has not reached its seeds yet"));
        return;
    }
    for (uint32_t i = 0; i < partitions && placement_is_known(&node->placement); i++) {
        out->partitions_failing += !has_quorum(&node->co, (uint16_t)i);
        full += disk_space_is_short(&node->co) && !disk_space_has_quorum(&node->co, (uint16_t)i, 0);
    }
    if (out->partitions_failing > 0) {
        out->err = RD_ENOQUORUM;
        snprintf(out->reason, sizeof out->reason,
                 "this node reaches too few replicas for R=%u and W=%u in %u of %u partitions",
                 core->conf.r, core->conf.w, out->partitions_failing, partitions);
    } else if (full > 0) {
        out->err = RD_EFULL;
        snprintf(out->reason, sizeof out->reason,
                 "too few replicas have disk space in %u of %u partitions", full, partitions);
    } else if (core->store_err != RD_OK) {
        out->err = core->store_err;
        snprintf(out->reason, sizeof out->reason, "the disk of this node rejects writes (%s)",
                 rd_err_text(core->store_err));
    }
}

void node_health(const struct node *node, struct instant now, struct node_health *out) {
    check_readiness(node, &out->readiness);
    node_transfer_pace(node, now, &out->pace);
}
