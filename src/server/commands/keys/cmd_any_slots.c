/* Commands that compute on keys of any slots: MSETNX, MSETEX, BITOP, LCS, JSON.MGET, JSON.MSET.
 *
 * Keys of one slot go to their owner, as one step. For others the command's own function runs here,
 * on what has been read of each key, and the keys that it has changed are written one by one.
 *
 *   read each key --> compute --> plain writes
 *                        +------> the command itself, for each key at its owner
 *                        +------> the whole command at the owner of its target
 *
 * A write that depends on what its key holds is not plain, since that may have changed after the
 * read. It takes the second way, or the third if it depends on other keys as well. Commands on
 * documents begin with the second: no key of theirs depends on another. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "exec/table/transaction.h"
#include "exec/types/event_classes.h"
#include "exec/types/values.h"
#include "server/clients/call.h"
#include "server/clients/call_order.h"
#include "server/clients/pubsub/keyspace.h"
#include "server/commands/common/cmd_value.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/exec_reply.h"
#include "server/commands/common/gather.h"
#include "server/commands/common/options.h"
#include "server/commands/transactions/cmd_multi.h"
#include "server/config/config.h"
#include "server/server.h"

struct any_slots {
    struct command_keys keys;
    struct elements none, some; /* stand for those of all keys: functions only ask whether any */
    struct buf reply;           /* of the function */
    bool is_conditional;        /* its writes depend on what their keys hold */
    size_t first;               /* the index of the key that such a command writes first */
    struct rmw_place places[];  /* by index of key */
};

static void free_any_slots(void *arg) {
    struct any_slots *state = arg;
    for (size_t i = 0; i < state->keys.count; i++)
        blob_unref(state->places[i].value);
    elements_free(&state->none);
    elements_free(&state->some);
    buf_free(&state->reply);
    free(state);
}

static struct any_slots *state_of(const struct call *call) {
    return gather_arg(call);
}

static struct resp_slice key_at(const struct call *call, size_t index) {
    return call->argv[command_key(&state_of(call)->keys, index)];
}

static struct value_op make_op(const struct call *call) {
    return (struct value_op){.argv = call->argv,
                             .argc = call->argc,
                             .name = call->row->name,
                             .now_ms = call_time_ms(call),
                             .max_bytes = call_server(call)->config->proto_max_bulk_bytes};
}

static enum call_progress reply_as_computed(struct call *call) {
    const struct buf *reply = &state_of(call)->reply;
    resp_write_raw(call_reply(call), buf_data(reply), buf_len(reply));
    return CALL_DONE;
}

/* ---- the command for each key ---------------------------------------------------------------- */

static enum rd_err send_for_key(struct call *call, size_t index) {
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    const size_t group = (size_t)call->row->key_step; /* a key, and the arguments that go with it */
    const size_t options = command_key(&keys, keys.count - 1) + group;
    struct resp_slice *argv = calloc(2 + group + call->argc - options, sizeof *argv);
    struct client_request request = {0};
    size_t argc = 0;
    if (argv == NULL)
        return RD_ENOMEM;
    argv[argc++] = call->argv[0];
    if (call->row->count_at != 0)
        argv[argc++] = resp_slice_text("1");
    for (size_t i = 0; i < group; i++)
        argv[argc++] = call->argv[command_key(&keys, index) + i];
    for (size_t i = options; i < call->argc; i++)
        argv[argc++] = call->argv[i];
    const enum rd_err err = cmd_value_send(call, (uint32_t)index, argv, argc, &request);
    free(argv);
    return err;
}

/* Keeps the reply about one key, without the array that JSON.MGET has around it. `*number` counts
 * those that are no errors; it is below 0 if memory has run out. */
static void keep_reply(struct call *call, size_t index, struct client_reply *reply, int64_t *number,
                       struct blob **values) {
    const struct resp_slice own = cmd_value_reply(reply);
    const size_t head = resp_slice_begins(own, "*1\r\n") ? strlen("*1\r\n") : 0;
    (void)call;
    *number += !resp_slice_begins(own, "-");
    if (own.len <= head || blob_new(own.data + head, own.len - head, &values[index]) != RD_OK)
        *number = INT64_MIN / 2;
}

