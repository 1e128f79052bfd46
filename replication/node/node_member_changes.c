/* Takes DYNCLUSTER JOIN (peers.h, node_places.c), LEAVE (transfer_status.c), REMOVE and ADOPTED
 * (node_remove.c), and answers each when its decision is on disk. */
#include <stdio.h>

#include "replication/node/node_private.h"

static void answer(struct node *node, uint64_t tag, enum rd_err err, const char *text) {
    coordinator_turn_away(&node->co, &(struct requester){.tag = tag}, err, text);
}

/* NULL: this node leaves. Else why it cannot. */
static const char *try_to_leave(struct node *node) {
    if (node->birth.state != BIRTH_BORN) {
        return "this node belongs to no founded cluster yet, so it has nothing to hand over";
    }
    return node_leave(node) != RD_OK ? "there is no other member that could take over its data"
                                     : NULL;
}

void node_change_members(struct node *node, const struct client_request *client) {
    const struct node_conf *conf = &node->core.conf;
    const uint64_t timeout_ms =
        client->op == CLIENT_JOIN ? conf->failure_timeout_ms : conf->request_timeout_ms;
    struct member_change change = {.tag = client->tag,
                                   .op = client->op,
                                   .deadline_us = node->core.now.mono_us + timeout_ms * 1000};
    char why[REPLACE_REASON_BYTES] = "";
    const char *refusal = NULL;
    enum rd_err err = RD_OK;
    if (node->changes.count == MEMBER_CHANGES_MAX) {
        refusal = "too many such commands are waiting for this node's disk: try again later";
    } else if (client->op == CLIENT_LEAVE) {
        refusal = try_to_leave(node);
    } else if (client->op != CLIENT_JOIN) {
        err = (client->op == CLIENT_REMOVE ? node_remove : node_close_estate)(node, client, why);
        refusal = err == RD_EREFUSED && why[0] != '\0' ? why : NULL;
        change.row = node->birth.row;
    }
    if (refusal != NULL) {
        answer(node, client->tag, RD_EREFUSED, refusal);
    } else if (err != RD_OK) {
        answer(node, client->tag, err, rd_err_text(err));
    } else {
        node->changes.items[node->changes.count++] = change;
    }
    if (client->op == CLIENT_JOIN && node->peers.copied && node->birth.state == BIRTH_BORN) {
        (void)birth_store(&node->birth); /* a former clone needs a row for the answer to wait for */
    }
}

/* Tells who has waited in vain why there is no answer yet. */
static void give_up(struct node *node, const struct member_change *at) {
    char text[PEERS_UNMET_BYTES];
    if (at->op == CLIENT_JOIN && at->row == 0) {
        snprintf(text, sizeof(text),
                 "no member has accepted this node yet, and it keeps trying; %s",
                 peers_unmet(&node->peers));
        answer(node, at->tag, RD_ECLUSTERDOWN, text);
        return;
    }
    answer(node, at->tag, RD_EUNKNOWN,
           at->op == CLIENT_JOIN    ? "this node has joined, but its disk has not stored that yet"
           : at->op == CLIENT_LEAVE ? "this node is leaving, but its disk has not stored that yet: "
                                      "if it is restarted, repeat the command"
           : at->op == CLIENT_ADOPTED ? "the cluster no longer waits for that disk, but this node "
                                        "could not store the decision: repeat the command"
                                      : "the member was removed, but this node could not store the "
                                        "decision: repeat the command");
}

/* Where no cluster is born yet a JOIN brings it about, as the first write would. */
static void found_to_join(struct node *node) {
    for (size_t i = 0; i < node->changes.count; i++)
        if (node->changes.items[i].op == CLIENT_JOIN && node_is_open(node))
            birth_want(&node->birth);
}

void node_answer_changes(struct node *node) {
    struct member_changes *changes = &node->changes;
    const struct birth *birth = &node->birth;
    bool leaves = layout_status(&birth->certificate.layout, &node->core.self) >= LAYOUT_LEAVING;
    bool joined =
        birth->state == BIRTH_BORN && !node->peers.copied && !clones_are_dirty(&node->peers.clones);
    size_t left = 0;
    found_to_join(node);
    for (size_t i = 0; i < changes->count; i++) {
        struct member_change *at = &changes->items[i];
        if (at->row == 0 && (at->op == CLIENT_JOIN ? joined : leaves))
            at->row = birth->row;
        if (at->op == CLIENT_JOIN && node->peers.clones.is_clone)
            answer(node, at->tag, RD_EREFUSED,
                   "another process with the id of this node is running: stop that one first");
        else if (at->row != 0 && birth->row_durable >= at->row)
            answer(node, at->tag, RD_OK, "");
        else if (at->deadline_us <= node->core.now.mono_us)
            give_up(node, at);
        else
            changes->items[left++] = *at;
    }
    changes->count = left;
}
