/* SELECT, MOVE, SWAPDB, and COPY to another database.
 *
 * Two databases lie in two slots, so nothing takes effect in both at once. The destination is
 * written first, in one step of its own, and then the source is removed with the context it was
 * read with: a value written to it meanwhile stays, and whatever dies in between, at least one of
 * the two has the value. */
#include "server/commands/keys/cmd_move.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "exec/table/transaction.h"
#include "exec/types/event_classes.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/values.h"
#include "replication/node.h"
#include "replication/values/ring/database.h"
#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/commands/common/collection_read.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/master_view.h"
#include "server/commands/common/options.h"
#include "server/commands/common/reading.h"
#include "server/commands/transactions/cmd_multi.h"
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

/* ---- MOVE, COPY ------------------------------------------------------------------------------ */

enum move_step { STEP_READ, STEP_EXPIRY, STEP_DUMP, STEP_WRITE, STEP_REMOVE };

struct move {
    bool removes, only_new;
    struct transaction write; /* of the destination */
    struct buf to;            /* the destination's stored name */
    struct buf context;       /* of what was read */
    struct object object;     /* that was read */
    struct resp_slice dumped; /* all of it, if it has nodes; borrowed from that reply */
    uint64_t expires_ms;      /* likewise, from the key's owner; 0: never */
};

static void free_move(void *arg) {
    struct move *move = arg;
    transaction_free(&move->write);
    buf_free(&move->to);
    buf_free(&move->context);
    object_free(&move->object);
    free(move);
}

static enum call_progress reply_number(struct call *call, int64_t number) {
    resp_write_int(call_reply(call), number);
    return CALL_DONE;
}

static enum call_progress fail_in_both(struct call *call, const char *why) {
    return call_errorf(
        call, "UNKNOWN the key is in the other database, and may still be in this one: %s", why);
}

static enum call_progress succeed(struct call *call, const struct move *move) {
    const struct resp_slice to = resp_slice_of(&move->to);
    keyspace_announce(call, EVENTS_NEW, "new", to);
    if (move->removes) {
        keyspace_announce(call, EVENTS_GENERIC, "move_from", call->argv[1]);
    }
    keyspace_announce(call, EVENTS_GENERIC, move->removes ? "move_to" : "copy_to", to);
    return reply_number(call, 1);
}

