/* One request about several keys of a slot; see slot_submit.h. */
#include "server/commands/slot_submit.h"

#include "exec/table/requests.h"
#include "exec/table/transaction.h"
#include "replication/core/client_op.h"
#include "replication/node_level.h"
#include "server/clients/call.h"
#include "server/clients/keyspace.h"
#include "server/driver.h"
#include "server/server.h"

enum rd_err slot_submit(struct call *call, uint32_t part, const struct transaction_keys *keys,
                        struct client_request *request) {
    struct buf others = {0};
    enum rd_err err = request_for_keys(keys, &others, request);
    if (err == RD_OK) {
        call->number = keys->writes;
        err = keyspace_submit(call, part, request);
    }
    buf_free(&others);
    return err;
}

size_t slot_most_keys(const struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    for (size_t i = 0; node_level(node) < LEVEL_OWNERS && i < node_member_count(node); i++) {
        if (node_level_of(node, i) < LEVEL_OWNERS) {
            return TRANSACTION_OLD_MOST_KEYS;
        }
    }
    return TRANSACTION_MOST_KEYS;
}
