/* Which connections are closed, and when. See sentinel_failover.h. */
#include "server/clients/pubsub/sentinel_failover.h"

#include "base/bounds.h"
#include "exec/table/sentinel_channels.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/listening.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clients/quorum_wait.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

/* A role counts when it has lasted so long: a busy peer may be suspected for a moment. */
#define SETTLE_US 500000

/* With standalone-wait. Libraries cope better with a wait than with a closed connection. */
#define SHORT_OUTAGE_S 5

/* By then even an idle peer has noticed that this node is cut off. */
#define ANNOUNCED_US 5000000

static bool is_sentinel_channel(void *arg, enum channel_kind kind, struct resp_slice name) {
    (void)arg;
    return kind == CHANNEL_PLAIN && sentinel_channels_have(name);
}

/* One that has chosen its own quorums may be meant to work during a partition. */
static bool has_own_quorums(const struct client *client) {
    return client->r != 0 || client->w != 0 || quorum_wait_is_declined(client);
}

/* Not so an operator, a monitoring agent, or a client that only asks the Sentinel. */
static bool is_application(const struct client *client) {
    const struct command *last = client->last_command;
    if (client->at_sentinel_port || has_own_quorums(client)) {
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

/* `role` rules most connections out cheaply. The others are looked up, since clients with TLS may
 * have another master. */
static bool is_misinformed(const struct server *server, const struct client *client,
                           enum sentinel_role role) {
    const bool was_replica = client->told_role == CLIENT_TOLD_REPLICA;
    struct sentinel_replica replica;
    return client->told_role != CLIENT_TOLD_NOTHING && was_replica == (role == SENTINEL_MASTER) &&
           !(role == SENTINEL_CUT_OFF && has_own_quorums(client)) &&
           was_replica != sentinel_shows_replica(server, client, &replica);
}

/* The others are about to announce that this master is cut off, which moves ioredis. If it had lost
 * its connection by then, the event could end that for good (see dismiss_ioredis). */
static bool leaves_ioredis_to_others(const struct server *server, struct sentinel_view view,
                                     uint64_t now_us) {
    const struct sentinel_failover *failover =
        &server->clients->sentinel.failovers[view.standalone];
    return failover->role == SENTINEL_CUT_OFF && now_us - failover->settled_us < ANNOUNCED_US &&
           sentinel_has_ioredis_followers(server, view);
}

static size_t close_connections(struct server *server, bool standalone, uint64_t now_us) {
    const struct sentinel_failover *failover = &server->clients->sentinel.failovers[standalone];
    const bool spares_ioredis[] = {
        leaves_ioredis_to_others(server, (struct sentinel_view){.standalone = standalone}, now_us),
        leaves_ioredis_to_others(
            server, (struct sentinel_view){.standalone = standalone, .tls = true}, now_us)};
    size_t count = 0;
    for (struct client *client = server->clients->first; client != NULL; client = client->next) {
        const bool awaits_quorum =
            failover->role == SENTINEL_CUT_OFF && client->quorum_wait.requests != NULL;
        if (client->last_words || client->backup != NULL || awaits_quorum ||
            client->at_standalone_port != standalone ||
            (spares_ioredis[client->tls != NULL] && sentinel_is_ioredis(client))) {
            continue;
        }
        const bool is_outdated =
            failover->role == SENTINEL_CUT_OFF ||
            (failover->role != failover->settled && client->born_us < failover->since_us);
        if ((is_outdated && is_application(client)) ||
            is_misinformed(server, client, failover->role)) {
            clients_dismiss(client);
            count++;
        }
    }
    return count;
}

static void settle(struct server *server, bool standalone, uint64_t now_us) {
    static const char *const names[] = {[SENTINEL_MASTER] = "the master",
                                        [SENTINEL_REPLICA] = "a replica",
                                        [SENTINEL_CUT_OFF] = "unable to serve"};
    struct sentinel_failover *failover = &server->clients->sentinel.failovers[standalone];
    const bool is_new = failover->role != failover->settled;
    failover->settled_us = is_new ? now_us : failover->settled_us;
    if (failover->role == SENTINEL_CUT_OFF ||
        (server->clients->sentinel.wants_failover && sentinel_has_own_port(server, standalone))) {
        const size_t closed = close_connections(server, standalone, now_us);
        if (!server->clients->sentinel.wants_failover) {
            log_line(
                server->log, is_new ? LOG_NOTICE : LOG_DEBUG,
                "This node cannot serve. Until it can, it closes the connections of "
                "applications at its standalone ports (%zu now), so that they try another node",
                closed);
        } else if (is_new || closed > 0) {
            log_line(server->log, is_new ? LOG_NOTICE : LOG_VERBOSE,
                     "To Sentinel clients%s this node is now %s. Closed %zu connections, so that "
                     "they ask for the master again",
                     standalone ? " of standalone-port" : "", names[failover->role], closed);
        }
    }
    failover->settled = failover->role;
    failover->since_us = now_us;
}

/* Sentinel clients, and those of a node that has left, are better off elsewhere at once. */
static bool sits_out(const struct server *server, const struct sentinel_failover *failover,
                     enum sentinel_role role) {
    struct node_status status;
    if (role != SENTINEL_CUT_OFF || failover->settled == SENTINEL_CUT_OFF ||
        server->clients->sentinel.wants_failover || server->config->standalone_wait_s == 0) {
        return false;
    }
    node_status(driver_node(server->driver), clock_now(), &status);
    return status.stats.open;
}

bool sentinel_failover_sits_out(const struct server *server, struct sentinel_view view) {
    return view.standalone && sits_out(server, &server->clients->sentinel.failovers[true],
                                       sentinel_role(server, view));
}

static void follow_role(struct server *server, struct sentinel_view view) {
    struct sentinel_failover *failover = &server->clients->sentinel.failovers[view.standalone];
    const enum sentinel_role role = sentinel_role(server, view);
    const uint64_t now_us = clock_now().mono_us;
    const uint64_t settle_us =
        sits_out(server, failover, role)
            ? least((uint64_t)server->config->standalone_wait_s, SHORT_OUTAGE_S) * 1000000
            : SETTLE_US;
    /* A node that serves again closes nothing for that, and sits out the next outage anew. */
    if (role != SENTINEL_CUT_OFF && !server->clients->sentinel.wants_failover) {
        failover->settled = role;
    }
    if (role != failover->role) {
        failover->role = role;
        failover->since_us = now_us;
    } else if (now_us - failover->since_us >= settle_us) {
        settle(server, view.standalone, now_us);
    }
}

void sentinel_failover_tick(struct server *server) {
    const struct config *config = server->config;
    struct sentinel *sentinel = &server->clients->sentinel;
    if (!sentinel->wants_failover && sentinel_is_used(driver_node(server->driver))) {
        sentinel->wants_failover = true;
        log_line(server->log, LOG_NOTICE,
                 "The cluster has Sentinel clients. If this node is cut off from the others, it "
                 "will close its applications' connections");
    }
    if (sentinel->wants_failover) {
        follow_role(server, (struct sentinel_view){.tls = config->port == 0});
    } else if (config->standalone_wait_s == 0) {
        return;
    }
    if (config_serves_standalone(config)) {
        follow_role(server, (struct sentinel_view){.standalone = true,
                                                   .tls = config->standalone_port == 0});
    }
}
