/* Commands on two keys that write what they have read: COPY, RENAME, RENAMENX.
 *
 * A collection goes to its new place in one step, which only keys of one slot can take. A string is
 * renamed like that if it can be. Else it is written to its new place before the old one is
 * removed, and the old one is removed with the context it was read with: so a value written to it
 * meanwhile stays, and whatever dies in between, at least one of the two has the value. In a
 * database above 0 all is one step (cmd_multi.h). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/table/transaction.h"
#include "exec/types/value.h"
#include "replication/node.h"
#include "replication/values/object.h"
#include "server/clients/call.h"
#include "server/clock.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/gather.h"
#include "server/commands/common/reading.h"
#include "server/commands/keys/cmd_move.h"
#include "server/commands/transactions/cmd_multi.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"

/* ---- COPY, RENAME, RENAMENX ------------------------------------------------------------------------- */

enum pair_step { STEP_READ, STEP_WRITE, STEP_WRITE_WITHOUT_ROOM, STEP_REMOVE };

struct pair {
    bool removes;        /* RENAME: the source goes */
    bool only_new;       /* the destination must not exist */
    bool same;           /* source and destination are one key */
    bool replies_ok;     /* RENAME; else a number */
    struct buf context;  /* of what was read */
    struct blob *value;  /* a reference: the string that was read */
    uint64_t expires_ms; /* of that */
    enum rd_err no_room; /* why the first attempt to write it was refused */
};

static void free_pair(void *arg) {
    struct pair *pair = arg;
    buf_free(&pair->context);
    blob_unref(pair->value);
    free(pair);
}

