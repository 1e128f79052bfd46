/* sim/commands: see commands.h. */
#include "sim/world/commands.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "exec/commands/exec_rows.h"
#include "exec/lua/script.h"
#include "exec/table/key_names.h"
#include "exec/table/transactions/requests.h"
#include "exec/table/transactions/transaction.h"
#include "exec/table/transactions/transaction_run.h"
#include "exec/table/transactions/transaction_script.h"
#include "exec/table/transactions/value_compute.h"
#include "replication/values/elements/elements.h"
#include "replication/version/bytes.h"
#include "resp/words.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define PROTO 2
#define TAG_BYTES 8
#define MOST_BYTES (UINT64_C(512) << 20)
#define MOST_SCRIPT_US 5000000
#define DATABASES 16
#define ONE_REPLY "*1\r\n" /* in front of the reply of a transaction of one command */

/* A script takes no simulated time, so that a run does not depend on the machine. */
static uint64_t read_stopped_clock(enum script_clock clock) {
    (void)clock;
    return 0;
}

void commands_init(struct commands *commands, enum partitioner partitioner) {
    *commands = (struct commands){.partitioner = partitioner};
    command_index_make(&commands->index, &exec_rows);
    mem_must(script_engine_new(read_stopped_clock, &commands->engine));
}

void commands_free(struct commands *commands) {
    script_engine_free(commands->engine);
}

/* ---- from words to a request ----------------------------------------------------------------- */

/* One line of an op. Free with line_free. */
struct line {
    const struct command *row;
    const struct resp_slice *argv; /* keys have their stored names */
    size_t argc;
    struct resp_words words;
    struct key_names names;
};

/* Parses the line at `*at` of the op's command, and moves behind it. False: there is none left. */
static bool line_next(const struct commands *commands, const struct op *op, size_t *at,
                      struct line *line) {
    if (*at >= op->command->len) {
        return false;
    }
    const uint8_t *text = op->command->bytes + *at;
    const uint8_t *end = memchr(text, '\n', op->command->len - *at);
    const size_t len = end != NULL ? (size_t)(end - text) : op->command->len - *at;
    const struct command *parent;
    *at += len + 1;
    mem_must(resp_words_split(&line->words, text, len, SIZE_MAX));
    line->argv = line->words.items;
    line->argc = line->words.count;
    line->row = command_resolve(&commands->index.table, line->argv, line->argc, &parent);
    if (line->row == NULL || line->row->value == NULL || !command_arity_ok(line->row, line->argc)) {
        fprintf(stderr, "redynamo-sim: not a command on keys: %.*s\n", (int)len, text);
        abort();
    }
    const struct command_keys keys = command_keys(line->row, line->argv, line->argc);
    mem_must(key_names_make(&line->names, op->database, &keys, &line->argv, line->argc));
    return true;
}

static void line_free(struct line *line) {
    resp_words_free(&line->words);
    key_names_trim(&line->names, 0);
}

static bool is_transaction(const struct op *op) {
    return memchr(op->command->bytes, '\n', op->command->len) != NULL;
}

/* Makes a read-modify-write the op's request. Takes request->value. */
static void take_request(struct op *op, const struct client_request *request) {
    op->kind = CLIENT_RMW;
    op->order = request->value;
    op->only_reads = request->only_reads;
    op->w = op->w != 0 ? op->w : request->w;
    op->brief = false;
    blob_unref(op->key);
    op->key = mem_blob(request->key, request->key_len);
    op->others =
        request->others.len > 0 ? mem_blob(request->others.data, request->others.len) : NULL;
    mem_must(blob_alloc(op->order->len + TAG_BYTES, &op->value));
    memcpy(op->value->bytes, op->order->bytes, op->order->len);
    bytes_put_u64(op->value->bytes + op->order->len, op->tag);
}

void commands_prepare_request(struct op *op, const struct client_request *request) {
    blob_ref(request->value);
    take_request(op, request);
}

