/* DYNCLUSTER BACKUP: gives this node's rows to `redynamo-tools backup`. The server writes no file.
 *
 *     START             node id (20 bytes), leaves
 *     START JOINING     the same, also if the node is joining: for a history
 *     COMPARE leaf sums the ranges of that leaf that are unchanged; only before the first NEXT
 *     RECENT runs place recent rows where that leaf differs, the next place or 0, microseconds to
 *                       wait; only before the first NEXT
 *     REFINE width parts
 *                       the ranges of these that are unchanged, how many parts it has looked at,
 *                       microseconds to wait; only before the first NEXT
 *     NEXT [leaf-set]   rows, microseconds to wait, percent done; in the last reply also leaves,
 *                       level, engine, whether rows were lost, time (ms), tombstone-grace (s)
 *     NODES names       asks for these nodes of collections, and replies as NEXT
 *     SAVED BACKUP|CUT  OK; the tool has synced a backup, or a complete cut (backup_times.h)
 *     SAVED CUT begin covered keep
 *                       the same, with the reach of that history in seconds
 *
 * store/backup/backup_stream.h says what these are. A backup belongs to its connection, and ends
 * with it. backup_follow.h has the steps for a history, and backup_export.h those for an export. */
#include "base/bounds.h"
#include "base/text.h"
#include "health/spread_text.h"
#include "replication/node/node.h"
#include "replication/node/node_cuts.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client.h"
#include "server/commands/admin/backup_export.h"
#include "server/commands/admin/backup_follow.h"
#include "server/commands/common/commands.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "store/backup/backup_stream.h"
#include "store/directory/open.h"

static void end_backup(struct client *client) {
    client->clients->server->backup_times.running -= client->backup != NULL;
    backup_stream_close(client->backup);
    client->backup = NULL;
}

static struct backup_stream *backup_of(const struct call *call) {
    return call->client->end_backup == end_backup ? call->client->backup : NULL;
}

/* A new cluster takes writes a little before it is founded. */
static bool has_its_keys(const struct server *server, bool may_be_joining) {
    const struct node *node = driver_node(server->driver);
    struct node_status status;
    struct member_view self;
    node_status(node, driver_now(server->driver), &status);
    node_member(node, 0, driver_now(server->driver), &self);
    return (status.stats.born || status.stats.open) &&
           (may_be_joining ? !node_cuts_is_rebuilding(node) : self.status != MEMBER_JOINING);
}

/* The error for a node whose data is of no use; else NULL. */
static const char *refusal_of(const struct server *server, bool may_be_joining) {
    if (*node_live(driver_node(server->driver))->is_removed) {
        return "REMOVED this node has left the cluster, or was replaced, so its data is outdated; "
               "back up the current members";
    }
    return has_its_keys(server, may_be_joining)
               ? NULL
               : "ERR this node is still joining or being rebuilt, so it does not have all its "
                 "keys yet; try again when it is a full member";
}

static void end_stream(struct client *client) {
    if (client->backup != NULL) {
        client->end_backup(client);
    }
}

static enum call_progress start(struct call *call, bool may_be_joining) {
    struct server *server = call_server(call);
    struct client *client = call->client;
    struct backup_stream *stream = NULL;
    struct resp_slice leaves;
    const char *refusal = refusal_of(server, may_be_joining);
    if (refusal == NULL && !may_be_joining && /* a history only counts no cuts meanwhile */
        spread_is_changing(node_live(driver_node(server->driver))->spread)) {
        refusal = "ERR " SPREAD_TEXT_NO_BACKUP;
    }
    end_stream(client);
    if (refusal != NULL) {
        return call_error(call, refusal);
    }
    enum rd_err err = backup_stream_open(server->store, &stream, &leaves);
    if (err == RD_EEXIST) {
        return call_error(call, "ERR another backup of this node is running; try again when it has "
                                "ended");
    }
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    client->backup = stream;
    client->end_backup = end_backup;
    server->backup_times.running++;
    server->backup_times.is_sent = false;
    server->backup_times.has_refused_save = false;
    server->backup_times.began_s = driver_now(server->driver).wall_us / 1000000;
    log_line(server->log, LOG_NOTICE, "The client %s has begun a backup", client->address);
    const struct node_id self = node_live(driver_node(server->driver))->self;
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 2);
    resp_write_bulk(w, self.bytes, sizeof self.bytes);
    resp_write_bulk(w, leaves.data, leaves.len);
    return CALL_DONE;
}

