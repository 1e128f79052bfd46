/* The steps of a move. See key_move.h for the rules.
 *
 * Invariant: while the outcome is open, exactly one request is in flight. Owners of older releases
 * know all of them. */
#include "exec/table/key_move.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/table/requests.h"
#include "exec/table/transaction.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/value.h"
#include "replication/node.h"
#include "replication/values/elements_tree.h"
#include "replication/values/hll.h"
#include "replication/values/object_elements.h"
#include "replication/values/ring/database.h"

#define MOST_ATTEMPTS 3
#define ELEMENTS_PER_MS 50 /* that a move is sure to get through */
#define PROTO 2
#define ONE_REPLY "*1\r\n" /* in front of the reply of a transaction that was carried out */

#define KEEPS_CHANGING "other clients keep changing the key"
#define BOTH_CHANGED "other clients have changed both keys meanwhile"
#define SOURCE_REMOVED "another client has removed the key meanwhile"
#define NOT_WRITTEN "the value could not be written to the new key, and stays where it is"

static const struct node_conf *conf_of(const struct key_move *move) {
    return node_live(move->args.node)->conf;
}

static void value_free(struct key_move_value *value) {
    blob_unref(value->bytes);
    *value = (struct key_move_value){0};
}

void key_move_free(struct key_move *move) {
    value_free(&move->source.value);
    value_free(&move->target.value);
    value_free(&move->copy);
    buf_free(&move->context);
}

/* ---- the end --------------------------------------------------------------------------------- */

static void release(const struct key_move *move, struct key_move_side *side) {
    struct client_request request = {.op = CLIENT_CONTINUE,
                                     .key = side->key.data,
                                     .key_len = side->key.len,
                                     .connection = side->connection};
    if (side->is_reserved)
        (void)move->args.submit(move->args.arg, &request);
    side->is_reserved = false;
}

static void end(struct key_move *move, enum key_move_outcome outcome) {
    release(move, &move->source);
    release(move, &move->target);
    move->outcome = outcome;
}

static void fail(struct key_move *move, enum rd_err err, const char *text) {
    move->err = err;
    (void)snprintf(move->text, sizeof move->text, "%s", text[0] != '\0' ? text : rd_err_text(err));
    end(move, move->copy.bytes != NULL ? KEY_MOVE_IN_BOTH : KEY_MOVE_FAILED);
}

/* ---- requests -------------------------------------------------------------------------------- */

static void submit(struct key_move *move, enum key_move_step step, struct key_move_side *side,
                   struct client_request *request) {
    move->step = step;
    move->asked = side;
    request->key = side->key.data;
    request->key_len = side->key.len;
    const enum rd_err err = move->args.submit(move->args.arg, request);
    if (err != RD_OK)
        fail(move, err, "");
    else if (request->resumes)
        side->is_reserved = false; /* until its reply says so again */
}

/* A command for the owner of a key. */
struct command_for_owner {
    const struct resp_slice *argv;
    size_t argc;
    bool is_transaction;
    bool watches; /* the version of its key; in a transaction */
};

static enum rd_err pack(const struct key_move *move, const struct key_move_side *side,
                        const struct command_for_owner *command, struct blob **out) {
    if (!command->is_transaction)
        return value_pack(command->argv, command->argc, PROTO, out);
    struct transaction transaction = {.is_move = move->args.removes};
    enum rd_err err = transaction_add(&transaction, command->argv, command->argc, UINT32_MAX);
    if (err == RD_OK && command->watches)
        err = transaction_watch(&transaction, side->key, side->version, UINT64_MAX);
    if (err == RD_OK)
        err = transaction_pack(&transaction, PROTO, out);
    transaction_free(&transaction);
    return err;
}

/* Each command renews the reservation of its key. The last one ends it, unless another attempt is
 * likely: other commands would then get in before that. */
static void ask_owner(struct key_move *move, enum key_move_step step, struct key_move_side *side,
                      const struct command_for_owner *command) {
    const bool writes = step == KEY_MOVE_WRITE || step == KEY_MOVE_REMOVE;
    const bool reserves =
        step == KEY_MOVE_RESERVE || (side->is_reserved && (!writes || move->is_bypassed));
    struct client_request request = {.op = CLIENT_RMW,
                                     .connection = side->connection,
                                     .resumes = side->is_reserved,
                                     .reserves_ms = reserves ? move->lease_ms : 0,
                                     /* A read would not wait for another move's reservation. */
                                     .only_reads = !writes && step != KEY_MOVE_RESERVE};
    const enum rd_err err = pack(move, side, command, &request.value);
    if (err != RD_OK) {
        fail(move, err, "");
        return;
    }
    submit(move, step, side, &request);
    blob_unref(request.value);
}

