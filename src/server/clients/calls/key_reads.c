/* Which commands count as reads. See key_reads.h. */
#include "server/clients/calls/key_reads.h"

#include <string.h>

#include "replication/node/node.h"
#include "server/clients/calls/call.h"
#include "server/driver.h"
#include "server/server.h"

/* As in Redis, those that only ask about a key do not count: EXISTS, TYPE, TTL, OBJECT. */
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

void key_reads_note(const struct call *call, const struct command_keys *keys) {
    struct driver *driver = call_server(call)->driver;
    if (!is_read(call)) {
        return;
    }
    for (size_t i = 0; i < keys->count; i++) {
        node_note_read(driver_node(driver), driver_now(driver), call->argv[command_key(keys, i)]);
    }
}
