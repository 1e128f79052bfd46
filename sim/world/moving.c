/* sim/moving: see moving.h. */
#include "sim/world/moving.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "replication/values/ring/database.h"
#include "resp/words.h"
#include "sim/world/commands.h"
#include "sim/world/machine.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

/* In `connection`: no other client of the world has such a number. */
#define OF_A_MOVE (UINT64_C(1) << 62)

/* For the trace. */
static struct blob *describe(const struct moving *moving) {
    static const char *const steps[] = {"interval",    "reserve", "read",
                                        "write first", "write",   "remove"};
    const struct blob *command = moving->whole.command;
    struct buf text = {0};
    mem_printf(&text, "%.*s (%s)", (int)command->len, (const char *)command->bytes,
               steps[moving->move.step]);
    struct blob *words = mem_blob(buf_data(&text), buf_len(&text));
    buf_free(&text);
    return words;
}

/* The last read of the source, which a context comes from. */
static const struct op *find_read(const struct moving *moving) {
    const struct resp_slice source = resp_slice_of(&moving->source);
    for (size_t i = moving->count; i > 0; i--) {
        const struct op *op = moving->requests[i - 1];
        if (op->kind == CLIENT_READ &&
            resp_slice_equal((struct resp_slice){op->key->bytes, op->key->len}, source)) {
            return op;
        }
    }
    return NULL;
}

static enum rd_err submit(void *arg, uint32_t index, struct client_request *request) {
    struct moving *moving = arg;
    const bool has_reply = request->op != CLIENT_CONTINUE;
    const struct op asked = {
        .kind = request->op,
        .node = moving->whole.node,
        .client = moving->whole.client,
        .pipeline = moving->whole.pipeline,
        .key = mem_blob(request->key, request->key_len),
        .database = database_of((struct resp_slice){request->key, request->key_len}),
        .r = request->r,
        .monotonic = request->monotonic,
        .with_context = request->with_context,
        .context = request->with_context ? mem_blob(request->context, request->context_len) : NULL,
        .seen = request->with_context ? find_read(moving) : NULL,
        .connection = request->connection,
        .resumes = request->resumes,
        .reserves_ms = request->reserves_ms,
        .whole_reply = has_reply ? &moving->reply : NULL};
    struct op *op = world_ask(moving->world, &asked);
    blob_unref(asked.key);
    blob_unref(asked.context);
    if (request->op == CLIENT_RMW) {
        commands_prepare_request(op, request);
        op->command = describe(moving);
    }
    if (has_reply) {
        moving->asked = index;
        moving->requests =
            mem_grow(moving->requests, &moving->cap, moving->count + 1, sizeof(struct op *));
        moving->requests[moving->count++] = op;
    }
    return RD_OK;
}

/* Fills in the arguments. As in the server, MOVE is a RENAMENX. */
static void parse(struct moving *moving) {
    const struct op *whole = &moving->whole;
    struct resp_words words = {0};
    mem_must(resp_words_split(&words, whole->command->bytes, whole->command->len, SIZE_MAX));
    assert(words.count == 3);
    const bool is_move = resp_slice_equal(words.items[0], resp_slice_text("MOVE"));
    const bool replaces = resp_slice_equal(words.items[0], resp_slice_text("RENAME"));
    const uint32_t database = is_move ? (uint32_t)reply_number(words.items[2]) : whole->database;
    mem_must(database_append_key(&moving->source, whole->database, words.items[1]));
    mem_must(database_append_key(&moving->target, database, words.items[is_move ? 1 : 2]));
    resp_words_free(&words);
    moving->argv[0] = resp_slice_text(replaces ? "rename" : "renamenx");
    moving->argv[1] = resp_slice_of(&moving->source);
    moving->argv[2] = resp_slice_of(&moving->target);
}

struct moving *moving_begin(struct world *world, const struct op *request) {
    struct moving *moving = mem_zero(sizeof *moving);
    moving->world = world;
    moving->whole = *request;
    moving->whole.tag = world_history(world)->count + 1;
    moving->whole.asked_us = world_now_us(world);
    blob_ref(request->command);
    client_reply_init(&moving->reply);
    parse(moving);
    const struct command *parent;
    const uint64_t connection = OF_A_MOVE | moving->whole.tag << 1;
    const struct cross_slot_args args = {
        .row = command_resolve(&world->commands.index.table, moving->argv, 3, &parent),
        .argv = moving->argv,
        .argc = 3,
        .own_connections = {connection, connection + 1},
        .node = world_node(world, request->node),
        .port = {.submit = submit, .arg = moving, .proto = 2}};
    cross_slot_begin(&moving->move, &args, 0); /* a RENAME needs no time before its first reply */
    return moving;
}

bool moving_is_open(const struct moving *moving) {
    return !moving->whole.answered && moving->requests[moving->count - 1]->err != RD_ECLOSED;
}

static void conclude(struct moving *moving) {
    const struct cross_slot *move = &moving->move;
    struct op *whole = &moving->whole;
    whole->answered = true;
    whole->answered_us = world_now_us(moving->world);
    whole->err = move->outcome == CROSS_SLOT_IN_BOTH ? RD_EUNKNOWN : move->err;
    (void)snprintf(whole->text, sizeof whole->text, "%.*s", (int)sizeof whole->text - 1,
                   move->text);
    if (whole->err == RD_OK) {
        whole->result = mem_blob(move->written > 0 ? ":1\r\n" : ":0\r\n", 4);
    }
}

void moving_advance(struct moving *moving) {
    struct op *last = moving->requests[moving->count - 1];
    if (!last->answered || !moving_is_open(moving)) {
        return;
    }
    const uint64_t now_ms = node_clock_ms(world_node(moving->world, last->node),
                                          world_instant(moving->world, last->node));
    if (last->err == RD_OK && last->result == NULL) { /* audits take that for its acknowledgement */
        last->result = mem_blob("+OK\r\n", 5);
    }
    cross_slot_on_reply(&moving->move, moving->asked, &moving->reply, now_ms);
    client_reply_release(&moving->reply);
    client_reply_init(&moving->reply);
    if (moving->move.outcome != CROSS_SLOT_OPEN) {
        conclude(moving);
    }
}

void moving_free(struct moving *moving) {
    if (moving == NULL) {
        return;
    }
    cross_slot_free(&moving->move);
    client_reply_release(&moving->reply);
    buf_free(&moving->source);
    buf_free(&moving->target);
    blob_unref(moving->whole.command);
    blob_unref(moving->whole.result);
    free((void *)moving->requests);
    free(moving);
}
