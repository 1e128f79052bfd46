/* Places that move on the bench. See node_rig_places.h. */
#include "tests/lib/node_rig_places.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "tests/lib/node_rig_words.h"

void rig_say_status(struct rig *rig, unsigned from, unsigned who, enum layout_status status) {
    struct wire_msg msg = {.kind = WIRE_LAYOUT};
    struct layout layout = {0};
    struct buf packed = {0};
    struct node_id id = rig_id(who);
    bool changed;
    assert(layout_raise(&layout, &id, status, &changed) == RD_OK && changed);
    assert(layout_pack(&layout, false, &packed) == RD_OK);
    msg.layout.changes = resp_slice_of(&packed);
    rig_say(rig, from, &msg);
    buf_free(&packed);
    layout_free(&layout);
}

bool rig_find(struct rig *rig, unsigned peer, enum wire_kind kind, struct wire_msg *out) {
    for (size_t i = 0; i < rig->frame_count; i++) {
        struct rig_frame *frame = &rig->frames[i];
        if (frame->link != rig->peers[peer] || frame->link == 0 || frame->msg.kind != kind)
            continue;
        *out = frame->msg;
        frame->link = 0; /* nobody's any more */
        return true;
    }
    return false;
}

void rig_key_in(const struct rig *rig, uint16_t partition, char key[16]) {
    for (unsigned i = 0;; i++) {
        snprintf(key, 16, "k%u", i);
        uint16_t slot = node_slot(rig->node, key, strlen(key));
        if (slot_partition(slot, rig->conf.partitions) == partition)
            return;
    }
}

unsigned rig_peer_of(const struct rig *rig, uint16_t member) {
    for (unsigned peer = 1; peer < RIG_MAX_PEERS; peer++) {
        struct node_id id = rig_id(peer);
        if (node_id_compare(&id, &rig->node->members.items[member].id) == 0)
            return peer;
    }
    return 0;
}

void rig_play(struct rig *rig, uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += 50) {
        rig_elapse_probed(rig, 50, 0);
        while (rig->scan_count > 0)
            rig_scanned(rig, RD_OK);
        rig_settle(rig);
    }
}

void rig_answer_same(struct rig *rig, unsigned peer) {
    struct wire_msg ask, msg = {.kind = WIRE_NODES_ANSWER}; /* nothing differs */
    while (rig_find(rig, peer, WIRE_NODES, &ask)) {
        msg.nodes_answer.id = ask.nodes.id;
        rig_say(rig, peer, &msg);
    }
}

void rig_echo_layout(struct rig *rig, unsigned peer) {
    struct wire_msg msg;
    while (rig_find(rig, peer, WIRE_LAYOUT, &msg))
        if (msg.layout.wanted == LAYOUT_ECHO) {
            msg.layout.wanted = LAYOUT_NEWS;
            rig_say(rig, peer, &msg);
        }
}