static void list_replies(struct call *call, int64_t number, struct blob **values, size_t count) {
    if (number < 0) {
        (void)call_fail(call, RD_ENOMEM, NULL);
        return;
    }
    resp_write_array(call_reply(call), count);
    for (size_t i = 0; i < count; i++)
        resp_write_raw(call_reply(call), values[i]->bytes, values[i]->len);
}

static void reply_ok_or_first_error(struct call *call, int64_t number, struct blob **values,
                                    size_t count) {
    size_t refused = 0;
    if (number < 0) {
        (void)call_fail(call, RD_EUNKNOWN, "memory ran out; keys may have been written");
        return;
    }
    while (refused < count && values[refused]->bytes[0] != '-')
        refused++;
    if (refused == count) {
        (void)call_ok(call);
        return;
    }
    const int len = (int)(values[refused]->len - strlen("-\r\n"));
    const char *error = (const char *)values[refused]->bytes + 1;
    if (number == 0)
        (void)call_errorf(call, "%.*s", len, error);
    else
        (void)call_errorf(call,
                          "%.*s (the keys are of different slots, and %lld of the %zu "
                          "writes were made)",
                          len, error, (long long)number, count);
}

/* ---- conditional writes ---------------------------------------------------------------------- */

static void count_refusal(struct call *call, size_t index, struct client_reply *reply,
                          int64_t *number, struct blob **values) {
    (void)call, (void)index, (void)values;
    *number += !resp_slice_begins(cmd_value_reply(reply), ":1");
}

static bool is_first(const struct call *call, size_t index) {
    return index == state_of(call)->first;
}

static bool is_other(const struct call *call, size_t index) {
    return !resp_slice_equal(key_at(call, index), key_at(call, state_of(call)->first));
}

static enum call_progress after_others(struct call *call, int64_t refused,
                                       struct blob *const *values, size_t count) {
    (void)values;
    if (refused == 0)
        return reply_as_computed(call);
    return call_errorf(call,
                       "UNKNOWN %zu of %zu keys were written: another client has changed the "
                       "others meanwhile. Keys with one hash tag are written in one step",
                       count - (size_t)refused, count);
}

static enum call_progress after_first(struct call *call, int64_t refused,
                                      struct blob *const *values, size_t count) {
    static const struct gather_plan others = {.wants = is_other,
                                              .send = send_for_key,
                                              .answer = count_refusal,
                                              .then = after_others,
                                              .repeated = GATHER_LAST_OF_EACH};
    (void)values, (void)count;
    if (refused == 0)
        return gather(call, &others);
    resp_write_int(call_reply(call), 0);
    return CALL_DONE;
}

/* The lowest key goes alone. So of two clients with the same keys one writes all, and one none. */
static enum call_progress write_conditionally(struct call *call) {
    static const struct gather_plan first = {
        .wants = is_first, .send = send_for_key, .answer = count_refusal, .then = after_first};
    struct any_slots *state = state_of(call);
    for (size_t i = 1; i < state->keys.count; i++)
        if (resp_slice_compare(key_at(call, i), key_at(call, state->first)) <= 0)
            state->first = i;
    return gather(call, &first);
}

/* ---- a target that is a source, too ---------------------------------------------------------- */

#define TAG_LETTERS 4
#define NAME_BYTES 48 /* of a temporary key */

static bool reads_its_target(const struct call *call) {
    for (size_t i = 1; i < state_of(call)->keys.count; i++)
        if (resp_slice_equal(key_at(call, i), key_at(call, 0)))
            return true;
    return false;
}

/* Finds a hash tag of the slot of `key`, which is of database 0. */
static void find_tag(const struct call *call, struct resp_slice key, char tag[TAG_LETTERS]) {
    const struct resp_slice candidate = {(const uint8_t *)tag, TAG_LETTERS};
    uint32_t number = 0;
    do {
        for (unsigned i = 0; i < TAG_LETTERS; i++)
            tag[i] = (char)('0' + (number >> (6 * i) & 63));
        number++;
    } while (!cmd_value_one_slot(call, &key, &candidate));
}

/* Makes a transaction that gives the sources of other slots to the target's owner. They are keys
 * that exist only during it. `argv`: the command's, to be changed. `names`: one for each key. */