static void prepare_computed(struct op *op, const struct line *line) {
    struct client_request request = {0};
    mem_must(request_for_command(line->row, line->argv, line->argc, PROTO, &request));
    take_request(op, &request);
}

static void prepare_transaction(const struct commands *commands, struct op *op, struct line *line) {
    struct transaction transaction = {.began_in = op->database};
    struct transaction_keys keys;
    struct client_request request = {0};
    struct buf others = {0};
    for (size_t at = 0; line_next(commands, op, &at, line);) {
        mem_must(transaction_add(&transaction, line->argv, line->argc, MOST_BYTES));
    }
    mem_must(transaction_keys(&transaction, &commands->index.table, commands->partitioner, &keys));
    assert(keys.count > 0 && keys.one_slot);
    const struct transaction_head head = {
        .key = keys.items, .seed = op->tag, .database = op->database};
    mem_must(keys.scripted ? transaction_pack_scripted(&transaction, &head, PROTO, &request.value)
                           : transaction_pack(&transaction, PROTO, &request.value));
    mem_must(request_for_keys(&keys, &others, &request));
    take_request(op, &request);
    op->wrapping = keys.scripted ? WRAPPED_WITH_SCRIPTS : WRAPPED_AS_TRANSACTION;
    buf_free(&others);
    free(keys.items);
    transaction_free(&transaction);
}

/* What a read needs of a string. */
static struct excerpt_range find_excerpt(const struct line *line) {
    struct value_op check = {.argv = line->argv,
                             .argc = line->argc,
                             .name = line->row->name,
                             .max_bytes = MOST_BYTES,
                             .checking = true};
    struct buf reply = {0};
    mem_must(value_run(line->row->value, &check, PROTO, &reply));
    buf_free(&reply);
    return check.reads;
}

/* A read, a plain SET or a DEL: the node needs no more than the key, and a value. */
static void prepare_plain(struct op *op, const struct line *line, enum client_op kind) {
    const struct resp_slice key = line->argv[line->row->first_key];
    op->kind = kind;
    op->key = mem_blob(key.data, key.len);
    op->brief = line->row->route == ROUTE_READ;
    if (kind == CLIENT_READ) {
        op->excerpt = find_excerpt(line);
    }
    if (line->row->route == ROUTE_SET) {
        op->value = mem_blob(line->argv[2].data, line->argv[2].len);
    }
}

void commands_prepare(const struct commands *commands, struct op *op) {
    struct line line = {0};
    size_t at = 0;
    assert(op->key == NULL && op->value == NULL && op->command->len > 0);
    (void)line_next(commands, op, &at, &line);
    const enum command_route route = is_transaction(op) ? ROUTE_NONE : line.row->route;
    const bool reads = route == ROUTE_READ || route == ROUTE_GET || route == ROUTE_STRLEN;
    if (reads && (op->is_strict ? op->reads_replicas : !op->is_chained)) {
        prepare_plain(op, &line, CLIENT_READ);
    } else if ((route == ROUTE_SET && line.argc == 3) || (route == ROUTE_DEL && line.argc == 2)) {
        prepare_plain(op, &line, CLIENT_WRITE);
    } else if (reads || route == ROUTE_CHANGE || route == ROUTE_SET) {
        prepare_computed(op, &line);
    } else {
        prepare_transaction(commands, op, &line);
    }
    line_free(&line);
}

void commands_prepare_transaction(const struct commands *commands, struct op *op) {
    struct line line = {0};
    prepare_transaction(commands, op, &line);
    line_free(&line);
}

void commands_leave_to_owner(const struct commands *commands, struct op *op) {
    struct line line = {0};
    size_t at = 0;
    (void)line_next(commands, op, &at, &line);
    prepare_computed(op, &line);
    line_free(&line);
}

