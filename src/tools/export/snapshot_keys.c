/* Finds a node that gives a snapshot (server/commands/admin/backup_export.h), and reads its stream;
 * see snapshot_keys.h. A head with nodes waits until the portion that has it is through. Then the
 * trees of some megabytes of heads are fetched together, level by level. */
#include "tools/export/snapshot_keys.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/bounds.h"
#include "replication/values/ring/preflist.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/backup/backup_nodes.h"
#include "tools/backup/cluster_members.h"
#include "tools/export/snapshot_rows.h"

#define POLL_US 20000
#define PATIENCE_US 3000000 /* then the user is told what it waits for */
#define MOST_WAIT_US 100000
#define TREE_BYTES ((uint64_t)16 << 20)
#define MOST_NAMES 1024 /* of nodes, in one request */

/* The items of the replies to EXPORT and KEYS. */
enum { DATABASE, TIME_OR_HOMES, EXPORT_ITEMS };
enum { ROWS, WAIT_US, WANTED_NODES, TRUNCATION, IS_LAST, KEYS_ITEMS };

struct reading {
    struct snapshot_rows rows;
    struct connection *node; /* that has the stream */
    uint64_t wait_us;        /* before it is asked again */
    bool has_objects;
    char reason[STORE_REASON_BYTES]; /* why there is no snapshot; empty: it is no Redynamo */
};

static void note_refusal(struct reading *reading, const struct reply *reply) {
    const char *text = reply == NULL                ? connection_error(reading->node)
                       : reply->type == REPLY_ERROR ? (const char *)reply->text.data
                                                    : "the node has sent an unknown reply";
    if (connection_error_has(reply, "unknown command")) {
        text = "";
    } else if (connection_error_has(reply, "syntax error")) {
        text = "the node has an older release";
    } else if (strncmp(text, "ERR ", strlen("ERR ")) == 0) {
        text += strlen("ERR ");
    }
    (void)disk_say(RD_EREFUSED, reading->reason, "%s", text);
}

/* ---- the stream ------------------------------------------------------------------------------ */

/* The items of the next portion, borrowed until the next reply. NULL: the stream has failed. */
static const struct reply *ask_for_portion(struct reading *reading, struct resp_slice names) {
    const struct resp_slice words[] = {resp_slice_text("DYNCLUSTER"), resp_slice_text("BACKUP"),
                                       resp_slice_text("KEYS"), names};
    if (reading->wait_us > 0) {
        usleep((useconds_t)least(reading->wait_us, MOST_WAIT_US));
    }
    connection_send(reading->node, sizeof words / sizeof *words, words);
    const struct reply *reply = connection_receive(reading->node);
    if (reply == NULL || reply->count != KEYS_ITEMS) {
        note_refusal(reading, reply);
        return NULL;
    }
    reading->wait_us = (uint64_t)reply->items[WAIT_US].integer;
    return reply->items;
}

/* Fetches all nodes below `heads`. Errors: RD_ECLOSED (the stream has failed), and as
 * snapshot_rows_add_nodes. */
static enum rd_err fetch_trees(struct reading *reading, struct resp_slice heads) {
    const struct node_index none = {0};
    struct node_requests requests = {.known = &none};
    enum rd_err err = node_requests_note(&requests, heads);
    for (bool is_awaited = false; err == RD_OK && (is_awaited || buf_len(&requests.names) > 0);) {
        struct resp_slice names = resp_slice_of(&requests.names);
        names.len = least(names.len, (size_t)MOST_NAMES * BACKUP_NODE_NAME_BYTES);
        const struct reply *items = ask_for_portion(reading, names);
        if (items == NULL) {
            err = RD_ECLOSED;
            break;
        }
        buf_consume(&requests.names, names.len);
        is_awaited = items[WANTED_NODES].integer > 0;
        err = snapshot_rows_add_nodes(&reading->rows, items[ROWS].text);
        err = err == RD_OK ? node_requests_note(&requests, items[ROWS].text) : err;
    }
    node_requests_free(&requests);
    return err;
}

static enum rd_err hand_heads(struct reading *reading) {
    struct snapshot_rows *rows = &reading->rows;
    enum rd_err err = RD_OK;
    while (err == RD_OK && buf_len(&rows->heads) > 0 && transfer_goes_on(rows->source->transfer)) {
        const struct resp_slice heads = snapshot_rows_first_heads(rows, TREE_BYTES);
        err = fetch_trees(reading, heads);
        err = err == RD_OK ? snapshot_rows_hand_heads(rows, heads.len) : err;
    }
    return err;
}

/* The first objects come after the moment of the snapshot. If the database has been flushed in
 * between, all are covered, and the export shows the moment of that flush. */
static enum rd_err hand_portion(struct reading *reading, const struct reply *items) {
    if (!reading->has_objects && items[ROWS].text.len > 0) {
        reading->has_objects = true;
        snapshot_rows_truncate(&reading->rows, (uint64_t)items[TRUNCATION].integer);
    }
    const enum rd_err err = snapshot_rows_hand(&reading->rows, items[ROWS].text);
    return err == RD_OK ? hand_heads(reading) : err;
}

