/* Which commands count as reads. See key_reads.h. */
#include "server/clients/calls/key_reads.h"

#include <string.h>

#include "exec/table/key_uses.h"
#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/driver.h"
#include "server/server.h"

/* For eviction. As in Redis, those that only ask about a key do not count: EXISTS, TYPE, TTL,
 * OBJECT. */
static bool is_read(const struct call *call) {
    const struct command *row = call->row;
    if ((row->flags & (COMMAND_WRITE | COMMAND_PUBSUB)) != 0) {
        return false;
    }
    if ((row->acl & COMMAND_ACL_KEYSPACE) != 0) {
        return strcmp(row->name, "touch") == 0;
    }
    return !call->client->no_touch && strcmp(row->name, "memory|usage") != 0 &&
           (row->acl & COMMAND_ACL_TRANSACTION) == 0;
}

static bool is_use(const struct call *call) {
    return key_uses_include(call->row) &&
           (!call->client->no_touch || strcmp(call->row->name, "touch") == 0);
}

void key_reads_note(const struct call *call, const struct command_keys *keys) {
    struct driver *driver = call_server(call)->driver;
    struct node *node = driver_node(driver);
    if (is_use(call)) {
        for (size_t i = 0; i < keys->count; i++) {
            node_note_use(node, driver_now(driver).mono_us, call->argv[command_key(keys, i)]);
        }
    }
    if (node_live(node)->limit->cluster_state != 0 && is_read(call)) {
        for (size_t i = 0; i < keys->count; i++) {
            node_note_read(node, driver_now(driver), call->argv[command_key(keys, i)]);
        }
    }
}
