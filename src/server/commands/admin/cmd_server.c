/* Commands about the server: CONFIG, INFO, TIME, DBSIZE, LASTSAVE, SHUTDOWN. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "server/clients/call.h"
#include "server/clients/client_stats.h"
#include "server/clients/pubsub/sentinel.h"
#include "server/clients/quorum_wait.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/commands/common/options.h"
#include "server/commands/connection/cmd_acl.h"
#include "server/commands/info/info.h"
#include "server/config/config.h"
#include "server/config/config_change.h"
#include "server/config/config_rewrite.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "server/telemetry.h"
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

/* ---- CONFIG ----------------------------------------------------------------------------------------- */

/* A quorum that is not set is shown as the number in force, and so are the cluster's replicas. */
static void emit(void *arg, const char *name, const char *value) {
    struct call *call = arg;
    struct resp_writer *w = call_reply(call);
    const struct node_conf *conf = node_live(driver_node(call_server(call)->driver))->conf;
    const bool is_r = strcmp(name, "read-quorum") == 0;
    char number[12];
    if ((is_r || strcmp(name, "write-quorum") == 0) && strcmp(value, "0") == 0) {
        snprintf(number, sizeof number, "%u", is_r ? conf->r : conf->w);
        value = number;
    } else if (strcmp(name, "replication-factor") == 0) {
        snprintf(number, sizeof number, "%u", conf->n);
        value = number;
    } else if (strcmp(name, "regions") == 0) {
        value = conf->has_regions ? "yes" : "no";
    }
    resp_write_text(w, name);
    resp_write_text(w, value);
}

enum call_progress cmd_config_get(struct call *call) {
    if (!patterns_parse(call, 2)) {
        return CALL_DONE;
    }
    struct resp_writer *w = call_reply(call);
    struct resp_deferred map;
    resp_write_open(w, &map);
    enum rd_err err =
        config_get(call_server(call)->config, call->argv + 2, call->argc - 2, emit, call);
    resp_write_close_map(w, &map);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}

static enum call_progress refuse_set(struct call *call, enum rd_err err, size_t failed,
                                     const char *reason) {
    const struct resp_slice *name = &call->argv[2 + 2 * failed];
    int shown = (int)(name->len < 128 ? name->len : 128);
    if (err == RD_ENOMEM) {
        return call_fail(call, err, NULL);
    }
    if (err == RD_ENOTFOUND) {
        return call_errorf(call,
                           "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
                           shown, (const char *)name->data);
    }
    return call_errorf(call, "ERR CONFIG SET failed (possibly related to argument '%.*s') - %s",
                       shown, (const char *)name->data, reason);
}

enum call_progress cmd_config_set(struct call *call) {
    if (call->argc % 2 != 0) {
        return call_error(call, "ERR syntax error");
    }
    size_t count = (call->argc - 2) / 2;
    struct resp_slice *pairs = malloc(2 * count * sizeof(*pairs));
    if (pairs == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    for (size_t i = 0; i < count; i++) {
        pairs[i] = call->argv[2 + 2 * i];
        pairs[count + i] = call->argv[3 + 2 * i];
    }
    struct config *config = call_server(call)->config;
    size_t failed = 0;
    char reason[CONFIG_REASON_BYTES] = "";
    enum rd_err err = config_set(config, pairs, pairs + count, count, &failed, reason);
    free(pairs);
    for (size_t i = 2; i < call->argc && err == RD_OK; i += 2) {
        if (call_arg_is(call, i, "requirepass")) {
            return cmd_acl_take_requirepass(call);
        }
    }
    return err != RD_OK ? refuse_set(call, err, failed, reason) : call_ok(call);
}

enum call_progress cmd_config_rewrite(struct call *call) {
    struct server *server = call_server(call);
    char reason[CONFIG_REASON_BYTES] = "";
    enum rd_err err = config_rewrite(server->config, reason);
    if (err == RD_OK) {
        log_line(server->log, LOG_NOTICE, "CONFIG REWRITE: %s has the settings in force",
                 server->config->file);
        return call_ok(call);
    }
    log_line(server->log, LOG_WARNING, "CONFIG REWRITE failed: %s", reason);
    return call_errorf(call, "ERR %s", reason);
}

enum call_progress cmd_config_resetstat(struct call *call) {
    client_stats_reset(call->clients);
    telemetry_reset(call_server(call)->telemetry);
    return call_ok(call);
}