/* False: it has failed before the first object. */
static bool read_stream(struct reading *reading) {
    struct transfer *transfer = reading->rows.source->transfer;
    enum rd_err err = RD_OK;
    for (bool is_last = false; err == RD_OK && !is_last && transfer_goes_on(transfer);) {
        const struct reply *items = ask_for_portion(reading, resp_slice_text(""));
        is_last = items != NULL && items[IS_LAST].integer != 0;
        err = items != NULL ? hand_portion(reading, items) : RD_ECLOSED;
    }
    if (err == RD_ECLOSED && !reading->has_objects) {
        return false;
    }
    if (err != RD_OK) {
        transfer_fail(transfer, "cannot read the snapshot of %s to its end: %s; export again",
                      connection_address(reading->node),
                      err == RD_ECLOSED ? reading->reason : rd_err_text(err));
    }
    return true;
}

/* ---- finding a node -------------------------------------------------------------------------- */

/* The items of the reply to EXPORT, borrowed until the next reply. NULL: it was refused. `database`
 * NULL: the selected one. */
static const struct reply *ask_for_stream(struct reading *reading, const char *database) {
    const uint64_t began_us = timing_now_us();
    const struct reply *reply = NULL;
    for (bool has_told = false;; usleep(POLL_US)) {
        reply =
            connection_error(reading->node) != NULL
                ? NULL
                : connection_call(reading->node, "DYNCLUSTER", "BACKUP", "EXPORT", database, NULL);
        if (reply == NULL || reply->type != REPLY_NIL) {
            break;
        }
        if (!has_told && timing_now_us() - began_us > PATIENCE_US) {
            transfer_say(reading->rows.source->transfer,
                         "Waiting until %s has compared its keys with another replica's, and no "
                         "backup of it is running.",
                         connection_address(reading->node));
            has_told = true;
        }
    }
    if (reply == NULL || reply->count != EXPORT_ITEMS) {
        note_refusal(reading, reply);
        return NULL;
    }
    reading->rows.database = (uint32_t)reply->items[DATABASE].integer % DATABASE_MOST;
    reading->rows.now_ms = (uint64_t)reply->items[TIME_OR_HOMES].integer;
    (void)disk_say(RD_EREFUSED, reading->reason,
                   "no home replica with all its keys can be reached");
    return reply->items;
}

static bool is_open(const struct reply *items) {
    return items != NULL && items[TIME_OR_HOMES].type == REPLY_INTEGER;
}

static bool read_at(struct reading *reading, const struct cluster_member *home) {
    char database[TRANSFER_NUMBER_BYTES];
    struct connection_options options = *reading->rows.source->options;
    options.address = home->address;
    transfer_number(database, reading->rows.database);
    reading->node = connection_open(&options);
    const bool has_read = is_open(ask_for_stream(reading, database)) && read_stream(reading);
    connection_close(&reading->node);
    return has_read;
}

static bool read_elsewhere(struct reading *reading, const struct reply *homes) {
    struct node_id ids[PREFLIST_MAX_N];
    struct cluster_members members = {0};
    size_t count = 0;
    for (size_t i = 0; i < least(homes->count, PREFLIST_MAX_N); i++) {
        if (homes->items[i].text.len == NODE_ID_BYTES) {
            memcpy(ids[count++].bytes, homes->items[i].text.data, NODE_ID_BYTES);
        }
    }
    const struct reply *reply = connection_call(reading->node, "DYNCLUSTER", "NODES", NULL);
    if (reply == NULL ||
        cluster_members_read(&members, reply, reading->rows.source->options->tls) != RD_OK) {
        note_refusal(reading, reply);
        return false;
    }
    bool has_read = false;
    for (size_t i = 0; i < count && !has_read; i++) {
        const struct cluster_member *home = cluster_members_find(&members, &ids[i]);
        has_read = home != NULL && home->address[0] != 0 && read_at(reading, home);
    }
    cluster_members_free(&members);
    return has_read;
}

/* A scan is also the barrier that a strict database needs before EXPORT. */
static bool may_have_keys(struct server_source *source) {
    struct transfer_scan scan = {0};
    const struct reply *names = transfer_scan(source->transfer, source->connection, &scan);
    return names != NULL && (names->count > 0 || strcmp(scan.cursor, "0") != 0);
}

bool snapshot_keys_hand(struct server_source *source) {
    struct reading reading = {.rows.source = source, .node = source->connection};
    if (!may_have_keys(source)) {
        return true;
    }
    const struct reply *items = ask_for_stream(&reading, NULL);
    const bool has_read = is_open(items)
                              ? read_stream(&reading)
                              : items != NULL && read_elsewhere(&reading, &items[TIME_OR_HOMES]);
    if (has_read) {
        snapshot_rows_hand_unread(&reading.rows);
    } else if (reading.reason[0] != 0 &&
               transfer_is_connected(source->transfer, source->connection)) {
        transfer_say(source->transfer,
                     "Database %" PRIu64 " is read key by key, and not as a snapshot: %s.",
                     source->db, reading.reason);
    }
    snapshot_rows_free(&reading.rows);
    return has_read;
}
