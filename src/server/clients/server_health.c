/* See server_health.h. */
#include "server/clients/server_health.h"

#include <stdio.h>

#include "base/bounds.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/spread_record.h"
#include "server/clients/client_types.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/store.h"

uint32_t server_standalone_database(const struct node *node) {
    return database_is_whole(node_live(node)->conf->partitioner, 0) ? 0 : DATABASE_STANDALONE;
}

static uint16_t partition_of(const struct node *node, uint32_t database) {
    const uint16_t slot =
        database == 0 ? slot_of_tag(PARTITIONER_DATABASE, "", 0) : database_slot(database);
    return slot_partition(slot, node_live(node)->conf->partitions);
}

static bool lacks_majority(const struct node *node, uint16_t partition) {
    const struct node_conf *conf = node_live(node)->conf;
    uint16_t members[PREFLIST_MAX_N];
    size_t homes = 0;
    size_t up = 0;
    const size_t count = node_preflist(node, partition, members, PREFLIST_MAX_N, &homes);
    for (size_t i = 0; i < count && i < homes; i++) {
        struct member_view member;
        node_member(node, members[i], clock_now(), &member);
        up += member.state == MEMBER_UP;
    }
    return homes > 0 && up <= homes / 2 &&
           node_conf_needs_majority(conf, (uint32_t)least(conf->r, conf->w), homes);
}

bool server_lacks_majority(const struct node *node) {
    return lacks_majority(node, partition_of(node, server_standalone_database(node)));
}

/* Packages open standalone-port for everybody, so that alone says nothing. */
static bool serves_whole_database(const struct server *server) {
    if (database_is_whole(server->config->partitioner, 0)) {
        return true;
    }
    return config_serves_standalone(server->config) &&
           (server->clients->has_had_standalone_client ||
            store_live_count(server->store, 0, SLOT_COUNT - 1) ==
                store_above_count(server->store, 0, SLOT_COUNT - 1));
}

uint32_t server_find_without_majority(const struct server *server, struct database_set *out) {
    const struct node *node = driver_node(server->driver);
    const struct database_set *strict = node_live(node)->strict_databases;
    const uint32_t standalone = server_standalone_database(node);
    const bool has_spread_keys =
        spread_summarize(node_live(node)->spread, SPREAD_ANY_DATABASE).has_spread_keys;
    bool is_failing[SLOT_COUNT] = {0}; /* by partition */
    for (uint32_t number = 0; number < DATABASE_SCRIPTS; number++) {
        const bool is_used =
            number == standalone
                ? serves_whole_database(server)
                : number > 0 && store_above_in_slot(server->store, database_slot(number)) > 0;
        if (is_used && !database_set_has(strict, number) &&
            lacks_majority(node, partition_of(node, number))) {
            is_failing[partition_of(node, number)] = true;
            (void)database_set_add(out, number);
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < node_live(node)->conf->partitions; i++) {
        count += is_failing[i] || (has_spread_keys && lacks_majority(node, (uint16_t)i));
    }
    return count;
}

/* Neither with regions nor while replica counts change is a strict database a reason to leave the
 * node: a load balancer would take a whole region, or all nodes, from the other databases. */
static bool standalone_fails(const struct node *node, const struct node_health *health) {
    if (server_lacks_majority(node)) {
        return true;
    }
    return database_set_has(&health->strict_failing, server_standalone_database(node)) &&
           !node_live(node)->conf->has_regions && !health->are_replicas_changing;
}

void server_health(const struct server *server, struct instant now, struct node_health *out) {
    struct readiness *readiness = &out->readiness;
    node_health(driver_node(server->driver), now, out);
    if (readiness->err == RD_OK && standalone_fails(driver_node(server->driver), out) &&
        serves_whole_database(server)) {
        readiness->err = RD_ENOQUORUM;
        (void)snprintf(readiness->reason, sizeof readiness->reason,
                       "this node reaches no majority of the home replicas of the standalone "
                       "database");
    }
}
