/* See server_health.h. */
#include "server/clients/server_health.h"

#include <stdio.h>

#include "base/bounds.h"
#include "replication/values/ring/database.h"
#include "server/clients/client_types.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

uint32_t server_standalone_database(const struct node *node) {
    return node_live(node)->conf->partitioner == PARTITIONER_DATABASE ? 0 : DATABASE_STANDALONE;
}

bool server_lacks_majority(const struct node *node) {
    const struct node_conf *conf = node_live(node)->conf;
    const uint32_t database = server_standalone_database(node);
    const uint16_t slot =
        database == 0 ? slot_of_tag(PARTITIONER_DATABASE, "", 0) : database_slot(database);
    uint16_t members[PREFLIST_MAX_N];
    size_t homes = 0;
    size_t up = 0;
    const size_t count = node_preflist(node, slot_partition(slot, conf->partitions), members,
                                       PREFLIST_MAX_N, &homes);
    for (size_t i = 0; i < count && i < homes; i++) {
        struct member_view member;
        node_member(node, members[i], clock_now(), &member);
        up += member.state == MEMBER_UP;
    }
    return homes > 0 && up <= homes / 2 &&
           node_conf_needs_majority(conf, (uint32_t)least(conf->r, conf->w), homes);
}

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
    if (readiness->err == RD_OK && server_lacks_majority(driver_node(server->driver)) &&
        serves_whole_database(server)) {
        readiness->err = RD_ENOQUORUM;
        (void)snprintf(readiness->reason, sizeof readiness->reason,
                       "this node reaches no majority of the home replicas of the standalone "
                       "database");
    }
}
