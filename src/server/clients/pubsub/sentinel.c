/* Chooses the member that Sentinel clients are sent to, and tells them when it changes. */
#include "server/clients/pubsub/sentinel.h"

#include <string.h>

#include "replication/values/ring/database.h"
#include "replication/values/ring/preflist.h"
#include "server/clients/client_state.h"
#include "server/clients/pubsub/delivery.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/server.h"

#define SWITCH_CHANNEL "+switch-master"

uint16_t sentinel_port(const struct member_view *member, bool tls) {
    if (tls) {
        return member->tls_port;
    }
    return member->address.port != member->tls_port ? member->address.port : 0;
}

/* A node that is cut off from the others must not keep clients for itself. */
static bool reaches_quorums(const struct node *node) {
    struct node_status status;
    node_status(node, clock_now(), &status);
    const uint32_t up = status.stats.members_up;
    return status.stats.open &&
           (up == status.stats.members || (up >= status.settings.r && up >= status.settings.w));
}

/* The partition of the first database that is not sharded: its owner computes the commands of
 * plain clients, so they save a hop there. */
static uint16_t preferred_partition(const struct server *server, const struct node *node) {
    const uint16_t slot = server->config->partitioner == PARTITIONER_DATABASE
                              ? slot_of_tag(PARTITIONER_DATABASE, "", 0)
                              : database_slot(1);
    return slot_partition(slot, node_live(node)->conf->partitions);
}

bool sentinel_find_master(const struct server *server, bool tls, struct member_view *out) {
    const struct node *node = driver_node(server->driver);
    if (!reaches_quorums(node)) {
        return false;
    }
    const struct instant now = clock_now();
    uint16_t list[PREFLIST_MAX_N];
    size_t homes = 0;
    const size_t count =
        node_preflist(node, preferred_partition(server, node), list, PREFLIST_MAX_N, &homes);
    for (size_t i = 0; i < count; i++) {
        struct member_view member;
        node_member(node, list[i], now, &member);
        if (member.state == MEMBER_UP && member.status == MEMBER_MEMBER &&
            sentinel_port(&member, tls) != 0) {
            *out = member;
            return true;
        }
    }
    node_member(node, 0, now, out); /* this node: it serves, even while it joins or leaves */
    return true;
}

/* ---- names ---- */

bool sentinel_next_name(const char **rest, struct resp_slice *out) {
    const char *name = *rest + strspn(*rest, " ");
    const size_t len = strcspn(name, " ");
    *rest = name + len;
    *out = (struct resp_slice){(const uint8_t *)name, len};
    return len > 0;
}

static bool was_asked(const struct sentinel *sentinel, struct resp_slice name) {
    for (size_t i = 0; i < SENTINEL_ASKED_NAMES; i++) {
        if (resp_slice_compare(resp_slice_text(sentinel->asked[i]), name) == 0) {
            return true;
        }
    }
    return false;
}

void sentinel_note_name(struct sentinel *sentinel, struct resp_slice name) {
    sentinel->in_use = true;
    if (name.len == 0 || name.len >= SENTINEL_NAME_BYTES || !client_text_is_plain(&name) ||
        was_asked(sentinel, name)) {
        return;
    }
    char *kept = sentinel->asked[sentinel->asked_count++ % SENTINEL_ASKED_NAMES];
    memcpy(kept, name.data, name.len);
    kept[name.len] = '\0';
}

/* ---- +switch-master ---- */

static void publish(struct server *server, bool tls, struct resp_slice name,
                    const struct node_address *to) {
    const struct node_address *from = &server->clients->sentinel.masters[tls];
    struct buf text = {0};
    if (buf_printf(&text, "%.*s %s %u %s %u", (int)name.len, (const char *)name.data, from->host,
                   (unsigned)from->port, to->host, (unsigned)to->port) == RD_OK) {
        const struct message message = {.channel = resp_slice_text(SWITCH_CHANNEL),
                                        .text = resp_slice_of(&text)};
        delivery_publish_locally(server->clients, &message, tls);
    }
    buf_free(&text);
}

/* Clients ignore the message unless it has their name for the master. */
static void publish_for_all_names(struct server *server, bool tls, const struct node_address *to) {
    const struct sentinel *sentinel = &server->clients->sentinel;
    struct resp_slice name;
    for (const char *rest = server->config->sentinel_master_names;
         sentinel_next_name(&rest, &name);) {
        if (!was_asked(sentinel, name)) {
            publish(server, tls, name, to);
        }
    }
    for (size_t i = 0; i < SENTINEL_ASKED_NAMES && i < sentinel->asked_count; i++) {
        publish(server, tls, resp_slice_text(sentinel->asked[i]), to);
    }
}

/* Where Sentinel is not used, an application's PSUBSCRIBE * gets only what was published. */
static bool has_audience(const struct server *server) {
    return server->clients->sentinel.in_use ||
           delivery_count_subscribers(server->clients, false, resp_slice_text(SWITCH_CHANNEL)) > 0;
}

static void follow_master(struct server *server, bool tls) {
    struct member_view master;
    if (!sentinel_find_master(server, tls, &master) || master.address.host[0] == '\0') {
        return;
    }
    struct node_address *last = &server->clients->sentinel.masters[tls];
    struct node_address now = master.address;
    now.port = sentinel_port(&master, tls);
    const bool changed = last->port != now.port || strcmp(last->host, now.host) != 0;
    if (changed && last->port != 0 && has_audience(server)) {
        publish_for_all_names(server, tls, &now);
    }
    *last = now;
}

void sentinel_tick(struct server *server) {
    if (server->config->port != 0) {
        follow_master(server, false);
    }
    if (server->config->tls_port != 0) {
        follow_master(server, true);
    }
}
