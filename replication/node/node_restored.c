/* A node whose disk was restored from a backup waits until it is sure that no member has newer data
 * (cluster/identity.h), and that each has the data for its places. Meanwhile it serves no client,
 * and takes no new node into the cluster. */
#include "base/text.h"
#include "replication/node/node_private.h"

#define SAY_AGAIN_US 10000000

/* A member that may still have its own data; MEMBER_NONE: there is none. An empty node at a
 * member's address shows that this member's disk is lost. */
static uint16_t awaited_member(const struct node *node, unsigned restore) {
    for (uint16_t i = 1; node->birth.state == BIRTH_BORN && i < node->members.count; i++) {
        const struct member *member = &node->members.items[i];
        if (certificate_has_holder(&node->birth.certificate, &member->id) &&
            !node_id_is_estate(&member->id) && !peers_is_vacant(&node->peers, i) &&
            identity_restore(member->generation) < restore)
            return i;
    }
    return MEMBER_NONE;
}

static void warn_once(struct node *node, uint16_t awaited) {
    char hex[NODE_ID_HEX + 1];
    uint64_t started_us = node->peers.started_us; /* 0 until the first tick has ended */
    if (node->restore_said || started_us == 0 ||
        node->core.now.mono_us < started_us + PEERS_EARLY_US)
        return;
    node->restore_said = true;
    text_hex(node->members.items[awaited].id.bytes, NODE_ID_BYTES, hex);
    effects_log(node->core.effects, LOG_WARNING,
                "This node was restored from a backup, and serves nothing while node %.8s may have "
                "newer data: deleted keys could come back. Restore that node too, or see "
                "doc/operate/backup.md",
                hex);
}

/* True while the members compare. */
static bool go_on_comparing(struct node *node) {
    const uint64_t now_us = node->core.now.mono_us;
    const uint16_t awaited = replica_change_compare_restored(&node->replica_change);
    char hex[NODE_ID_HEX + 1];
    if (awaited == MEMBER_NONE)
        return false;
    if (!node->compares_restored)
        node->compare_said_us = now_us;
    if (node->compare_said_us + SAY_AGAIN_US <= now_us) {
        node->compare_said_us = now_us;
        text_hex(node->members.items[awaited].id.bytes, NODE_ID_BYTES, hex);
        effects_log(node->core.effects, LOG_NOTICE,
                    "The restored nodes compare their data before they serve. Node %.8s %s", hex,
                    coordinator_healthy(&node->co, awaited) ? "has not finished yet"
                                                            : "is offline: start or remove it");
    }
    exchange_tick(&node->exchange);
    return true;
}

void node_tick_restored(struct node *node) {
    struct member *self = &node->members.items[MEMBER_SELF];
    if (!identity_waits(node->core.generation))
        return;
    uint64_t highest = identity_highest(&node->members);
    uint16_t awaited =
        identity_waits(highest) ? awaited_member(node, identity_restore(highest)) : MEMBER_NONE;
    node->compares_restored = awaited == MEMBER_NONE && identity_waits(highest) &&
                              node->birth.state == BIRTH_BORN && !node->birth.gone &&
                              go_on_comparing(node);
    uint64_t joined = identity_join_restore(self->generation, highest,
                                            awaited != MEMBER_NONE || node->compares_restored);
    if (joined > self->generation) {
        /* If it came back with less than it has said, it would seem to be restored once more. */
        if (node->members.count > 1 && !identity_reserve(&node->identity, joined))
            return;
        self->generation = joined;
        node_spread(node);
    }
    if (awaited != MEMBER_NONE)
        warn_once(node, awaited);
    else if (!node->compares_restored)
        effects_log(node->core.effects, LOG_NOTICE,
                    "This node was restored from a backup, and no member has newer data. It serves "
                    "requests from now on");
}