static enum call_progress give_up(struct call *call, enum rd_err err) {
    end_backup(call->client);
    if (err == RD_ETOOBIG) {
        return call_errorf(call,
                           "ERR the backup fell %zu MB behind the writes; it needs a faster "
                           "network or disk, or a quieter time",
                           BACKUP_BACKLOG_BYTES >> 20);
    }
    if (err == RD_EAGAIN) {
        log_line(
            call_server(call)->log, LOG_NOTICE,
            "The snapshot for a backup was given up, since the disk is too full or has errors. "
            "The next backup does without one, which slows writes down more");
        return call_error(call,
                          "TRYAGAIN the node has given up its snapshot, since its disk is too "
                          "full or has errors; the next backup does without one");
    }
    if (err == RD_ECLOSED) {
        return call_errorf(call,
                           "ERR this backup stood still for %d seconds, and another began; start "
                           "it again when that one has ended",
                           BACKUP_SILENCE_S);
    }
    return call_errorf(call,
                       "ERR the node cannot read its data: %s; check its log and its disk, then "
                       "start the backup again",
                       rd_err_text(err));
}

static uint64_t count_requests(const struct server *server) {
    struct driver_stats peers;
    driver_stats(server->driver, &peers);
    return server->counters.commands_processed + peers.frames_in;
}

static enum call_progress next(struct call *call, const uint8_t *leaf_set) {
    struct server *server = call_server(call);
    struct backup_portion portion;
    enum rd_err err =
        backup_stream_next(call->client->backup, leaf_set, count_requests(server), &portion);
    if (err != RD_OK) {
        return give_up(call, err);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, portion.last ? 9 : 3);
    resp_write_bulk(w, portion.rows.data, portion.rows.len);
    resp_write_int(w, (int64_t)portion.wait_us);
    resp_write_int(w, portion.percent);
    if (portion.last) {
        server->backup_times.is_sent = true;
        resp_write_bulk(w, portion.leaves.data, portion.leaves.len);
        resp_write_int(w, portion.level);
        resp_write_int(w, store_engine_of(server->store));
        resp_write_int(w, portion.damaged);
        resp_write_int(w, (int64_t)((driver_now(server->driver).wall_us - portion.age_us) / 1000));
        resp_write_int(w, server->config->tombstone_grace_s);
        end_backup(call->client);
    }
    return CALL_DONE;
}

/* FOLLOW and CUT. A node that begins to be rebuilt loses its stream. */
static enum call_progress follow(struct call *call, bool opens) {
    const char *refusal = refusal_of(call_server(call), true);
    if (opens || refusal != NULL) {
        end_stream(call->client);
    }
    if (refusal != NULL) {
        return call_error(call, refusal);
    }
    return opens ? backup_follow_open(call) : backup_follow_cut(call, call->argc == 4);
}

static enum call_progress note_saved(struct call *call, bool is_cut) {
    struct server *server = call_server(call);
    struct backup_times *times = &server->backup_times;
    struct driver_stats driver;
    driver_stats(server->driver, &driver);
    times->changed_rows = is_cut ? times->changed_rows : driver.changed_rows;
    backup_times_note(times, server->config->dir, is_cut,
                      driver_now(server->driver).wall_us / 1000000);
    return call_ok(call);
}

static enum call_progress note_reach(struct call *call) {
    struct server *server = call_server(call);
    uint64_t seconds[3];
    for (size_t i = 0; i < 3; i++) {
        const struct resp_slice arg = call->argv[4 + i];
        if (text_u64((const char *)arg.data, arg.len, &seconds[i]) != RD_OK) {
            return call_error(call, "ERR syntax error");
        }
        seconds[i] = least(seconds[i], BACKUP_TIMES_MOST_S);
    }
    const struct history_reach reach = {seconds[0], seconds[1], seconds[2]};
    backup_times_note_reach(&server->backup_times, &reach, call->client->id,
                            driver_now(server->driver).wall_us / 1000000);
    return note_saved(call, true);
}

/* True if the call is that step, alone or with `option`, which may be NULL. */
static bool is_step(const struct call *call, const char *step, const char *option) {
    return call_arg_is(call, 2, step) &&
           (call->argc == 3 || (call->argc == 4 && option != NULL && call_arg_is(call, 3, option)));
}

static enum call_progress compare(struct call *call) {
    struct resp_slice unchanged = {0};
    uint64_t leaf = 0;
    const enum rd_err err =
        text_u64((const char *)call->argv[3].data, call->argv[3].len, &leaf) == RD_OK
            ? backup_stream_compare(call->client->backup, leaf, call->argv[4], &unchanged)
            : RD_EPROTO;
    if (err != RD_OK) {
        return err == RD_EPROTO ? call_error(call, "ERR syntax error") : give_up(call, err);
    }
    resp_write_bulk(call_reply(call), unchanged.data, unchanged.len);
    return CALL_DONE;
}

