/* Commands about the server: INFO, TIME, DBSIZE, LASTSAVE, SHUTDOWN. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "server/clients/call.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clients/quorum_wait.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/commands/info/info.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "store/store.h"

enum call_progress cmd_info(struct call *call) {
    struct buf text = {0};
    const struct topology *masters = master_view(call);
    struct store_stats store = {0};
    store_stats(driver_store(call_server(call)->driver), &store);
    uint64_t keys = masters != NULL ? master_view_count(call, masters, 0, SLOT_COUNT - 1)
                                    : store.live_keys - store.above_keys;
    struct sentinel_replica replica;
    struct readiness readiness;
    struct info_request request = {.names = call->argv + 1,
                                   .count = call->argc - 1,
                                   .keys = keys,
                                   .is_mapped = call->is_mapped,
                                   .is_loading = quorum_wait_is_loading(call->client, &readiness)};
    if (call->client != NULL && call->client->at_standalone_port) {
        const struct config *config = call_server(call)->config;
        request.port =
            call->client->tls != NULL ? config->standalone_tls_port : config->standalone_port;
    }
    if (call->client != NULL && call->client->at_sentinel_port) {
        request.sentinel_client = call->client;
    } else if (info_tells_role(&request) && master_view_tell_role(call, &replica)) {
        request.replica = &replica;
    }
    enum rd_err err = info_write(call_server(call), &request, &text);
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(&text), buf_len(&text));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(&text);
    return CALL_DONE;
}

enum call_progress cmd_time(struct call *call) {
    uint64_t now_us = clock_now().wall_us;
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 2);
    resp_write_bulk_int(w, (int64_t)(now_us / 1000000));
    resp_write_bulk_int(w, (int64_t)(now_us % 1000000));
    return CALL_DONE;
}

static enum call_progress dbsize_reply(struct call *call, uint32_t part,
                                       struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    resp_write_int(call_reply(call), (int64_t)reply->number);
    return CALL_DONE;
}

enum call_progress cmd_dbsize(struct call *call) {
    struct client_request request = {.op = CLIENT_COUNT, .database = call->database};
    const struct topology *masters = master_view(call);
    if (masters != NULL) {
        resp_write_int(call_reply(call),
                       (int64_t)master_view_count(call, masters, 0, SLOT_COUNT - 1));
        return CALL_DONE;
    }
    call->on_reply = dbsize_reply;
    enum rd_err err = call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

enum call_progress cmd_lastsave(struct call *call) {
    struct driver_stats driver = {0};
    driver_stats(call_server(call)->driver, &driver);
    resp_write_int(call_reply(call), (int64_t)(driver.saved_wall_us / 1000000));
    return CALL_DONE;
}

enum call_progress cmd_shutdown(struct call *call) {
    bool save = false, nosave = false, abort = false, other = false;
    for (size_t i = 1; i < call->argc; i++) {
        if (call_arg_is(call, i, "save")) {
            save = true;
        } else if (call_arg_is(call, i, "nosave")) {
            nosave = true;
        } else if (call_arg_is(call, i, "abort")) {
            abort = true;
        } else if (call_arg_is(call, i, "now") || call_arg_is(call, i, "force")) {
            other = true;
        } else {
            return call_error(call, "ERR syntax error");
        }
    }
    if ((save && nosave) || (abort && (save || nosave || other))) {
        return call_error(call, "ERR syntax error");
    }
    if (abort) {
        return call_error(call, "ERR No shutdown in progress.");
    }
    struct server *server = call_server(call);
    server->stop(server);
    call->muted = true; /* the end of the connection is the answer */
    return CALL_DONE;
}
