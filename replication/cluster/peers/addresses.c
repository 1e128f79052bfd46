/* Where members are, when their entries do not tell.
 *
 * Loopback. A node that is given no address takes the one that a peer sees, and a peer on its own
 * machine may see 127.0.0.1. That will do only until another machine takes part: there it leads to
 * the wrong node. So from then on a node takes no such address, and drops those of others.
 *
 * Old DNS records. A member that announces a name is dialled where DNS says, and that may lag by
 * half a minute. So while it is out of reach, other members are asked where they see it:
 *
 *     asker --LOCATE member--> any peer --LOCATED member, address--> asker, which dials a detour
 *
 * Such an address is hearsay, and may be that of a router. A detour is good for meeting that very
 * member only: an empty node there does not replace it. */
#include <stdio.h>
#include <string.h>

#include "replication/cluster/peers/host.h"
#include "replication/cluster/peers/peers_private.h"

#define LOCATE_PAUSE_US 250000

/* NULL: there is no ready one. */
static const struct link *any_link(const struct peers *peers, uint16_t member) {
    const struct peer *peer = &peers->peers[member];
    return peer->outgoing != NULL ? peer->outgoing : peer->incoming;
}

/* ---- loopback -------------------------------------------------------------------------------- */

/* False if the operator has chosen loopback for this node, as behind mapped ports. */
static bool spans_machines(const struct peers *peers) {
    const char *own = peers->members->items[MEMBER_SELF].address.host;
    if (host_is_loopback(peers->core->conf.announce_host))
        return false;
    for (uint16_t i = MEMBER_SELF + 1; i < peers->peer_count; i++) {
        const struct link *link = any_link(peers, i);
        if (link != NULL && !host_is_loopback(link->host) && strcmp(link->host, own) != 0)
            return true;
    }
    return false;
}

/* True if a member has a numeric address that other machines can use. Dialling it will show one
 * for this node too. */
static bool knows_real_address(const struct peers *peers) {
    for (uint16_t i = MEMBER_SELF + 1; i < peers->members->count; i++) {
        const char *host = peers->members->items[i].address.host;
        if (host[0] != 0 && !host_is_loopback(host) && !host_is_name(resp_slice_text(host)))
            return true;
    }
    return false;
}

void addresses_take_own(struct peers *peers, struct resp_slice seen) {
    struct member *self = &peers->members->items[MEMBER_SELF];
    char host[NODE_HOST_BYTES] = "";
    if (peers->core->conf.announce_host[0] != 0 || seen.len == 0 || seen.len >= sizeof host ||
        memchr(seen.data, 0, seen.len) != NULL)
        return;
    memcpy(host, seen.data, seen.len);
    const bool has_none = self->address.host[0] == 0;
    const bool is_better = host_is_loopback(host)
                               ? has_none && !knows_real_address(peers) && !spans_machines(peers)
                               : has_none || host_is_loopback(self->address.host);
    if (!is_better)
        return;
    memcpy(self->address.host, host, sizeof host);
    member_touch(self);
}

/* The address of a member's link stands in, until its next entry comes. */
static void drop_loopback(struct peers *peers) {
    const bool is_spanning = spans_machines(peers);
    for (uint16_t i = MEMBER_SELF + 1; is_spanning && i < peers->peer_count; i++) {
        char *host = peers->members->items[i].address.host;
        const struct link *link = any_link(peers, i);
        if (host_is_loopback(host))
            (void)snprintf(host, NODE_HOST_BYTES, "%s", link != NULL ? link->host : "");
    }
}

/* ---- old DNS records ------------------------------------------------------------------------- */

static bool is_sought(const struct peers *peers, uint16_t member) {
    const struct member *entry = &peers->members->items[member];
    return !peers_reachable(peers, member) && entry->cluster_port != 0 &&
           host_is_name(resp_slice_text(entry->address.host)) &&
           peers_has_places(peers, &entry->id);
}

static void locate_members(struct peers *peers) {
    const uint64_t now_us = peers->core->now.mono_us;
    for (uint16_t i = MEMBER_SELF + 1; i < peers->peer_count; i++) {
        struct peer *peer = &peers->peers[i];
        if (now_us < peer->locate_us || !is_sought(peers, i))
            continue;
        const uint16_t asked = peers_random(peers);
        if (peers_protocol(peers, asked) == 0)
            continue;
        struct wire_msg msg = {.kind = WIRE_LOCATE};
        msg.locate.node = (struct resp_slice){peers->members->items[i].id.bytes, NODE_ID_BYTES};
        peers_say(peers, asked, &msg);
        peer->locate_us = now_us + LOCATE_PAUSE_US;
    }
}

static void on_locate(struct peers *peers, struct link *from, uint16_t member,
                      struct resp_slice node) {
    const struct link *link = any_link(peers, member);
    if (link == NULL || host_is_loopback(link->host))
        return;
    const struct wire_msg msg = {.kind = WIRE_LOCATED,
                                 .locate = {node, resp_slice_text(link->host)}};
    peers_say_on(peers, from, &msg);
}

static void on_located(struct peers *peers, uint16_t member, struct resp_slice address) {
    char host[NODE_HOST_BYTES] = "";
    memcpy(host, address.data, address.len);
    if (is_sought(peers, member) && !peers_stand_aside(peers) && !peers->retired)
        peers_dial_detour(peers, member, host);
}

enum rd_err addresses_message(struct peers *peers, struct link *from, const struct wire_msg *msg) {
    const struct resp_slice node = msg->locate.node;
    const bool is_answer = msg->kind == WIRE_LOCATED;
    struct node_id id;
    if (node.len != NODE_ID_BYTES ||
        (is_answer && (msg->locate.host.len == 0 || msg->locate.host.len >= NODE_HOST_BYTES)))
        return RD_EPROTO;
    memcpy(id.bytes, node.data, NODE_ID_BYTES);
    const uint16_t member = members_find(peers->members, &id);
    if (member == MEMBER_SELF || member >= peers->peer_count)
        return RD_OK;
    if (is_answer)
        on_located(peers, member, msg->locate.host);
    else
        on_locate(peers, from, member, node);
    return RD_OK;
}

void peers_tend_addresses(struct peers *peers) {
    if (peers->retired || peers_stand_aside(peers))
        return;
    drop_loopback(peers);
    locate_members(peers);
}