static enum call_progress recent(struct call *call) {
    struct backup_recent found = {0};
    uint64_t runs = 0;
    uint64_t place = 0;
    const enum rd_err err =
        text_u64((const char *)call->argv[3].data, call->argv[3].len, &runs) == RD_OK &&
                text_u64((const char *)call->argv[4].data, call->argv[4].len, &place) == RD_OK
            ? backup_stream_recent(call->client->backup, (unsigned)least(runs, UINT8_MAX), place,
                                   count_requests(call_server(call)), &found)
            : RD_EPROTO;
    if (err != RD_OK) {
        return err == RD_EPROTO ? call_error(call, "ERR syntax error") : give_up(call, err);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 3);
    resp_write_bulk(w, found.rows.data, found.rows.len);
    resp_write_int(w, (int64_t)found.next_place);
    resp_write_int(w, (int64_t)found.wait_us);
    return CALL_DONE;
}

static enum call_progress refine(struct call *call) {
    struct backup_refined refined = {0};
    uint64_t width = 0;
    const enum rd_err err =
        text_u64((const char *)call->argv[3].data, call->argv[3].len, &width) == RD_OK
            ? backup_stream_refine(call->client->backup, width, call->argv[4],
                                   count_requests(call_server(call)), &refined)
            : RD_EPROTO;
    if (err != RD_OK) {
        return err == RD_EPROTO ? call_error(call, "ERR syntax error") : give_up(call, err);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 3);
    resp_write_bulk(w, refined.unchanged.data, refined.unchanged.len);
    resp_write_int(w, (int64_t)refined.count);
    resp_write_int(w, (int64_t)refined.wait_us);
    return CALL_DONE;
}

static enum call_progress next_of_leaves(struct call *call) {
    return next(call, call->argc == 4 ? call->argv[3].data : NULL);
}

static enum call_progress next_with_nodes(struct call *call) {
    backup_stream_request(call->client->backup, call->argv[3]);
    return next(call, NULL);
}

/* One of the steps that need a backup which has started; NULL: the arguments fit none. */
static command_fn *find_step_of_stream(const struct call *call) {
    if (call->argc == 5) {
        return call_arg_is(call, 2, "compare")  ? compare
               : call_arg_is(call, 2, "recent") ? recent
               : call_arg_is(call, 2, "refine") ? refine
                                                : NULL;
    }
    if (call->argc == 4 && call_arg_is(call, 2, "nodes")) {
        return call->argv[3].len % BACKUP_NODE_NAME_BYTES == 0 ? next_with_nodes : NULL;
    }
    const bool has_set = call->argc == 4 && call->argv[3].len == BACKUP_LEAF_SET_BYTES;
    return (call->argc == 3 || has_set) && call_arg_is(call, 2, "next") ? next_of_leaves : NULL;
}

enum call_progress cmd_dyncluster_backup(struct call *call) {
    if (call->client == NULL) {
        return call_fail(call, RD_ECLOSED, NULL);
    }
    if (is_step(call, "start", "joining")) {
        return start(call, call->argc == 4);
    }
    if (is_step(call, "follow", NULL) || is_step(call, "cut", "now")) {
        return follow(call, call_arg_is(call, 2, "follow"));
    }
    if (call->argc == 4 && (is_step(call, "saved", "backup") || is_step(call, "saved", "cut"))) {
        return note_saved(call, call_arg_is(call, 3, "cut"));
    }
    if (call->argc == 7 && call_arg_is(call, 2, "saved") && call_arg_is(call, 3, "cut")) {
        return note_reach(call);
    }
    if (is_step(call, "rows", NULL)) {
        return backup_follow_rows(call);
    }
    if (call->argc <= 4 && call_arg_is(call, 2, "export")) {
        return backup_export_open(call);
    }
    if (call->argc == 4 && call_arg_is(call, 2, "keys")) {
        return backup_export_keys(call, count_requests(call_server(call)));
    }
    command_fn *step = find_step_of_stream(call);
    if (step != NULL && backup_of(call) == NULL) {
        return call_error(call, "ERR no backup was started on this connection; send DYNCLUSTER "
                                "BACKUP START first");
    }
    return step != NULL ? step(call) : call_error(call, "ERR syntax error");
}
