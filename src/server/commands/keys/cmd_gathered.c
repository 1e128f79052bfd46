/* Commands that read several keys and then compute: MSETNX, BITOP, LCS. Each key is read on its own. */
#include <stdlib.h>

#include "exec/types/event_classes.h"
#include "exec/types/values.h"
#include "replication/values/object.h"
#include "server/clients/call.h"
#include "server/clients/call_order.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/gather.h"
#include "server/commands/keys/cmd_keys.h"
#include "server/commands/transactions/cmd_multi.h"
#include "server/config/config.h"
#include "server/server.h"

/* ---- MSETNX ----------------------------------------------------------------------------------------- */

static enum call_progress set_if_none(struct call *call, int64_t found, struct blob *const *values,
                                      size_t count) {
    (void)values;
    (void)count;
    if (found > 0) {
        resp_write_int(call_reply(call), 0);
        return CALL_DONE;
    }
    return gather_sets(call, 1);
}

enum call_progress cmd_msetnx(struct call *call) {
    static const struct gather_plan plan = {.request = gather_request_read,
                                            .answer = gather_note_value,
                                            .then = set_if_none,
                                            .repeated = GATHER_FIRST_OF_EACH};
    if (call->argc % 2 == 0) {
        return call_error(call, "ERR wrong number of arguments for 'msetnx' command");
    }
    if (multi_is_better(call)) {
        return multi_alone(call);
    }
    return call_keep_args(call) != RD_OK ? call_fail(call, RD_ENOMEM, NULL) : gather(call, &plan);
}

/* ---- BITOP, LCS ------------------------------------------------------------------------------ */

/* Runs the command's function on the strings that were gathered, and appends its reply to `reply`.
 * A function that writes its first key needs `first`, which gets the new value, and NULL in
 * values[0]. */
static enum rd_err compute(struct call *call, struct blob *const *values, size_t count,
                           struct buf *reply, struct blob **first) {
    struct rmw_place *places = calloc(count, sizeof *places);
    struct value_op op = {.argv = call->argv,
                          .argc = call->argc,
                          .name = call->row->name,
                          .max_bytes = call_server(call)->config->proto_max_bulk_bytes,
                          .places = calloc(count, sizeof *op.places),
                          .place_count = count};
    enum rd_err err = RD_ENOMEM;
    if (places != NULL && op.places != NULL) {
        for (size_t i = 0; i < count; i++) {
            places[i].value = values[i];
            op.places[i] = &places[i];
        }
        err = value_run(call->row->value, &op, call->proto, reply);
        if (first != NULL) {
            *first = places[0].value;
        }
    }
    free(op.places);
    free(places);
    return err;
}

static enum call_progress bitop_reply(struct call *call, uint32_t part,
                                      struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    if (call->number == 0 && reply->existed) {
        keyspace_announce(call, EVENTS_GENERIC, "del", call->argv[2]);
    }
    resp_write_int(call_reply(call), (int64_t)call->number);
    return CALL_DONE;
}

/* values[0] is NULL: the destination was not kept. */
static enum call_progress write_result(struct call *call, int64_t found, struct blob *const *values,
                                       size_t count) {
    struct client_request request = {
        .op = CLIENT_WRITE, .key = call->argv[2].data, .key_len = call->argv[2].len};
    struct buf reply = {0}; /* not sent: bitop_reply answers when the write has ended */
    if (found < 0) {
        return call_error(call, VALUE_WRONG_TYPE);
    }
    enum rd_err err = compute(call, values, count, &reply, &request.value);
    buf_free(&reply);
    if (err == RD_OK) {
        call->number = request.value != NULL ? request.value->len : 0;
        call->on_reply = bitop_reply;
        err = call_submit(call, 0, &request);
    }
    blob_unref(request.value);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* The destination may hold anything. */
static void note_source(struct call *call, size_t index, struct client_reply *reply,
                        int64_t *number, struct blob **values) {
    if (index > 0) {
        gather_note_string(call, index, reply, number, values);
    }
}

enum call_progress cmd_bitop(struct call *call) {
    static const struct gather_plan plan = {
        .request = gather_request_read, .answer = note_source, .then = write_result};
    if (!cmd_value_check(call)) {
        return CALL_DONE;
    }
    if (multi_is_better(call)) {
        return multi_alone(call);
    }
    return call_keep_args(call) != RD_OK ? call_fail(call, RD_ENOMEM, NULL) : gather(call, &plan);
}

static enum call_progress write_lcs(struct call *call, int64_t found, struct blob *const *values,
                                    size_t count) {
    struct buf reply = {0};
    if (found < 0) {
        return call_error(call, VALUE_LCS_WRONG_TYPE);
    }
    enum rd_err err = compute(call, values, count, &reply, NULL);
    if (err == RD_OK) {
        resp_write_raw(call_reply(call), buf_data(&reply), buf_len(&reply));
    }
    buf_free(&reply);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}

enum call_progress cmd_lcs(struct call *call) {
    static const struct gather_plan plan = {
        .request = gather_request_read, .answer = gather_note_string, .then = write_lcs};
    if (!cmd_value_check(call)) {
        return CALL_DONE;
    }
    if (call_is_of_strict_database(call)) {
        return multi_alone(call);
    }
    return call_keep_args(call) != RD_OK ? call_fail(call, RD_ENOMEM, NULL) : gather(call, &plan);
}
