/* One request about several keys of a slot; see slot_submit.h. */
#include "server/commands/slot_submit.h"

#include "replication/core/client_op.h"
#include "server/clients/call.h"
#include "server/clients/keyspace.h"
#include "server/table/transaction.h"

enum rd_err slot_submit(struct call *call, uint32_t part, const struct transaction_keys *keys,
                        struct client_request *request) {
    struct buf others = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 1; i < keys->count && err == RD_OK; i++) {
        err = client_reply_add_key(&others, keys->items[i]);
    }
    if (err == RD_OK) {
        request->op = CLIENT_RMW;
        request->w = keys->writes ? 0 : 1;
        request->only_reads = !keys->writes;
        request->level = keys->level;
        request->key = keys->items[0].data;
        request->key_len = keys->items[0].len;
        request->others = resp_slice_of(&others);
        call->number = keys->writes;
        err = keyspace_submit(call, part, request);
    }
    buf_free(&others);
    return err;
}