static enum call_progress submit(struct call *call, enum move_step step,
                                 struct client_request *request) {
    request->key = call->argv[1].data;
    request->key_len = call->argv[1].len;
    enum rd_err err = call_submit(call, step, request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* What was read, as a command for the destination: RESTORE, which takes any type. */
static enum rd_err add_restore(const struct move *move, struct elements *elements,
                               const struct sibling *winner, uint64_t expires_ms,
                               struct transaction *out) {
    char time[24];
    struct buf payload = {0};
    snprintf(time, sizeof time, "%llu", (unsigned long long)expires_ms);
    enum rd_err err =
        move->dumped.len > 0          ? buf_append(&payload, move->dumped.data, move->dumped.len)
        : winner->kind == KIND_STRING ? rdb_dump(winner->value->bytes, winner->value->len, &payload)
                                      : rdb_dump_elements(elements, &payload);
    if (err == RD_OK) {
        const struct resp_slice argv[] = {resp_slice_text("restore"), resp_slice_of(&move->to),
                                          resp_slice_text(time),      resp_slice_of(&payload),
                                          resp_slice_text("absttl"),  resp_slice_text("replace")};
        err = transaction_add(out, argv, 6, TRANSACTION_MOST_WORK);
    }
    buf_free(&payload);
    return err;
}

/* Makes the transaction that writes the destination. */
static enum rd_err compose(struct call *call, struct move *move, const struct sibling *winner,
                           struct transaction *out) {
    uint64_t expires_ms = move->expires_ms;
    struct elements elements = {0};
    out->is_move = move->removes;
    enum rd_err err = move->dumped.len > 0
                          ? RD_OK
                          : collection_read_open(call, &move->object, &elements, &expires_ms);
    if (err == RD_OK && move->only_new) { /* as if it had been watched while it was absent */
        err = transaction_watch(out, resp_slice_of(&move->to), 0, UINT64_MAX);
    }
    if (err == RD_OK) {
        err = add_restore(move, &elements, winner, expires_ms, out);
    }
    elements_free(&elements);
    return err;
}

static enum call_progress write_copy(struct call *call) {
    struct move *move = call->state;
    const struct sibling *winner = object_winner(&move->object, call_time_ms(call));
    if (winner == NULL) {
        return reply_number(call, 0);
    }
    const struct resp_slice from = call->argv[1];
    enum rd_err err = node_seal(driver_node(call_server(call)->driver), from.data, from.len,
                                &move->object, &move->context);
    if (err == RD_OK) {
        err = compose(call, move, winner, &move->write);
    }
    const char *why =
        err == RD_ETOOLARGE ? RMW_TOO_MUCH "; nothing was written" : "nothing was written";
    return err != RD_OK ? call_fail(call, err, why) : multi_submit(call, STEP_WRITE, &move->write);
}

static enum call_progress after_read(struct call *call, struct client_reply *reply) {
    struct move *move = call->state;
    (void)reading_winner(call, reply);
    move->object = reply->object;
    reply->object = (struct object){0};
    if (!collection_read_needs_owner(call, &move->object)) {
        return write_copy(call);
    }
    const struct resp_slice argv[] = {resp_slice_text("pexpiretime"), call->argv[1]};
    const enum rd_err err = collection_read_ask(call, STEP_EXPIRY, argv, 2);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress after_expiry(struct call *call, const struct client_reply *reply) {
    struct move *move = call->state;
    const size_t len = buf_len(&reply->reply);
    if (len < 4 ||
        text_u64((const char *)buf_data(&reply->reply) + 1, len - 3, &move->expires_ms) != RD_OK) {
        move->expires_ms = 0; /* it is negative */
    }
    const enum rd_err err = collection_read_ask_dump(call, STEP_DUMP, call->argv[1]);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress after_dump(struct call *call, const struct client_reply *reply) {
    struct move *move = call->state;
    move->dumped = collection_read_string(reply);
    return move->dumped.len > 0 ? write_copy(call) : reply_number(call, 0);
}

/* EXEC's reply: nil if the destination was there already, else an array that begins with what
 * RESTORE replied. */
static enum call_progress after_write(struct call *call, const struct client_reply *reply) {
    const struct move *move = call->state;
    const char *text = (const char *)buf_data(&reply->reply);
    size_t len = buf_len(&reply->reply);
    const char *first = len == 0 ? NULL : memchr(text, '\n', len);
    if (text[0] != '*' || text[1] == '-') {
        return reply_number(call, 0);
    }
    if (first == NULL || first + 1 == text + len || first[1] != '+') {
        return call_error(call, "ERR the value could not be written to the other database, and "
                                "stays where it is");
    }
    if (!move->removes) {
        return succeed(call, move);
    }
    struct client_request request = {.op = CLIENT_WRITE,
                                     .with_context = true,
                                     .context = (const char *)buf_data(&move->context),
                                     .context_len = buf_len(&move->context)};
    return submit(call, STEP_REMOVE, &request);
}

static enum call_progress on_step(struct call *call, uint32_t part, struct client_reply *reply) {
    reading_join(call, reply);
    if (reply->err != RD_OK && part == STEP_REMOVE) {
        return fail_in_both(call, reply->text[0] != '\0' ? reply->text : rd_err_text(reply->err));
    }
    if (reply->err != RD_OK) {
        return part == STEP_EXPIRY || part == STEP_DUMP ? reading_fail(call, reply)
                                                        : call_fail(call, reply->err, reply->text);
    }
    return part == STEP_READ     ? after_read(call, reply)
           : part == STEP_EXPIRY ? after_expiry(call, reply)
           : part == STEP_DUMP   ? after_dump(call, reply)
           : part == STEP_WRITE  ? after_write(call, reply)
                                 : succeed(call, call->state);
}

static enum call_progress begin(struct call *call, const struct move *how, struct resp_slice to,
                                uint32_t database) {
    struct move *move = malloc(sizeof *move);
    if (move == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *move = *how;
    call->state = move;
    call->free_state = free_move;
    call->on_reply = on_step;
    call->observation.by_hand = true;
    enum rd_err err = database_append_key(&move->to, database, database_shown(to));
    if (err != RD_OK || call_keep_args(call) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    struct client_request request = {.op = CLIENT_READ};
    return submit(call, STEP_READ, &request);
}

enum call_progress move_copy(struct call *call, uint32_t database, bool only_new) {
    const struct move move = {.only_new = only_new};
    return begin(call, &move, call->argv[2], database);
}

enum call_progress cmd_move(struct call *call) {
    const struct move move = {.removes = true, .only_new = true};
    uint32_t database;
    if (!database_of_arg(call, 2, &database)) {
        return CALL_DONE;
    }
    if (database == call->database) {
        return call_error(call, "ERR source and destination objects are the same");
    }
    return begin(call, &move, call->argv[1], database);
}
