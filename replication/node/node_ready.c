/* Whether the node serves clients, and why not. */
#include "replication/node/node_private.h"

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
        if (certificate_has_say(&node->birth.certificate, id) &&
            (!failed || peers_reachable(peers, i)))
            return true;
    }
    return false;
}

/* True of a node that takes no more requests since it leaves, and may still have the only copy of
 * a write. */
static bool leaves_with_hints(const struct node *node) {
    const struct hint_ledger *ledger = &node->hints.ledger;
    return node_has_left(node) && !node->birth.gone && (!ledger->counted || ledger->bytes > 0);
}

const char *node_closed_reason(const struct node *node, const char *unmet) {
    if (leaves_with_hints(node))
        return "this node is leaving the cluster, and still has writes for members that are "
               "offline; keep it running, and ask another one";
    if (node_has_left(node) && !node->birth.gone)
        return "this node has handed over all its data, and leaves the cluster as soon as the "
               "other members know; keep it running until its log says so, and ask another one";
    if (node_has_left(node))
        return NODE_REMOVED_REASON;
    if (node->peers.outdated)
        return "the data of this node is an outdated copy, which it now sets aside";
    if (node->compares_restored)
        return "this node was restored from a backup, and serves when the members have compared "
               "their data";
    if (identity_waits(node->core.generation))
        return "this node was restored from a backup, and another member may have newer data; "
               "its log says what to do";
    if (node->peers.clones.is_clone)
        return "another process uses the id of this node, or did: this copy of its data directory "
               "stays refused (see Clones in doc/operate/backup.md)";
    if (node->peers.copied)
        return "another process uses the id of this node (is a copied data directory in use "
               "twice?)";
    if (node->peers.outcast)
        return "the cluster has not accepted this node yet: its log says why, and what DYNCLUSTER "
               "JOIN or DYNCLUSTER REPLACE can do";
    if (node_is_stuck(node))
        return "this node was started on a disk that rejects writes, and joins the others when it "
               "accepts them";
    return unmet;
}
