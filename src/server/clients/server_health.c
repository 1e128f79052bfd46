/* See server_health.h. */
#include "server/clients/server_health.h"

#include <stdio.h>

#include "server/clients/pubsub/sentinel.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

/* Packages open standalone-port for everybody, so that alone says nothing. */
static bool serves_whole_database(const struct server *server) {
    if (server->config->partitioner == PARTITIONER_DATABASE) {
        return true;
    }
    return config_serves_standalone(server->config) &&
           (server->clients->has_had_standalone_client ||
            store_live_count(server->store, 0, SLOT_COUNT - 1) ==
                store_above_count(server->store, 0, SLOT_COUNT - 1));
}

void server_health(const struct server *server, struct instant now, struct node_health *out) {
    struct readiness *readiness = &out->readiness;
    node_health(driver_node(server->driver), now, out);
    if (readiness->err == RD_OK && sentinel_lacks_majority(server) &&
        serves_whole_database(server)) {
        readiness->err = RD_ENOQUORUM;
        (void)snprintf(readiness->reason, sizeof readiness->reason,
                       "this node reaches no majority of the home replicas of the standalone "
                       "database");
    }
}