static enum call_progress submit(struct call *call, enum pair_step step, size_t key,
                                 struct client_request *request) {
    request->key = call->argv[key].data;
    request->key_len = call->argv[key].len;
    enum rd_err err = call_submit(call, (uint32_t)step, request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress succeed(struct call *call, const struct pair *pair, bool done) {
    if (pair->replies_ok) {
        return call_ok(call);
    }
    resp_write_int(call_reply(call), done);
    return CALL_DONE;
}

/* SET destination value [NX] [PXAT time]. It points into itself. */
struct set_command {
    struct resp_slice argv[6];
    size_t argc;
    char time[24];
};

static void make_set(const struct call *call, struct set_command *out) {
    const struct pair *pair = call->state;
    *out = (struct set_command){
        .argv = {resp_slice_text("set"), call->argv[2], {pair->value->bytes, pair->value->len}},
        .argc = 3};
    if (pair->only_new) {
        out->argv[out->argc++] = resp_slice_text("nx");
    }
    if (pair->expires_ms != 0) {
        snprintf(out->time, sizeof out->time, "%llu", (unsigned long long)pair->expires_ms);
        out->argv[out->argc++] = resp_slice_text("pxat");
        out->argv[out->argc++] = resp_slice_text(out->time);
    }
}

/* Writes the destination only if there is none. */
static enum call_progress write_new(struct call *call) {
    struct set_command set;
    struct client_request request = {.op = CLIENT_RMW};
    make_set(call, &set);
    enum rd_err err = value_pack(set.argv, set.argc, 2, &request.value);
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    enum call_progress progress = submit(call, STEP_WRITE, 2, &request);
    blob_unref(request.value);
    return progress;
}

static enum call_progress write_without_room(struct call *call, enum rd_err no_room) {
    struct pair *pair = call->state;
    struct set_command set;
    struct transaction transaction = {.is_move = true};
    pair->no_room = no_room;
    call->observation.by_hand = true; /* for this step: the owner would announce a SET */
    make_set(call, &set);
    const enum call_progress progress =
        transaction_add(&transaction, set.argv, set.argc, TRANSACTION_MOST_WORK) != RD_OK
            ? call_fail(call, no_room, NULL)
            : multi_submit(call, STEP_WRITE_WITHOUT_ROOM, &transaction);
    transaction_free(&transaction);
    return progress;
}

/* Of several steps, an increment in between would leave the whole number in both keys. But a
 * transaction has no room for the longest strings. */
static bool can_rename_at_once(const struct call *call, const struct sibling *string) {
    return cmd_value_one_slot(call, &call->argv[1], &call->argv[2]) &&
           string->value->len <= call_server(call)->config->max_object_bytes / 2;
}

static enum call_progress after_read(struct call *call, struct client_reply *reply) {
    struct pair *pair = call->state;
    const struct sibling *winner = reading_winner(call, reply);
    if (winner == NULL) {
        return pair->removes ? call_error(call, "ERR no such key") : succeed(call, pair, false);
    }
    if (winner->kind != KIND_STRING || (pair->removes && can_rename_at_once(call, winner))) {
        return cmd_value_places(call);
    }
    if (pair->same) {
        return succeed(call, pair, false);
    }
    if (pair->removes && node_seal(driver_node(call_server(call)->driver), call->argv[1].data,
                                   call->argv[1].len, &reply->object, &pair->context) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    pair->value = blob_ref(winner->value);
    pair->expires_ms = winner->expires_ms;
    if (pair->only_new) {
        return write_new(call);
    }
    struct client_request request = {
        .op = CLIENT_WRITE, .value = winner->value, .expires_ms = winner->expires_ms};
    return submit(call, STEP_WRITE, 2, &request);
}

static enum call_progress after_write(struct call *call, enum pair_step step,
                                      const struct client_reply *reply) {
    struct pair *pair = call->state;
    const struct resp_slice set =
        step == STEP_WRITE ? resp_slice_of(&reply->reply) : cmd_value_reply(reply);
    const bool is_ok = set.len > 0 && set.data[0] == '+';
    if (pair->only_new && !is_ok) {
        return succeed(call, pair, false);
    }
    if (step == STEP_WRITE_WITHOUT_ROOM && !is_ok) {
        return call_fail(call, pair->no_room, NULL);
    }
    if (!pair->removes) {
        return succeed(call, pair, true);
    }
    struct client_request request = {.op = CLIENT_WRITE,
                                     .with_context = true,
                                     .context = (const char *)buf_data(&pair->context),
                                     .context_len = buf_len(&pair->context)};
    return submit(call, STEP_REMOVE, 1, &request);
}

static enum call_progress pair_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    reading_join(call, reply);
    call->observation.by_hand &= part != STEP_WRITE_WITHOUT_ROOM;
    if (reply->err != RD_OK && part == STEP_REMOVE) {
        return call_errorf(call,
                           "UNKNOWN the new key was written, but the old one may still exist: %s",
                           reply->text[0] != '\0' ? reply->text : rd_err_text(reply->err));
    }
    const struct pair *pair = call->state;
    if (part == STEP_WRITE && pair->removes &&
        (reply->err == RD_EMAXMEMORY || reply->err == RD_ENOSPACE)) {
        return write_without_room(call, reply->err);
    }
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    return part == STEP_READ     ? after_read(call, reply)
           : part == STEP_REMOVE ? succeed(call, pair, true)
                                 : after_write(call, (enum pair_step)part, reply);
}

static bool same_keys(const struct call *call) {
    const struct resp_slice *a = &call->argv[1], *b = &call->argv[2];
    return a->len == b->len && (a->len == 0 || memcmp(a->data, b->data, a->len) == 0);
}

static enum call_progress begin(struct call *call, const struct pair *how) {
    struct pair *pair = malloc(sizeof *pair);
    if (pair == NULL || call_keep_args(call) != RD_OK) {
        free(pair);
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *pair = *how;
    pair->same = same_keys(call);
    call->state = pair;
    call->free_state = free_pair;
    call->on_reply = pair_reply;
    struct client_request request = {.op = CLIENT_READ};
    return submit(call, STEP_READ, 1, &request);
}

enum call_progress cmd_rename(struct call *call) {
    return multi_is_better(call) ? multi_alone(call)
                                 : begin(call, &(struct pair){.removes = true, .replies_ok = true});
}

enum call_progress cmd_renamenx(struct call *call) {
    return multi_is_better(call) ? multi_alone(call)
                                 : begin(call, &(struct pair){.removes = true, .only_new = true});
}

enum call_progress cmd_copy(struct call *call) {
    struct pair pair = {.only_new = true};
    uint32_t database = call->database;
    for (size_t i = 3; i < call->argc; i++) {
        if (call_arg_is(call, i, "replace")) {
            pair.only_new = false;
        } else if (call_arg_is(call, i, "db") && i + 1 < call->argc) {
            if (!database_of_arg(call, ++i, &database)) {
                return CALL_DONE;
            }
        } else {
            return call_error(call, "ERR syntax error");
        }
    }
    if (database != call->database) {
        return move_copy(call, database, pair.only_new);
    }
    if (same_keys(call)) {
        return call_error(call, "ERR source and destination objects are the same");
    }
    return multi_is_better(call) ? multi_alone(call) : begin(call, &pair);
}