struct blob *commands_with_drawn_id(const struct op *op, const struct blob *reply) {
    const struct resp_slice words = {op->command->bytes, op->command->len};
    const bool has_drawn = reply != NULL && reply->len > 0 && reply->bytes[0] == '$' &&
                           resp_slice_begins(words, "XADD");
    const uint8_t *star = has_drawn ? memchr(words.data, '*', words.len) : NULL;
    if (star == NULL) {
        return blob_ref(op->command);
    }
    struct buf text = {0};
    mem_append(&text, words.data, (size_t)(star - words.data));
    reply_text(reply, &text);
    mem_append(&text, star + 1, words.len - (size_t)(star + 1 - words.data));
    struct blob *command = mem_blob(buf_data(&text), buf_len(&text));
    buf_free(&text);
    return command;
}

/* ---- computing ------------------------------------------------------------------------------- */

/* What the client is to see of what a computation has replied. */
static struct resp_slice unwrap(const struct op *op, struct resp_slice reply) {
    struct transaction_answer answer;
    if (op->wrapping == WRAPPED_WITH_SCRIPTS) {
        mem_must(transaction_read_answer(reply, &answer));
        assert(answer.outcome != TRANSACTION_ASKS && answer.outcome != TRANSACTION_ASKS_NODE);
        reply = answer.reply;
    }
    if (op->wrapping != WRAPPED_NOT && !is_transaction(op) && resp_slice_begins(reply, ONE_REPLY)) {
        reply = (struct resp_slice){reply.data + strlen(ONE_REPLY), reply.len - strlen(ONE_REPLY)};
    }
    return reply;
}

static void note_computation(struct op *op, struct computation computation,
                             const struct rmw_output *out) {
    const struct resp_slice reply = unwrap(op, resp_slice_of(&out->reply));
    computation.reply = mem_blob(reply.data, reply.len);
    op->computations = mem_grow(op->computations, &op->computation_cap, op->computation_count + 1,
                                sizeof *op->computations);
    op->computations[op->computation_count++] = computation;
}

/* A stream has further elements, whose number depends on who wrote it. */
static uint64_t digest_key(uint64_t digest, const struct blob *value,
                           const struct elements *elements) {
    if (value != NULL) {
        return hash_xxh64(value->bytes, value->len, digest);
    }
    const uint32_t count =
        elements != NULL && elements->kind != KIND_STREAM ? elements_count(elements) : 0;
    return hash_xxh64(&count, sizeof count, digest);
}

uint64_t commands_input_digest(const struct rmw_input *in) {
    uint64_t digest = 0;
    for (size_t i = 0; i < in->key_count; i++) {
        digest = digest_key(digest, in->keys[i].value, in->keys[i].elements);
    }
    return digest;
}

static uint64_t first_expiry_ms(const struct rmw_input *in) {
    uint64_t first_ms = UINT64_MAX;
    for (size_t i = 0; i < in->key_count; i++) {
        const uint64_t expires_ms = in->keys[i].expires_ms;
        if (expires_ms != 0 && expires_ms < first_ms) {
            first_ms = expires_ms;
        }
    }
    return first_ms;
}

static void note_chances(const struct rmw_input *in, struct computation *computation) {
    for (size_t i = 0; i < in->key_count && i < HISTORY_NOTED_KEYS; i++) {
        const struct elements *elements = in->keys[i].elements;
        if (elements != NULL) {
            computation->chances[i] = (struct key_chance){elements->unique, elements->seeds};
        }
    }
}

static struct transaction_tools tools_of(const struct commands *commands) {
    return (struct transaction_tools){.commands = &commands->index.table,
                                      .max_bytes = MOST_BYTES,
                                      .engine = commands->engine,
                                      .partitioner = commands->partitioner,
                                      .most_script_us = MOST_SCRIPT_US,
                                      .databases = DATABASES};
}

struct blob *commands_run(struct commands *commands, const struct op *op,
                          const struct rmw_input *in) {
    const struct transaction_tools tools = tools_of(commands);
    struct rmw_output out = {0};
    mem_must(transaction_run(&tools, in, &out));
    const struct resp_slice shown = unwrap(op, resp_slice_of(&out.reply));
    struct blob *reply = mem_blob(shown.data, shown.len);
    buf_free(&out.reply);
    return reply;
}

