/* Commands on several keys: MGET, MSET, DEL, UNLINK, EXISTS. */
#include <assert.h>

#include "exec/table/transactions/transaction.h"
#include "replication/node/node.h"
#include "replication/values/object.h"
#include "server/clients/calls/call.h"
#include "server/clients/calls/call_order.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/gather.h"
#include "server/commands/common/owner_read.h"
#include "server/commands/common/reading.h"
#include "server/commands/keys/joint_read.h"
#include "server/commands/transactions/cmd_multi.h"
#include "server/driver.h"
#include "server/server.h"

/* Behind gather, if the node keeps those requests in order: they may all have been sent. */
static enum call_progress chain_if_few(struct call *call, size_t key_count,
                                       enum call_progress progress) {
    return progress == CALL_WAITS && key_count <= GATHER_WINDOW ? call_chain(call) : progress;
}
static_assert(GATHER_WINDOW >= TRANSACTION_FEW_KEYS, "so many keys may follow other calls");

/* ---- MGET ------------------------------------------------------------------------------------------- */

/* There may be hundreds of megabytes. Room for all of them is made at once, or they would be copied again and again as it grows; and each value goes when it is written. */
static void write_values(struct call *call, int64_t number, struct blob **values, size_t count) {
    (void)number;
    enum { MORE = 32 }; /* for its length, and ends of lines */
    struct resp_writer *w = call_reply(call);
    size_t bytes = 0;
    uint8_t *room;
    for (size_t i = 0; i < count; i++) {
        bytes += MORE + (values[i] == NULL ? 0 : values[i]->len);
    }
    (void)buf_reserve(w->out, bytes, &room); /* if there is none the writer will say so */
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        if (values[i] == NULL) {
            resp_write_null(w);
        } else {
            resp_write_bulk(w, values[i]->bytes, values[i]->len);
            blob_unref(values[i]);
            values[i] = NULL;
        }
    }
}

enum call_progress cmd_mget(struct call *call) {
    static const struct gather_plan plan = {.request = gather_request_read,
                                            .answer = gather_note_value,
                                            .finish = write_values,
                                            .only_counts_collections = true};
    return joint_read(call, &plan);
}

/* ---- MSET ------------------------------------------------------------------------------------------- */

static enum rd_err request_set(struct call *call, size_t index, struct client_request *request) {
    const struct resp_slice *value = &call->argv[2 + 2 * index];
    request->op = CLIENT_WRITE;
    return blob_new(value->data, value->len, &request->value);
}

static void note_nothing(struct call *call, size_t index, struct client_reply *reply,
                         int64_t *number, struct blob **values) {
    (void)call;
    (void)index;
    (void)reply;
    (void)number;
    (void)values;
}

static void write_ok(struct call *call, int64_t number, struct blob **values, size_t count) {
    (void)number;
    (void)values;
    (void)count;
    call_ok(call);
}

enum call_progress cmd_mset(struct call *call) {
    static const struct gather_plan plan = {.request = request_set,
                                            .answer = note_nothing,
                                            .finish = write_ok,
                                            .repeated = GATHER_LAST_OF_EACH};
    if (call->argc % 2 == 0) {
        return call_error(call, "ERR wrong number of arguments for 'mset' command");
    }
    if (call->argc > 3 && multi_is_better(call)) {
        return multi_alone(call);
    }
    const enum call_progress progress = gather(call, &plan);
    return node_orders_sets(driver_node(call_server(call)->driver), call->argv[1])
               ? chain_if_few(call, call->argc / 2, progress)
               : progress;
}

/* ---- DEL, UNLINK, EXISTS ---------------------------------------------------------------------------- */

static enum rd_err request_delete(struct call *call, size_t index, struct client_request *request) {
    (void)call;
    (void)index;
    request->op = CLIENT_WRITE;
    return RD_OK;
}

static void count_deleted(struct call *call, size_t index, struct client_reply *reply,
                          int64_t *number, struct blob **values) {
    (void)call;
    (void)index;
    (void)values;
    *number += reply->existed;
}

static void count_existing(struct call *call, size_t index, struct client_reply *reply,
                           int64_t *number, struct blob **values) {
    (void)index;
    (void)values;
    *number += reading_winner(call, reply) != NULL;
}

static void write_number(struct call *call, int64_t number, struct blob **values, size_t count) {
    (void)values;
    (void)count;
    resp_write_int(call_reply(call), number);
}

enum call_progress cmd_del(struct call *call) {
    static const struct gather_plan plan = {.request = request_delete,
                                            .answer = count_deleted,
                                            .finish = write_number,
                                            .repeated = GATHER_FIRST_OF_EACH};
    return call->argc > 2 && multi_is_better(call)
               ? multi_alone(call)
               : chain_if_few(call, call->argc - 1, gather(call, &plan));
}

enum call_progress cmd_unlink(struct call *call) {
    return cmd_del(call);
}

enum call_progress cmd_touch(struct call *call) {
    return cmd_exists(call);
}

enum call_progress cmd_exists(struct call *call) {
    static const struct gather_plan plan = {.request = gather_request_read,
                                            .answer = count_existing,
                                            .finish = write_number,
                                            .only_counts_collections = true,
                                            .by_excerpt = true};
    if (call->argc == 2 && owner_read_is_needed(call)) {
        return owner_read(call);
    }
    return joint_read(call, &plan);
}