/* Sends a command whose only argument is the key. `watches`: only if that is unchanged. */
static void ask_about(struct key_move *move, enum key_move_step step, struct key_move_side *side,
                      const char *name, bool watches) {
    const struct resp_slice argv[] = {resp_slice_text(name), side->key};
    ask_owner(move, step, side, &(struct command_for_owner){argv, 2, watches, watches});
}

/* An attempt may have failed because a small R has missed a write. */
static void read_key(struct key_move *move, struct key_move_side *side) {
    struct client_request request = {.op = CLIENT_READ,
                                     .monotonic = move->args.removes,
                                     .r = move->attempts > 1 ? conf_of(move)->n / 2 + 1 : 0};
    submit(move, KEY_MOVE_READ, side, &request);
}

static void begin_attempt(struct key_move *move) {
    const bool is_target_first = resp_slice_compare(move->target.key, move->source.key) < 0;
    move->attempts++;
    if (move->args.removes)
        ask_about(move, KEY_MOVE_RESERVE, is_target_first ? &move->target : &move->source, "type",
                  false);
    else
        read_key(move, &move->source);
}

static void try_again(struct key_move *move) {
    if (move->attempts < MOST_ATTEMPTS)
        begin_attempt(move);
    else if (move->copy.bytes != NULL)
        fail(move, RD_EUNKNOWN, KEEPS_CHANGING);
    else
        fail(move, RD_ENOQUORUM, KEEPS_CHANGING "; nothing was written");
}

/* At first the target has the version 0, which is that of a key that does not exist. */
static void write_target(struct key_move *move) {
    const struct key_move_value *value = &move->source.value;
    const struct resp_slice key = move->target.key;
    const struct resp_slice bytes = {value->bytes->bytes, value->bytes->len};
    char time[24];
    (void)snprintf(time, sizeof time, "%" PRIu64, value->expires_ms);
    const struct resp_slice set[] = {resp_slice_text("set"), key, bytes, resp_slice_text("pxat"),
                                     resp_slice_text(time)};
    const struct resp_slice restore[] = {resp_slice_text("restore"), key,
                                         resp_slice_text(time),      bytes,
                                         resp_slice_text("absttl"),  resp_slice_text("replace")};
    const size_t set_count = value->expires_ms != 0 ? 5 : 3;
    const struct command_for_owner command = {
        .argv = value->is_dump ? restore : set,
        .argc = value->is_dump ? sizeof restore / sizeof *restore : set_count,
        .is_transaction = true,
        .watches = move->args.only_new || move->copy.bytes != NULL};
    ask_owner(move, KEY_MOVE_WRITE, &move->target, &command);
}

static void remove_source(struct key_move *move, uint64_t now_ms) {
    struct client_request request = {.op = CLIENT_WRITE,
                                     .with_context = true,
                                     .context = (const char *)buf_data(&move->context),
                                     .context_len = buf_len(&move->context)};
    if (request.context_len == 0)
        ask_about(move, KEY_MOVE_REMOVE, &move->source, "del", true);
    else if (move->source.is_reserved && now_ms < move->reserved_until_ms)
        submit(move, KEY_MOVE_REMOVE, &move->source, &request); /* rule 5 */
    else
        fail(move, RD_EUNKNOWN, KEEPS_CHANGING);
}

/* ---- what a key holds ------------------------------------------------------------------------ */

static bool is_same(const struct key_move_value *a, const struct key_move_value *b) {
    return a->bytes != NULL && a->is_dump == b->is_dump && a->expires_ms == b->expires_ms &&
           resp_slice_equal((struct resp_slice){a->bytes->bytes, a->bytes->len},
                            (struct resp_slice){b->bytes->bytes, b->bytes->len});
}