enum rd_err commands_compute(struct commands *commands, const struct history *history,
                             uint32_t node, uint64_t now_us, const struct rmw_input *in,
                             struct rmw_output *out) {
    const struct transaction_tools tools = tools_of(commands);
    struct op *op =
        history_op(history, bytes_get_u64(in->payload->bytes + in->payload->len - TAG_BYTES));
    struct rmw_input untagged = *in;
    struct computation computation = {
        .node = node,
        .at_us = now_us,
        .node_ms = in->now_ms,
        .expires_ms = first_expiry_ms(in),
        .is_unfenced = in->is_unfenced,
        .is_in_job = commands->is_in_job,
        .input_digest = op->is_strict || op->is_replayed ? commands_input_digest(in) : 0};
    note_chances(in, &computation);
    if (in->may_want_job && op->wrapping == WRAPPED_WITH_SCRIPTS && commands->has_long_scripts) {
        out->has_script = out->wants_job = true;
        return RD_EAGAIN;
    }
    untagged.payload = op->order;
    const enum rd_err err = transaction_run(&tools, &untagged, out);
    out->busy_us = op->computes_us;
    if (err != RD_OK || op->computation_fails != RD_OK) {
        return err != RD_OK ? err : op->computation_fails;
    }
    computation.number = ++commands->computations;
    note_computation(op, computation, out);
    return RD_OK;
}

/* ---- from an answer to a reply --------------------------------------------------------------- */

/* False: it needs nodes that are not in this node's memory, or more than an excerpt. */
static bool compute_read(struct node *node, uint64_t now_ms, const struct op *op,
                         const struct line *line, struct client_reply *reply) {
    const struct resp_slice key = line->argv[line->row->first_key];
    const struct tree_access trees = node_tree_access(node, key);
    struct value_op read = {.argv = line->argv,
                            .argc = line->argc,
                            .name = line->row->name,
                            .now_ms = now_ms,
                            .seed = op->tag,
                            .excerpt = reply->excerpt,
                            .max_bytes = MOST_BYTES};
    struct elements elements;
    if (request_open_object(&reply->object, op->is_from_memory ? &trees : NULL, &read, &elements) !=
        RD_OK) {
        return false;
    }
    const enum rd_err err =
        value_run(command_value(line->row, &elements), &read, PROTO, &reply->reply);
    const bool is_done = err == RD_OK && elements_error(&elements) == RD_OK;
    elements_free(&elements);
    return is_done;
}

static bool answer_read(const struct commands *commands, struct node *node, uint64_t now_ms,
                        struct op *op, struct client_reply *reply) {
    bool is_long = op->brief && (reply->err == RD_ETOOBIG || reply->err == RD_EAGAIN);
    struct line line = {0};
    size_t at = 0;
    (void)line_next(commands, op, &at, &line);
    if (reply->err == RD_OK) {
        op->read_ms = now_ms;
        is_long = !compute_read(node, now_ms, op, &line, reply);
    }
    const bool needs_whole = op->excerpt.count != 0 && (reply->err == RD_EAGAIN ||
                                                        (is_long && reply->excerpt.whole_len != 0));
    if (needs_whole) {
        op->excerpt = (struct excerpt_range){0};
    } else if (is_long) {
        prepare_computed(op, &line);
    }
    line_free(&line);
    return !is_long && !needs_whole;
}

bool commands_answer(const struct commands *commands, struct node *node, uint64_t now_ms,
                     struct op *op, struct client_reply *reply) {
    if (op->kind == CLIENT_READ) {
        return answer_read(commands, node, now_ms, op, reply);
    }
    if (reply->err == RD_OK && op->kind == CLIENT_WRITE) {
        mem_printf(&reply->reply, op->value != NULL ? "+OK\r\n" : ":%d\r\n", reply->existed);
    } else if (reply->err == RD_OK) {
        const struct resp_slice shown = unwrap(op, resp_slice_of(&reply->reply));
        struct buf own = {0};
        mem_append(&own, shown.data, shown.len);
        buf_free(&reply->reply);
        reply->reply = own;
    }
    return true;
}
