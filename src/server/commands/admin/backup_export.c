/* A client's export; see backup_export.h. */
#include "server/commands/admin/backup_export.h"

#include <stdlib.h>

#include "base/text.h"
#include "replication/node/node.h"
#include "replication/node/node_catch_up.h"
#include "replication/values/ring/slot.h"
#include "server/clients/connections/client.h"
#include "server/driver.h"
#include "server/server.h"
#include "store/backup/backup_stream.h"

struct export {
    struct catch_up catch_up;
    struct backup_stream *stream; /* NULL while it catches up */
};

static void end_export(struct client *client) {
    struct export *export = client->backup;
    backup_stream_close(export->stream);
    free(export);
    client->backup = NULL;
}

static struct export *export_of(const struct call *call) {
    return call->client->end_backup == end_export ? call->client->backup : NULL;
}

static enum call_progress give_up(struct call *call, const char *error) {
    end_export(call->client);
    return call_error(call, error);
}

/* A hold counts too: the keys may move before the moment of the snapshot. */
static bool is_spread(const struct node *node, uint32_t database) {
    const struct spread_summary rules = spread_summarize(node_live(node)->spread, database);
    return rules.has_spread_keys || rules.is_held;
}

static enum call_progress name_homes(struct call *call, uint32_t database) {
    struct driver *driver = call_server(call)->driver;
    const struct node *node = driver_node(driver);
    uint16_t homes[PREFLIST_MAX_N];
    const size_t count = node_homes(
        node, slot_partition(database_slot(database), node_live(node)->conf->partitions), homes);
    struct resp_writer *w = call_reply(call);
    end_export(call->client);
    resp_write_array(w, 2);
    resp_write_int(w, database);
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        struct member_view member;
        node_member(node, homes[i], driver_now(driver), &member);
        resp_write_bulk(w, member.id.bytes, sizeof member.id.bytes);
    }
    return CALL_DONE;
}

static enum call_progress ask_again(struct call *call) {
    resp_write_null(call_reply(call));
    return CALL_DONE;
}

static enum call_progress open_stream(struct call *call, struct export *export) {
    struct server *server = call_server(call);
    struct resp_slice leaves;
    const enum rd_err err = backup_stream_open(server->store, &export->stream, &leaves);
    if (err != RD_OK) {
        return err == RD_EEXIST ? ask_again(call) : call_fail(call, err, NULL);
    }
    if (!backup_stream_narrow(export->stream, database_slot(export->catch_up.database))) {
        return give_up(call, "ERR the node has storage-engine sqlite, or its disk is too full or "
                             "has errors");
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 2);
    resp_write_int(w, export->catch_up.database);
    resp_write_int(w, (int64_t)(driver_now(server->driver).wall_us / 1000));
    return CALL_DONE;
}

/* The export that the connection is waiting for, or a new one. NULL: out of memory. */
static struct export *find_or_begin(struct call *call, uint32_t database) {
    struct client *client = call->client;
    struct export *export = export_of(call);
    if (export != NULL && export->stream == NULL && export->catch_up.database == database) {
        return export;
    }
    if (client->backup != NULL) {
        client->end_backup(client);
    }
    export = calloc(1, sizeof *export);
    if (export != NULL) {
        export->catch_up.database = database;
        client->backup = export;
        client->end_backup = end_export;
    }
    return export;
}

enum call_progress backup_export_open(struct call *call) {
    struct node *node = driver_node(call_server(call)->driver);
    uint64_t database = call->database;
    if (call->argc == 4 &&
        (text_u64((const char *)call->argv[3].data, call->argv[3].len, &database) != RD_OK ||
         database >= DATABASE_SCRIPTS)) {
        return call_error(call, "ERR DB index is out of range");
    }
    struct export *export = find_or_begin(call, (uint32_t)database);
    if (export == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    if (database == 0 || is_spread(node, (uint32_t)database)) {
        return give_up(call, "ERR its keys are sharded or spread");
    }
    switch (node_catch_up(node, &export->catch_up)) {
    case CATCH_UP_DONE:
        return open_stream(call, export);
    case CATCH_UP_RUNS:
        return ask_again(call);
    case CATCH_UP_NO_COPY:
        return name_homes(call, (uint32_t)database);
    default:
        return give_up(call, "ERR the node cannot compare it with a majority of its home replicas");
    }
}

static enum call_progress fail_stream(struct call *call, enum rd_err err) {
    if (err == RD_EAGAIN) {
        return give_up(call, "TRYAGAIN the node has given up its snapshot, since its disk is too "
                             "full or has errors");
    }
    if (err == RD_ECLOSED) {
        return give_up(call, "ERR the export stood still for a minute, and a backup or another "
                             "export has taken its place");
    }
    end_export(call->client);
    return call_fail(call, err, NULL);
}

enum call_progress backup_export_keys(struct call *call, uint64_t requests) {
    const struct node *node = driver_node(call_server(call)->driver);
    struct export *export = export_of(call);
    struct backup_portion portion;
    if (export == NULL || export->stream == NULL) {
        return call_error(call, "ERR no export was started on this connection; send DYNCLUSTER "
                                "BACKUP EXPORT first");
    }
    if (call->argv[3].len % BACKUP_NODE_NAME_BYTES != 0) {
        return call_error(call, "ERR syntax error");
    }
    if (is_spread(node, export->catch_up.database)) {
        return give_up(call, "ERR DYNCLUSTER SPREAD has begun to move its keys");
    }
    if (call->argv[3].len > 0) {
        backup_stream_request(export->stream, call->argv[3]);
    }
    const enum rd_err err = backup_stream_next(export->stream, NULL, requests, &portion);
    if (err != RD_OK) {
        return fail_stream(call, err);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 5);
    resp_write_bulk(w, portion.rows.data, portion.rows.len);
    resp_write_int(w, (int64_t)portion.wait_us);
    resp_write_int(w, (int64_t)portion.wanted_nodes);
    resp_write_int(w, (int64_t)node_truncation(node, export->catch_up.database));
    resp_write_int(w, portion.last);
    if (portion.last) {
        end_export(call->client);
    }
    return CALL_DONE;
}