/* The value of the key that was asked for is known. */
static void on_value(struct key_move *move, uint64_t now_ms) {
    const struct key_move_value *copy = &move->copy;
    if (move->asked == &move->target) {
        if (is_same(&move->target.value, copy))
            write_target(move);
        else
            fail(move, RD_EUNKNOWN, BOTH_CHANGED);
    } else if (move->source.value.bytes != NULL) {
        if (copy->bytes != NULL)
            read_key(move, &move->target); /* rule 2 */
        else
            write_target(move);
    } else if (copy->bytes == NULL) {
        end(move, KEY_MOVE_NO_SOURCE);
    } else if (copy->expires_ms != 0 && copy->expires_ms <= now_ms) {
        end(move, KEY_MOVE_DONE); /* both have expired */
    } else {
        /* The copy may be all that is left: another move may have made the same one. */
        fail(move, RD_EUNKNOWN, SOURCE_REMOVED);
    }
}

/* Of a collection that is all in `object`. */
static enum rd_err dump_here(const struct object *object, uint64_t now_ms,
                             struct key_move_value *out) {
    struct value_op op = {.now_ms = now_ms};
    struct elements elements;
    struct buf dump = {0};
    enum rd_err err = request_open_object(object, NULL, &op, &elements);
    if (err != RD_OK)
        return err;
    out->expires_ms = op.expires_ms;
    err = rdb_dump_elements(&elements, &dump);
    if (err == RD_OK)
        err = blob_new(buf_data(&dump), buf_len(&dump), &out->bytes);
    elements_free(&elements);
    buf_free(&dump);
    return err;
}

static uint64_t count_elements(const struct object *object) {
    struct collection_reader reader;
    if (!object_has_nodes(object))
        return 0;
    collection_read(object->collection, &TREE_ACCESS_ONE_LEAF, &reader);
    return btree_top(&reader.trees[TREE_ELEMENTS]).count;
}

/* Decides how long the source stays reserved, and how it is to be removed. */
static enum rd_err plan_removal(struct key_move *move, const struct object *object,
                                const struct sibling *winner) {
    const struct node *node = move->args.node;
    const struct resp_slice key = move->source.key;
    const uint64_t work_ms = count_elements(object) / ELEMENTS_PER_MS;
    move->lease_ms = (uint32_t)most(move->lease_ms, least(work_ms, UINT32_MAX));
    move->is_bypassed = !database_set_has(node_live(node)->strict_databases, database_of(key)) &&
                        (conf_of(move)->has_regions ||
                         (winner->kind == KIND_STRING && !node_orders_sets(node, key)));
    const bool is_counter = winner->kind == KIND_STRING && winner->summed;
    return move->attempts == MOST_ATTEMPTS && move->is_bypassed && !is_counter
               ? node_seal(node, key.data, key.len, object, &move->context)
               : RD_OK;
}

/* The owner confirms the version before it dumps the elements, and again when it removes them. */
static void take_value(struct key_move *move, const struct object *object,
                       const struct sibling *winner, uint64_t now_ms) {
    struct key_move_side *side = move->asked;
    enum rd_err err = RD_OK;
    side->version = object_version_name(object, winner);
    side->value.is_dump = winner->kind != KIND_STRING;
    if (request_needs_replica(object, now_ms)) {
        const bool is_by_context = side == &move->source && buf_len(&move->context) > 0;
        ask_about(move, KEY_MOVE_EXPIRY, side, "pexpiretime", move->args.removes && !is_by_context);
        return;
    }
    if (side->value.is_dump) {
        err = dump_here(object, now_ms, &side->value);
    } else {
        side->value.bytes = blob_ref(winner->value);
        side->value.expires_ms = winner->expires_ms;
    }
    if (err != RD_OK)
        fail(move, err, err == RD_ETOOLARGE ? RMW_TOO_MUCH "; nothing was written" : "");
    else
        on_value(move, now_ms);
}

static void on_read(struct key_move *move, struct object *object, uint64_t now_ms) {
    const bool is_source = move->asked == &move->source;
    enum rd_err err = hll_join_siblings(object, now_ms);
    const struct sibling *winner = object_winner(object, now_ms);
    value_free(&move->asked->value);
    if (err == RD_OK && winner != NULL && is_source && move->args.removes)
        err = plan_removal(move, object, winner);
    if (err != RD_OK)
        fail(move, err, "");
    else if (winner == NULL)
        on_value(move, now_ms);
    else if (winner->kind == KIND_STRING || !move->args.only_strings)
        take_value(move, object, winner, now_ms);
    else if (move->copy.bytes == NULL)
        end(move, KEY_MOVE_NO_STRING);
    else
        fail(move, RD_EUNKNOWN, KEEPS_CHANGING);
}

