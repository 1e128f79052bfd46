/* A client's change stream; see backup_follow.h. */
#include "server/commands/admin/backup_follow.h"

#include <stdlib.h>

#include "health/spread_text.h"
#include "replication/node/node.h"
#include "replication/node/node_cuts.h"
#include "server/clients/connections/client.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "store/backup/change_stream.h"

#define NO_STREAM "ERR no history is being kept on this connection"

struct follow {
    struct change_stream *stream;
    bool is_waiting;     /* a cut was asked for, and has not been made */
    struct buf log_ends; /* as of then */
};

static void end_follow(struct client *client) {
    struct follow *follow = client->backup;
    change_stream_close(follow->stream);
    buf_free(&follow->log_ends);
    free(follow);
    client->backup = NULL;
}

static struct follow *follow_of(const struct call *call) {
    return call->client->end_backup == end_follow ? call->client->backup : NULL;
}

static enum call_progress give_up(struct call *call, enum rd_err err) {
    end_follow(call->client);
    switch (err) {
    case RD_ETOOBIG:
        return call_errorf(call,
                           "ERR the history fell %zu MB behind the writes; it needs a faster "
                           "network or disk",
                           BACKUP_BACKLOG_BYTES >> 20);
    case RD_ECLOSED:
        return call_errorf(call, "ERR this history stood still for %d seconds, and another began",
                           BACKUP_SILENCE_S);
    case RD_ECORRUPT:
        return call_error(call, "ERR the node has found damaged rows, so the history needs a new "
                                "backup of it");
    case RD_EPROTO:
        return call_error(call, "ERR rows of the last cut were not fetched; begin again with "
                                "FOLLOW, and after each CUT repeat ROWS until its reply is empty");
    default:
        return call_fail(call, err, NULL);
    }
}

enum call_progress backup_follow_open(struct call *call) {
    struct server *server = call_server(call);
    struct follow *follow = calloc(1, sizeof *follow);
    const enum rd_err err =
        follow == NULL ? RD_ENOMEM : change_stream_open(server->store, &follow->stream);
    if (err != RD_OK) {
        free(follow);
        return err == RD_EEXIST ? call_errorf(call, "ERR %d histories follow this node already",
                                              CHANGE_STREAMS_MOST)
                                : call_fail(call, err, NULL);
    }
    call->client->backup = follow;
    call->client->end_backup = end_follow;
    log_line(server->log, LOG_NOTICE, "The client %s keeps a history of this node",
             call->client->address);
    const struct node_id self = node_live(driver_node(server->driver))->self;
    resp_write_bulk(call_reply(call), self.bytes, sizeof self.bytes);
    return CALL_DONE;
}

/* A node that serves nothing may have an old copy, which would bring deleted keys back. */
static bool is_serving(const struct server *server) {
    return driver_status(server->driver).stats.open;
}

enum call_progress backup_follow_cut(struct call *call, bool now) {
    struct server *server = call_server(call);
    const struct node *node = driver_node(server->driver);
    struct follow *follow = follow_of(call);
    struct change_cut cut;
    if (follow == NULL) {
        return call_error(call, NO_STREAM);
    }
    enum rd_err err = follow->is_waiting ? RD_OK : node_cuts_note_ends(node, &follow->log_ends);
    const bool is_stored = node_cuts_are_stored(node, &follow->log_ends);
    follow->is_waiting = !is_stored && !now;
    if (err == RD_OK && follow->is_waiting) {
        resp_write_null(call_reply(call));
        return CALL_DONE;
    }
    err = err == RD_OK ? change_stream_cut(follow->stream, &cut) : err;
    if (err != RD_OK) {
        return give_up(call, err);
    }
    struct resp_writer *w = call_reply(call);
    resp_write_array(w, 4);
    resp_write_int(w, (int64_t)cut.leaves_sum);
    resp_write_int(w, cut.level);
    resp_write_int(w, node_live(node)->conf->w);
    resp_write_int(w,
                   is_stored && is_serving(server) && !spread_is_changing(node_live(node)->spread));
    return CALL_DONE;
}

enum call_progress backup_follow_rows(struct call *call) {
    struct follow *follow = follow_of(call);
    struct resp_slice bytes;
    if (follow == NULL) {
        return call_error(call, NO_STREAM);
    }
    const enum rd_err err = change_stream_read(follow->stream, &bytes);
    if (err != RD_OK) {
        return give_up(call, err);
    }
    resp_write_bulk(call_reply(call), bytes.data, bytes.len);
    return CALL_DONE;
}
