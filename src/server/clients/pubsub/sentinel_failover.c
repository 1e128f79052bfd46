/* Which connections are closed, and when. See sentinel_failover.h. */
#include "server/clients/pubsub/sentinel_failover.h"

#include "exec/table/sentinel_channels.h"
#include "server/clients/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

/* A role counts when it has lasted so long: a busy peer may be suspected for a moment. */
#define SETTLE_US 500000

static bool has_sentinel(const struct node *node) {
    const struct instant now = clock_now();
    for (size_t i = 0; i < *node_live(node)->member_count; i++) {
        struct member_view member;
        node_member(node, i, now, &member);
        if (member.sentinel.is_active) {
            return true;
        }
    }
    return false;
}

static bool is_sentinel_channel(void *arg, enum channel_kind kind, struct resp_slice name) {
    (void)arg;
    return kind == CHANNEL_PLAIN && sentinel_channels_have(name);
}

/* Not so an operator, a monitoring agent, a backup, or a client that only asks the Sentinel. One
 * that has chosen its own quorums may be meant to work during a partition. */
static bool is_application(const struct client *client) {
    const struct command *last = client->last_command;
    if (client->at_sentinel_port || client->backup != NULL || client->r != 0 || client->w != 0) {
        return false;
    }
    if (listening_is(client)) {
        return !channels_all(&client->listener, is_sentinel_channel, NULL);
    }
    return client->has_written ||
           (last != NULL && (command_has_keys(last) || last->route == ROUTE_PUBLISH ||
                             (last->flags & (COMMAND_READONLY | COMMAND_WRITE)) != 0 ||
                             (last->acl & COMMAND_ACL_TRANSACTION) != 0));
}

static size_t close_applications(struct clients *clients, uint64_t born_before_us) {
    size_t count = 0;
    for (struct client *client = clients->first; client != NULL; client = client->next) {
        if (!client->last_words && client->born_us < born_before_us && is_application(client)) {
            clients_dismiss(client);
            count++;
        }
    }
    return count;
}

static void settle(struct server *server, uint64_t now_us) {
    static const char *const names[] = {[SENTINEL_MASTER] = "the master",
                                        [SENTINEL_REPLICA] = "a replica",
                                        [SENTINEL_CUT_OFF] = "unable to serve"};
    struct sentinel_failover *failover = &server->clients->sentinel.failover;
    const bool is_cut_off = failover->role == SENTINEL_CUT_OFF;
    const bool is_new = failover->role != failover->settled;
    if (is_cut_off || (is_new && sentinel_has_own_port(server))) {
        const size_t closed =
            close_applications(server->clients, is_cut_off ? UINT64_MAX : failover->since_us);
        if (is_new || closed > 0) {
            log_line(server->log, is_new ? LOG_NOTICE : LOG_VERBOSE,
                     "To Sentinel clients this node is now %s. Closed %zu connections, so that "
                     "they ask for the master again",
                     names[failover->role], closed);
        }
    }
    failover->settled = failover->role;
    failover->since_us = now_us;
}

void sentinel_failover_tick(struct server *server) {
    struct sentinel_failover *failover = &server->clients->sentinel.failover;
    if (!failover->is_wanted && has_sentinel(driver_node(server->driver))) {
        failover->is_wanted = true;
        log_line(server->log, LOG_NOTICE,
                 "The cluster has Sentinel clients. If this node is cut off from the others, it "
                 "will close its applications' connections");
    }
    if (!failover->is_wanted) {
        return;
    }
    const enum sentinel_role role = sentinel_role(server, server->config->port == 0);
    const uint64_t now_us = clock_now().mono_us;
    if (role != failover->role) {
        failover->role = role;
        failover->since_us = now_us;
    } else if (now_us - failover->since_us >= SETTLE_US) {
        settle(server, now_us);
    }
}