static enum rd_err compose(const struct call *call, struct resp_slice *argv,
                           char (*names)[NAME_BYTES], struct transaction *out) {
    const struct any_slots *state = state_of(call);
    const struct resp_slice target = key_at(call, 0);
    char tag[TAG_LETTERS] = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 1; i < state->keys.count && err == RD_OK; i++) {
        struct resp_slice *key = &argv[command_key(&state->keys, i)];
        const struct blob *value = state->places[i].value;
        if (cmd_value_one_slot(call, &target, key))
            continue;
        if (tag[0] == '\0')
            find_tag(call, target, tag);
        (void)snprintf(names[i], NAME_BYTES, "{%.*s}redynamo source %zu", TAG_LETTERS, tag, i);
        *key = resp_slice_text(names[i]);
        if (value != NULL) {
            const struct resp_slice set[] = {
                resp_slice_text("set"), *key, {value->bytes, value->len}};
            err = transaction_add(out, set, 3, TRANSACTION_MOST_WORK);
        }
    }
    err = err != RD_OK ? err : transaction_add(out, argv, call->argc, TRANSACTION_MOST_WORK);
    for (size_t i = 1; i < state->keys.count && err == RD_OK; i++) {
        const struct resp_slice del[] = {resp_slice_text("del"), resp_slice_text(names[i])};
        if (del[1].len > 0)
            err = transaction_add(out, del, 2, TRANSACTION_MOST_WORK);
    }
    return err;
}

/* The command's own reply is the first that is not that of a SET. */
static enum call_progress after_transaction(struct call *call, uint32_t part,
                                            struct client_reply *reply) {
    const struct resp_slice replies = resp_slice_of(&reply->reply);
    struct resp_slice own;
    (void)part;
    if (reply->err != RD_OK)
        return call_fail(call, reply->err, reply->text);
    size_t at = exec_reply_first(replies);
    do {
        if (!exec_reply_next(replies, &at, &own))
            return call_fail(call, RD_EUNKNOWN, NULL);
    } while (resp_slice_begins(own, "+"));
    resp_write_raw(call_reply(call), own.data, own.len);
    return CALL_DONE;
}

static enum call_progress compute_at_target(struct call *call) {
    struct transaction transaction = {0};
    struct resp_slice *argv = malloc(call->argc * sizeof *argv);
    char(*names)[NAME_BYTES] = calloc(state_of(call)->keys.count, sizeof *names);
    enum rd_err err = RD_ENOMEM;
    if (argv != NULL && names != NULL)
        err =
            compose(call, memcpy(argv, call->argv, call->argc * sizeof *argv), names, &transaction);
    call->on_reply = after_transaction;
    call->observation.by_hand = true; /* the owner would announce the temporary keys */
    const enum call_progress progress =
        err != RD_OK ? call_fail(call, err, NULL) : multi_submit(call, 0, &transaction);
    call->observation.by_hand = false;
    transaction_free(&transaction);
    free(names);
    free(argv);
    return progress;
}

/* ---- plain writes ---------------------------------------------------------------------------- */

static bool is_changed(const struct call *call, size_t index) {
    return state_of(call)->places[index].changed;
}

static enum rd_err request_write(struct call *call, size_t index, struct client_request *request) {
    const struct rmw_place *place = &state_of(call)->places[index];
    request->op = CLIENT_WRITE;
    request->value = blob_ref(place->value);
    request->expires_ms = place->expires_ms;
    return RD_OK;
}

/* The other events follow from the reply. */
static void announce_deletion(struct call *call, size_t index, struct client_reply *reply,
                              int64_t *number, struct blob **values) {
    (void)values;
    ++*number;
    if (state_of(call)->places[index].value == NULL && reply->existed)
        keyspace_announce(call, EVENTS_GENERIC, "del", key_at(call, index));
}

static enum call_progress after_writes(struct call *call, int64_t number,
                                       struct blob *const *values, size_t count) {
    (void)number, (void)values, (void)count;
    return reply_as_computed(call);
}

/* ---- reading and computing ------------------------------------------------------------------- */

