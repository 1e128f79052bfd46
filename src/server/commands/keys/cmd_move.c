/* SELECT and SWAPDB, and the commands that give a value another key: MOVE, COPY, RENAME, RENAMENX.
 *
 * Within a slot that is one step at the owner. To another slot it goes as key_move.h says. */
#include "server/commands/keys/cmd_move.h"

#include <stdlib.h>

#include "exec/table/key_move.h"
#include "exec/types/event_classes.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"
#include "server/clients/call.h"
#include "server/clients/call_order.h"
#include "server/clients/client.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/exec_reply.h"
#include "server/commands/common/master_view.h"
#include "server/commands/common/options.h"
#include "server/commands/common/reading.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"

/* ---- SELECT, SWAPDB -------------------------------------------------------------------------- */

bool database_of_arg(struct call *call, size_t index, uint32_t *out) {
    uint32_t count = config_databases(call_server(call)->config);
    const char *error = value_parse_database(call->argv[index], count, out);
    if (error != NULL) {
        call_error(call, error);
    }
    return error == NULL;
}

enum call_progress cmd_select(struct call *call) {
    uint32_t database;
    if (!database_of_arg(call, 1, &database)) {
        return CALL_DONE;
    }
    if (database != 0 && master_view(call) != NULL) {
        return call_error(call, "ERR SELECT is not allowed in cluster mode: connect to 'port', "
                                "where each node serves all databases");
    }
    call->client->database = database;
    return call_ok(call);
}

enum call_progress cmd_swapdb(struct call *call) {
    return call_error(call,
                      "ERR databases cannot be swapped here: each stored key bears the number "
                      "of its database. Have clients connect to the other one, or MOVE keys");
}

/* ---- to another slot ------------------------------------------------------------------------- */

struct moving {
    struct key_move move;
    struct buf target; /* its stored name */
    bool removes;
    bool leaves_database;
    bool has_counted; /* a hit or a miss */
};

static void free_moving(void *arg) {
    struct moving *moving = arg;
    key_move_free(&moving->move);
    buf_free(&moving->target);
    free(moving);
}

static enum rd_err submit(void *arg, struct client_request *request) {
    struct call *call = arg;
    if (request->op == CLIENT_CONTINUE) {
        call_continue(call, request->connection,
                      (struct resp_slice){request->key, request->key_len});
        return RD_OK;
    }
    call->connection = request->connection;
    return call_submit(call, 0, request);
}

/* Within a database the events follow from the reply. */
static void announce(struct call *call, const struct moving *moving) {
    const struct resp_slice target = resp_slice_of(&moving->target);
    keyspace_announce(call, EVENTS_NEW, "new", target);
    if (moving->removes) {
        keyspace_announce(call, EVENTS_GENERIC, "move_from", call->argv[1]);
    }
    keyspace_announce(call, EVENTS_GENERIC, moving->removes ? "move_to" : "copy_to", target);
}

static enum call_progress conclude(struct call *call) {
    const struct moving *moving = call->state;
    const struct key_move *move = &moving->move;
    switch (move->outcome) {
    case KEY_MOVE_OPEN:
        return CALL_WAITS;
    case KEY_MOVE_FAILED:
        return call_fail(call, move->err, move->text);
    case KEY_MOVE_IN_BOTH:
        return call_errorf(call, "UNKNOWN %s: %s",
                           moving->leaves_database
                               ? "the key is in the other database, and may still be in this one"
                               : "the new key was written, but the old one may still exist",
                           move->text);
    case KEY_MOVE_NO_STRING:
        return call_error(call, EXEC_ONE_SLOT);
    default:
        break;
    }
    if (move->outcome == KEY_MOVE_NO_SOURCE && call->row->value == value_rename) {
        return call_error(call, "ERR no such key");
    }
    if (move->outcome == KEY_MOVE_DONE && moving->leaves_database) {
        announce(call, moving);
    }
    if (call->row->route == ROUTE_RENAME) {
        return call_ok(call);
    }
    resp_write_int(call_reply(call), move->outcome == KEY_MOVE_DONE);
    return CALL_DONE;
}

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    struct moving *moving = call->state;
    (void)part;
    if (moving->move.step == KEY_MOVE_READ && reply->err == RD_OK && !moving->has_counted) {
        moving->has_counted = true;
        (void)reading_winner(call, reply);
    }
    key_move_on_reply(&moving->move, reply, call_time_ms(call));
    return conclude(call);
}

/* The target is argument `target_at`, in `database`. `args` has `removes` and `only_new`. */
static enum call_progress move_to(struct call *call, size_t target_at, uint32_t database,
                                  struct key_move_args args) {
    if (database == call->database && cmd_value_one_slot(call, &call->argv[1], &call->argv[2])) {
        return cmd_value_places(call);
    }
    struct moving *moving = calloc(1, sizeof *moving);
    if (moving == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    moving->removes = args.removes;
    moving->leaves_database = call->observation.by_hand = database != call->database;
    call->state = moving;
    call->free_state = free_moving;
    call->on_reply = on_reply;
    if (database_append_key(&moving->target, database, database_shown(call->argv[target_at])) !=
            RD_OK ||
        call_keep_args(call) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    const struct resp_slice keys[] = {call->argv[1], resp_slice_of(&moving->target)};
    uint64_t connections[2];
    call_order_name_two(call, keys, connections);
    args.source = keys[0];
    args.target = keys[1];
    args.only_strings = !moving->leaves_database;
    args.source_connection = connections[0];
    args.target_connection = connections[1];
    args.node = driver_node(call_server(call)->driver);
    args.submit = submit;
    args.arg = call;
    key_move_begin(&moving->move, &args);
    return conclude(call);
}

/* ---- the commands ---------------------------------------------------------------------------- */

enum call_progress cmd_move(struct call *call) {
    uint32_t database;
    if (!database_of_arg(call, 2, &database)) {
        return CALL_DONE;
    }
    if (database == call->database) {
        return call_error(call, "ERR source and destination objects are the same");
    }
    return move_to(call, 1, database, (struct key_move_args){.removes = true, .only_new = true});
}

enum call_progress cmd_rename(struct call *call) {
    return move_to(call, 2, call->database, (struct key_move_args){.removes = true});
}

enum call_progress cmd_renamenx(struct call *call) {
    return move_to(call, 2, call->database,
                   (struct key_move_args){.removes = true, .only_new = true});
}

enum call_progress cmd_copy(struct call *call) {
    struct key_move_args args = {.only_new = true};
    uint32_t database = call->database;
    for (size_t i = 3; i < call->argc; i++) {
        if (call_arg_is(call, i, "replace")) {
            args.only_new = false;
        } else if (call_arg_is(call, i, "db") && i + 1 < call->argc) {
            if (!database_of_arg(call, ++i, &database)) {
                return CALL_DONE;
            }
        } else {
            return call_error(call, "ERR syntax error");
        }
    }
    return move_to(call, 2, database, args);
}
