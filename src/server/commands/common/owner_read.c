/* Reads at the owner. See owner_read.h. */
#include "server/commands/common/owner_read.h"

#include <string.h>

#include "base/text.h"
#include "exec/table/transactions/transaction.h"
#include "exec/types/value.h"
#include "exec/types/values.h"
#include "server/clients/calls/call_order.h"
#include "server/clients/connections/client.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/commands/common/exec_reply.h"
#include "server/commands/common/reading.h"
#include "server/driver.h"
#include "server/server.h"

bool owner_read_is_needed(const struct call *call) {
    const struct node *node = driver_node(call_server(call)->driver);
    if (call_follows(call) || call_is_of_strict_database(call)) {
        return true;
    }
    if ((!call_is_of_whole_database(call) && !call->spread.has_spread_key) ||
        *node_live(node)->member_count == 1) {
        return false;
    }
    return (call->r != 0 ? call->r : node_live(node)->conf->r) > 1;
}

/* Takes request->value. */
static enum rd_err send(struct call *call, uint32_t part, struct client_request *request) {
    request->op = CLIENT_RMW;
    request->only_reads = true;
    request->w = 1;
    const enum rd_err err = call_submit(call, part, request);
    blob_unref(request->value);
    return err;
}

enum rd_err owner_read_part(struct call *call, uint32_t part, const struct resp_slice *argv,
                            size_t argc) {
    struct client_request request = {.key = argv[1].data, .key_len = argv[1].len};
    const enum rd_err err = value_pack(argv, argc, 2, &request.value);
    return err != RD_OK ? err : send(call, part, &request);
}

/* Owners take a command that could have several keys, such as EXISTS, only in a transaction. */
static enum rd_err pack_joint(const struct resp_slice *argv, size_t argc, int proto,
                              struct blob **out) {
    struct transaction transaction = {0};
    enum rd_err err = transaction_add(&transaction, argv, argc, UINT64_MAX);
    err = err != RD_OK ? err : transaction_pack(&transaction, proto, out);
    transaction_free(&transaction);
    return err;
}

enum rd_err owner_read_joint_part(struct call *call, uint32_t part, const struct resp_slice *argv,
                                  size_t argc) {
    struct client_request request = {.key = argv[1].data, .key_len = argv[1].len};
    const enum rd_err err = pack_joint(argv, argc, 2, &request.value);
    return err != RD_OK ? err : send(call, part, &request);
}

static enum rd_err pack(const struct call *call, struct blob **out) {
    return call->row->joint == VALUE_ALONE ? value_pack(call->argv, call->argc, call->proto, out)
                                           : pack_joint(call->argv, call->argc, call->proto, out);
}

/* One that `may_pause` asks for a brief reply. */
static enum rd_err submit(struct call *call, struct client_request *request) {
    const enum rd_err err = pack(call, &request->value);
    if (err != RD_OK) {
        return err;
    }
    const struct resp_slice key = call->argv[call->row->first_key];
    request->key = key.data;
    request->key_len = key.len;
    request->value->bytes[0] |= request->may_pause ? TRANSACTION_BRIEFLY : 0;
    return send(call, keyspace_ask_events(call, 0, request), request);
}

static enum rd_err resume(struct call *call) {
    return submit(call, &(struct client_request){.resumes = true});
}

static bool is_idle_time(const struct call *call) {
    return call->row->value == value_object && strcmp(call->row->name, "object|idletime") == 0;
}

/* The owner hears of this node's reads a moment later. False: its reply is no number. */
static bool write_shorter_idle_time(struct call *call, struct resp_slice reply) {
    struct driver *driver = call_server(call)->driver;
    int64_t seconds = 0;
    if (reply.len < 4 || reply.data[0] != ':' ||
        text_i64((const char *)reply.data + 1, reply.len - 3, &seconds) != RD_OK) {
        return false;
    }
    const uint64_t idle_ms = read_times_idle_ms(&node_live(driver_node(driver))->limit->reads,
                                                read_times_bucket(call->argv[call->row->first_key]),
                                                driver_now(driver).mono_us);
    resp_write_int(call_reply(call), (int64_t)least((uint64_t)seconds, idle_ms / 1000));
    return true;
}

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    const bool is_long = reply->err == RD_OK && buf_len(&reply->reply) == 0;
    if (is_long && call_put_off_until_room(call, TRANSACTION_BRIEF_BYTES, resume)) {
        return CALL_WAITS;
    }
    if (reply->is_paused) {
        call_continue(call, call->connection, call->argv[call->row->first_key]);
    }
    if (reply->err != RD_OK || is_long) { /* nobody is left to read the latter */
        return is_long ? call_fail(call, RD_ETOOLARGE, NULL) : reading_fail(call, reply);
    }
    const struct resp_slice all = resp_slice_of(&reply->reply);
    const size_t at = call->row->joint == VALUE_ALONE ? 0 : exec_reply_first(all);
    reading_count(call, reply->existed);
    if (!is_idle_time(call) || !write_shorter_idle_time(call, all)) {
        resp_write_raw(call_reply(call), all.data + at, all.len - at);
    }
    return CALL_DONE;
}

/* Few calls are in flight where long replies are expected, unless the peer reads none
 * (client.h). */
static bool must_be_brief(const struct call *call) {
    const struct client *client = call->client;
    if (call_is_first_with_room(call) || call->row->joint != VALUE_ALONE) {
        return false;
    }
    const size_t ahead_bytes =
        buf_len(&client->out) + (client->in_flight - 1) * client->expected_bytes;
    return client->expected_bytes <= TRANSACTION_BRIEF_BYTES ||
           ahead_bytes >= client_room_for_large(client);
}

enum call_progress owner_read(struct call *call) {
    struct client_request request = {.may_pause = must_be_brief(call)};
    enum rd_err err = request.may_pause || is_idle_time(call) ? call_keep_args(call) : RD_OK;
    call->on_reply = on_reply;
    err = err != RD_OK ? err : submit(call, &request);
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    return call->connection != 0 ? call_chain(call) : CALL_WAITS;
}
