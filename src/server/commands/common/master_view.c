/* The cluster as its masters share it. */
#include "server/commands/common/master_view.h"

#include "replication/core/usage/spread_counts.h"
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/slot.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/clients/connections/client_list.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/topology.h"
#include "store/store.h"

#define SLACK_KEYS 64

/* The port of this machine that a connection came to is at the end of its address. */
static bool came_through(const struct client *client, const struct config *config) {
    const char *colon = strrchr(client->local_address, ':');
    long port = colon == NULL ? 0 : strtol(colon + 1, NULL, 10);
    return port != 0 && port == (client->tls == NULL ? config->cluster_client_port
                                                     : config->cluster_client_tls_port);
}

const struct topology *master_view(const struct call *call) {
    const struct server *server = call_server(call);
    struct topology *topology = call->clients->topology;
    if (call->client == NULL || !came_through(call->client, server->config)) {
        return NULL;
    }
    /* without memory it stays as it was, which is as good as a moment ago */
    (void)topology_update(topology, driver_node(server->driver), clock_now());
    return topology;
}

uint64_t master_view_count(const struct call *call, const struct topology *topology, uint16_t first,
                           uint16_t last) {
    struct store *store = driver_store(call_server(call)->driver);
    const struct node_live *live = node_live(driver_node(call_server(call)->driver));
    uint64_t sum = 0;
    for (uint32_t slot = first; slot <= last;) {
        uint16_t from;
        uint16_t to;
        if (!topology_own_slots(topology, (uint16_t)slot, 0, &from, &to) || from > last) {
            break;
        }
        to = to < last ? to : last;
        const uint64_t rows =
            store_live_count(store, from, to) - store_above_count(store, from, to);
        const uint64_t keys =
            expired_keys_correct(live->expired, KEYS_OF_DATABASE_0, from, to,
                                 unswept_correct_scattered(live->unswept, from, to, rows));
        sum +=
            spread_counts_keys(live->spread_counts, &live->expired->scattered, 0, from, to, keys);
        slot = (uint32_t)to + 1;
    }
    return sum;
}

uint32_t master_view_slack(const struct call *call) {
    struct store_stats stats = {0};
    store_stats(driver_store(call_server(call)->driver), &stats);
    return (uint32_t)(SLACK_KEYS * (uint64_t)SLOT_COUNT / (stats.live_keys + 1));
}

bool master_view_tell_role(const struct call *call, struct sentinel_replica *out) {
    if (master_view(call) != NULL) {
        return false;
    }
    const bool is_replica = sentinel_shows_replica(call_server(call), call->client, out);
    if (call->client != NULL) {
        call->client->told_role = is_replica ? CLIENT_TOLD_REPLICA : CLIENT_TOLD_MASTER;
    }
    return is_replica;
}