/* ---- the replies of owners ------------------------------------------------------------------- */

/* What stands between the first line of a reply and the end of its last one. */
static struct resp_slice behind_first_line(struct resp_slice reply) {
    const uint8_t *end = reply.len > 0 ? memchr(reply.data, '\n', reply.len) : NULL;
    const size_t head = end != NULL ? (size_t)(end + 1 - reply.data) : reply.len;
    return reply.len - head < 2 ? (struct resp_slice){0}
                                : (struct resp_slice){end + 1, reply.len - head - 2};
}

/* True of the reply of a transaction whose watched key has changed. */
static bool is_aborted(struct resp_slice reply) {
    return resp_slice_begins(reply, "*-1");
}

static void on_expiry(struct key_move *move, struct resp_slice reply) {
    const size_t head = resp_slice_begins(reply, ONE_REPLY) ? strlen(ONE_REPLY ":") : strlen(":");
    uint64_t *expires_ms = &move->asked->value.expires_ms;
    if (is_aborted(reply)) {
        try_again(move);
        return;
    }
    if (reply.len < head + 2 ||
        text_u64((const char *)reply.data + head, reply.len - head - 2, expires_ms) != RD_OK)
        *expires_ms = 0; /* it is negative */
    ask_about(move, KEY_MOVE_DUMP, move->asked, "dump", false);
}

static void on_dump(struct key_move *move, struct resp_slice reply, uint64_t now_ms) {
    const struct resp_slice dump = behind_first_line(reply);
    const enum rd_err err =
        dump.len > 0 ? blob_new(dump.data, dump.len, &move->asked->value.bytes) : RD_OK;
    if (err != RD_OK)
        fail(move, err, "");
    else
        on_value(move, now_ms);
}

static void on_written(struct key_move *move, struct resp_slice reply, uint64_t now_ms) {
    if (is_aborted(reply) && move->copy.bytes == NULL) {
        end(move, KEY_MOVE_TARGET_EXISTS);
    } else if (is_aborted(reply)) {
        try_again(move);
    } else if (!resp_slice_begins(reply, ONE_REPLY "+")) {
        fail(move, RD_EREFUSED, NOT_WRITTEN);
    } else if (!move->args.removes) {
        end(move, KEY_MOVE_DONE);
    } else {
        value_free(&move->copy);
        move->copy = move->source.value;
        move->source.value.bytes = NULL;
        remove_source(move, now_ms);
    }
}

void key_move_on_reply(struct key_move *move, struct client_reply *reply, uint64_t now_ms) {
    const struct resp_slice said = resp_slice_of(&reply->reply);
    assert(move->outcome == KEY_MOVE_OPEN);
    move->asked->is_reserved |= reply->is_paused;
    if (reply->is_paused && move->asked == &move->source)
        move->reserved_until_ms = now_ms + move->lease_ms;
    if (reply->err == RD_EUNKNOWN && move->step < KEY_MOVE_WRITE)
        fail(move, RD_ENOQUORUM,
             move->copy.bytes != NULL ? "the replicas did not answer in time"
                                      : "the replicas did not answer in time; nothing was written");
    else if (reply->err != RD_OK)
        fail(move, reply->err, reply->text);
    else if (move->step == KEY_MOVE_RESERVE && move->asked == &move->target)
        ask_about(move, KEY_MOVE_RESERVE, &move->source, "type", false);
    else if (move->step == KEY_MOVE_RESERVE)
        read_key(move, &move->source);
    else if (move->step == KEY_MOVE_READ)
        on_read(move, &reply->object, now_ms);
    else if (move->step == KEY_MOVE_EXPIRY)
        on_expiry(move, said);
    else if (move->step == KEY_MOVE_DUMP)
        on_dump(move, said, now_ms);
    else if (move->step == KEY_MOVE_WRITE)
        on_written(move, said, now_ms);
    else if (is_aborted(said))
        try_again(move);
    else
        end(move, KEY_MOVE_DONE);
}

void key_move_begin(struct key_move *move, const struct key_move_args *args) {
    *move =
        (struct key_move){.args = *args,
                          .source = {.key = args->source, .connection = args->source_connection},
                          .target = {.key = args->target, .connection = args->target_connection}};
    move->lease_ms = conf_of(move)->request_timeout_ms / 2 + 1;
    begin_attempt(move);
}
