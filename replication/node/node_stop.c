/* A clean stop: how a node ends without failing the writes of its peers' clients.
 *
 * A write that a peer has forwarded or proposed to this node has an
 * unknown outcome if the link ends before the answer. So the node says STOPPING to all members,
 * each tick until they have answered. From then on they give such writes to other home replicas,
 * and answer when none of theirs waits for this node any more.
 *
 * Until its end it is a replica like any other. So a later home replica that computes without
 * an owner reads it, and waits for a command that it still has on the key. */
#include <assert.h>

#include "replication/node/node_private.h"
#include "replication/requests/requests.h"

/* From the end of the last request on. */
#define PATIENCE_US 1000000

/* ---- the node that stops --------------------------------------------------------------------- */

void node_begin_stop(struct node *node) {
    assert(!node->stepping);
    node->stops = true;
    owners_begin_stop(node->owners);
    node->worked_us = node->next_tick_us = node->core.now.mono_us;
    node_clock_save(node);
    node_hasten_marks(node);
}

static bool is_awaited(const struct node *node, uint16_t member) {
    return peers_reachable(&node->peers, member) && !node->peers.peers[member].lets_go;
}

void node_tick_stop(struct node *node) {
    const struct wire_msg msg = {.kind = WIRE_STOPPING, .stopping.process = node->core.process};
    if (!node->stops)
        return;
    if (node->co.in_flight + owners_in_flight(node->owners) > 0)
        node->worked_us = node->core.now.mono_us;
    for (uint16_t member = MEMBER_SELF + 1; member < node->peers.peer_count; member++)
        if (is_awaited(node, member))
            (void)peers_say(&node->peers, member, &msg);
}

uint64_t node_in_flight(const struct node *node) {
    return node->co.in_flight + node->compares.reads + owners_in_flight(node->owners);
}

bool node_has_drained(const struct node *node) {
    const struct marks *marks = &node->peers.marks;
    bool awaits = (marks->is_urgent || marks->round != MARKS_IDLE) && node->core.store_err == RD_OK;
    assert(node->stops);
    for (uint16_t member = MEMBER_SELF + 1; member < node->peers.peer_count; member++)
        awaits |= is_awaited(node, member) && peers_healthy(&node->peers, member);
    return node_in_flight(node) == 0 &&
           (!awaits || node->core.now.mono_us - node->worked_us >= PATIENCE_US);
}

/* ---- frames ---------------------------------------------------------------------------------- */

void node_on_stopping(struct node *node, uint16_t member, const struct wire_msg *msg) {
    struct peer *peer = &node->peers.peers[member];
    const uint64_t process = msg->stopping.process;
    if (msg->kind == WIRE_STOPPING_ANSWER) {
        peer->lets_go |= node->stops && process == node->core.process;
        return;
    }
    peer->stops |= process == peer->process;
    node->peers.departures++;
    if (!requests_depend_on(&node->co, member) && !owners_depend_on(node->owners, member))
        (void)peers_say(
            &node->peers, member,
            &(struct wire_msg){.kind = WIRE_STOPPING_ANSWER, .stopping.process = process});
}