/* A key that is written whatever it holds is not. */
static bool is_read(const struct call *call, size_t index) {
    const bool is_written = command_writes(call->row) && (index == 0 || call->row->key_step > 1);
    return !is_written || state_of(call)->is_conditional;
}

static void note_collection(struct call *call, size_t index) {
    state_of(call)->places[index].elements = &state_of(call)->some;
}

static enum rd_err run_function(const struct call *call, struct any_slots *state) {
    struct value_op op = make_op(call);
    op.place_count = state->keys.count;
    op.places = calloc(op.place_count, sizeof(struct rmw_place *));
    if (op.places == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < op.place_count; i++)
        op.places[i] = &state->places[i];
    enum rd_err err = elements_put(&state->some, resp_slice_text("any"), resp_slice_text(""), 0);
    if (err == RD_OK)
        err = value_run(call->row->value, &op, call->proto, &state->reply);
    free((void *)op.places);
    return err;
}

static enum call_progress compute(struct call *call, int64_t found, struct blob *const *values,
                                  size_t count) {
    static const struct gather_plan writes = {.wants = is_changed,
                                              .request = request_write,
                                              .answer = announce_deletion,
                                              .then = after_writes,
                                              .repeated = GATHER_LAST_OF_EACH};
    struct any_slots *state = state_of(call);
    (void)found;
    for (size_t i = 0; i < count; i++)
        state->places[i].value = blob_ref(values[i]);
    const enum rd_err err = run_function(call, state);
    if (err != RD_OK)
        return call_fail(call, err, NULL);
    if (state->places[0].changed && state->is_conditional)
        return write_conditionally(call);
    if (state->places[0].changed && call->row->key_step == 1 && reads_its_target(call))
        return compute_at_target(call);
    return gather(call, &writes);
}

static bool is_conditional(const struct call *call) {
    struct value_op op = make_op(call);
    struct msetex how = {0};
    if (call->row->value == value_msetex)
        (void)value_parse_msetex(&op, &how); /* it has been checked */
    return call->row->value == value_msetnx || how.nx || how.xx || how.keepttl;
}

static enum call_progress read_keys(struct call *call, const struct command_keys *keys) {
    static const struct gather_plan reads = {.wants = is_read,
                                             .request = gather_request_read,
                                             .answer = gather_note_value,
                                             .collection = note_collection,
                                             .then = compute,
                                             .only_counts_collections = true};
    struct any_slots *state = calloc(1, sizeof *state + keys->count * sizeof *state->places);
    if (state == NULL)
        return call_fail(call, RD_ENOMEM, NULL);
    state->keys = *keys;
    state->is_conditional = is_conditional(call);
    elements_init(&state->none, KIND_STRING, 0);
    elements_init(&state->some, KIND_SET, 0);
    for (size_t i = 0; i < keys->count; i++)
        state->places[i].elements = &state->none;
    return gather_with(call, &reads, state, free_any_slots);
}

/* ---- the command ----------------------------------------------------------------------------- */

static bool is_on_documents(const struct call *call) {
    return (call->row->acl & COMMAND_ACL_JSON) != 0;
}

static bool is_one_step(const struct call *call, const struct command_keys *keys) {
    for (size_t i = 1; i < keys->count; i++)
        if (!cmd_value_one_slot(call, &call->argv[command_key(keys, 0)],
                                &call->argv[command_key(keys, i)]))
            return false;
    return keys->count <= TRANSACTION_FEW_KEYS || call_is_of_strict_database(call) ||
           (is_on_documents(call) && command_writes(call->row));
}

enum call_progress cmd_any_slots(struct call *call) {
    static const struct gather_plan reads = {
        .send = send_for_key, .answer = keep_reply, .finish = list_replies};
    static const struct gather_plan writes = {
        .send = send_for_key, .answer = keep_reply, .finish = reply_ok_or_first_error};
    if (!cmd_value_check(call))
        return CALL_DONE;
    const struct command_keys keys = command_keys(call->row, call->argv, call->argc);
    if (is_one_step(call, &keys))
        return multi_alone(call);
    if (is_on_documents(call))
        return gather(call, command_writes(call->row) ? &writes : &reads);
    return call_keep_args(call) != RD_OK ? call_fail(call, RD_ENOMEM, NULL)
                                         : read_keys(call, &keys);
}
