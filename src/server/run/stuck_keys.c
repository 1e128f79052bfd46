/* See stuck_keys.h.
 *
 * The command takes its keys one after the other. No client uses a key's new name while the old
 * one has a value, and an old name that has none never gets one. So a read runs on the old name if
 * that exists in the same step, and otherwise on the new one. A deletion has the mover drop the key
 * (exec/table/spread/key_move.h), and deletes the new name if that has not happened. */
#include "server/run/stuck_keys.h"

#include <stdlib.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/transactions/transaction.h"
#include "exec/types/event_classes.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/clients/pubsub/invalidation.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/clients/spread/spread_moves.h"

/* Each request is a transaction of EXISTS and the command, on one name of one key. */
#define FOUND "*2\r\n:1\r\n"   /* in front of the command's reply, */
#define MISSING "*2\r\n:0\r\n" /* which is as long */
#define LIST_OF_ONE "*1\r\n"

enum key_name { NAME_NEW, NAME_OLD }; /* the parts of requests */

struct stuck_keys {
    struct command_keys keys;
    size_t index;     /* of the key at hand */
    int64_t sum;      /* keys that were found */
    struct buf reply; /* so far, unless it is that sum */
};

static void free_state(void *arg) {
    struct stuck_keys *state = arg;
    buf_free(&state->reply);
    free(state);
}

static bool deletes(const struct call *call) {
    return (call->row->flags & COMMAND_WRITE) != 0;
}

static struct resp_slice key_at_hand(const struct call *call) {
    const struct stuck_keys *state = call->state;
    return call->argv[command_key(&state->keys, state->index)];
}

/* Any other error would say that nothing was deleted. */
static enum call_progress fail(struct call *call, enum rd_err err, const char *text) {
    const struct stuck_keys *state = call->state;
    return call_fail(call, deletes(call) && state->sum > 0 ? RD_EUNKNOWN : err, text);
}

/* Adds the command, with `key` in place of its keys. Errors: as of transaction_add. */
static enum rd_err add_command(const struct call *call, struct resp_slice key,
                               struct transaction *transaction) {
    const struct command_keys *keys = &((const struct stuck_keys *)call->state)->keys;
    const size_t argc = keys->count > 1 ? keys->first + 1 : call->argc;
    struct resp_slice *argv = calloc(argc, sizeof *argv);
    if (argv == NULL) {
        return RD_ENOMEM;
    }
    memcpy(argv, call->argv, argc * sizeof *argv);
    argv[keys->first] = key;
    const enum rd_err err = transaction_add(transaction, argv, argc, UINT32_MAX);
    free(argv);
    return err;
}

static enum call_progress ask(struct call *call, enum key_name name) {
    const struct resp_slice given = key_at_hand(call);
    struct blob *stored = NULL;
    if (blob_new(given.data, given.len, &stored) != RD_OK) {
        return fail(call, RD_ENOMEM, NULL);
    }
    if (name == NAME_OLD) {
        database_swap_head(stored->bytes);
    }
    const struct resp_slice key = {stored->bytes, stored->len};
    const struct resp_slice exists[] = {resp_slice_text("exists"), key};
    struct transaction transaction = {0};
    struct client_request request = {.op = CLIENT_RMW,
                                     .key = key.data,
                                     .key_len = key.len,
                                     .only_reads = !deletes(call),
                                     .is_move = name == NAME_OLD};
    enum rd_err err = transaction_add(&transaction, exists, 2, UINT32_MAX);
    err = err != RD_OK ? err : add_command(call, key, &transaction);
    err = err != RD_OK ? err : transaction_pack(&transaction, call->proto, &request.value);
    err = err != RD_OK ? err : call_submit(call, name, &request);
    blob_unref(request.value);
    blob_unref(stored);
    transaction_free(&transaction);
    return err != RD_OK ? fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress write_reply(struct call *call) {
    const struct stuck_keys *state = call->state;
    if (call->row->joint == VALUE_SUMMED) {
        resp_write_int(call_reply(call), state->sum);
    } else {
        resp_write_raw(call_reply(call), buf_data(&state->reply), buf_len(&state->reply));
    }
    return CALL_DONE;
}

static enum call_progress on_moved(struct call *call);

static enum call_progress take_key(struct call *call) {
    const struct stuck_keys *state = call->state;
    if (state->index == state->keys.count) {
        return write_reply(call);
    }
    const struct resp_slice key = key_at_hand(call);
    if (!spread_rule_moves(spread_rule_of_key(call->clients->spread.record, key))) {
        return ask(call, NAME_NEW);
    }
    if (!deletes(call)) {
        return ask(call, NAME_OLD);
    }
    const enum rd_err err = spread_moves_add(call, key);
    return err != RD_OK ? fail(call, err, NULL)
                        : spread_moves_await(call, MOVE_OR_DELETE, on_moved);
}

static enum call_progress end_key(struct call *call, bool is_found) {
    struct stuck_keys *state = call->state;
    state->sum += is_found;
    if (deletes(call) && is_found) {
        keyspace_announce(call, EVENTS_GENERIC, "del", key_at_hand(call));
    }
    state->index++;
    return take_key(call);
}

static enum call_progress on_moved(struct call *call) {
    char text[SPREAD_MOVES_TEXT_BYTES] = "";
    const bool has_deleted = spread_moves_have_deleted(call);
    const enum rd_err err = spread_moves_end(call, text);
    if (err != RD_OK) {
        return fail(call, err, text);
    }
    return has_deleted ? end_key(call, true) : ask(call, NAME_NEW);
}

/* A client must not cache what an old name holds: it would not hear of its expiry. */
static enum call_progress on_reply(struct call *call, uint32_t name, struct client_reply *reply) {
    struct stuck_keys *state = call->state;
    const struct resp_slice all = resp_slice_of(&reply->reply);
    const bool is_found = resp_slice_begins(all, FOUND);
    if (reply->err != RD_OK || (!is_found && !resp_slice_begins(all, MISSING))) {
        return fail(call, reply->err != RD_OK ? reply->err : RD_EREFUSED, reply->text);
    }
    if (name == NAME_OLD && !is_found) {
        return ask(call, NAME_NEW);
    }
    if (name == NAME_OLD && call->client != NULL && call->client->tracker != NULL) {
        const struct resp_slice key = key_at_hand(call);
        invalidation_send(call->client, &key);
    }
    const bool is_listed = call->row->joint == VALUE_LISTED;
    const size_t skipped = least(strlen(FOUND) + (is_listed ? strlen(LIST_OF_ONE) : 0), all.len);
    const enum rd_err err = buf_append(&state->reply, all.data + skipped, all.len - skipped);
    return err != RD_OK ? fail(call, err, NULL) : end_key(call, is_found);
}

static enum call_progress begin(struct call *call) {
    call_make_firm(call);
    call_leave_order(call);
    return take_key(call);
}

enum call_progress stuck_keys_run(struct call *call) {
    struct stuck_keys *state = calloc(1, sizeof *state);
    if (state == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    state->keys = command_keys(call->row, call->argv, call->argc);
    call->state = state;
    call->free_state = free_state;
    call->on_reply = on_reply;
    call->observation.by_hand = true;
    if (call->row->joint == VALUE_LISTED &&
        buf_printf(&state->reply, "*%zu\r\n", state->keys.count) != RD_OK) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    return call_when_first(call, begin);
}
