/* sim/fronts: see fronts.h. Hooks must not step a node, so all work is done in events of its
 * own. */
#include "sim/world/fronts.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "exec/table/spread/key_move.h"
#include "exec/table/transactions/requests.h"
#include "replication/values/ring/database.h"
#include "sim/world/machine.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { FRONTS_TICK = WORLD_USER_KIND + 90, FRONTS_WAKE };

/* A mover's request. */
struct asked {
    struct asked *next;
    struct client_request request; /* has a reference to its value */
    struct blob *key;              /* owned, or NULL */
    struct op *op;                 /* NULL: it is kept back */
    struct client_reply reply;
};

struct front {
    struct fronts *fronts;
    uint32_t node;
    uint64_t life;            /* of the process that `mover` belongs to */
    struct mover *mover;      /* owned; NULL: there is none */
    struct asked *asked;      /* list, owned */
    struct front_call *calls; /* list, owned: the open ones */
    uint32_t passing;         /* see fronts_let_pass */
};

struct fronts {
    struct world *world;
    struct front *all;        /* owned: one for each machine */
    struct front_call *ended; /* list, owned */
    bool may_sweep, is_woken;
    uint64_t transaction_bytes, large_copies;
    uint64_t counts[CLIENT_PROLONG + 1];
};

static void wake(struct fronts *fronts) {
    if (!fronts->is_woken) {
        fronts->is_woken = true;
        world_at(fronts->world, world_now_us(fronts->world), FRONTS_WAKE, 0, 0);
    }
}

/* ---- the mover's port ------------------------------------------------------------------------ */

static void pass(struct front *front, struct asked *asked) {
    struct client_request *request = &asked->request;
    asked->op = world_ask(front->fronts->world, &(struct op){.kind = request->op,
                                                             .node = front->node,
                                                             .key = asked->key,
                                                             .given = request,
                                                             .connection = request->connection,
                                                             .reserves_ms = request->reserves_ms,
                                                             .whole_reply = &asked->reply});
    if (request->op == CLIENT_RMW) {
        commands_prepare_request(asked->op, request);
        blob_unref(request->value);
        request->value = blob_ref(asked->op->value);
    }
    front->passing -= front->passing != FRONTS_ALL;
}

static enum rd_err submit(void *arg, struct client_request *request) {
    struct front *front = arg;
    if (request->op == CLIENT_SCAN && !front->fronts->may_sweep) {
        return RD_ENOMEM;
    }
    struct asked *asked = mem_zero(sizeof *asked);
    asked->request = *request;
    blob_ref(request->value);
    if (request->key != NULL) {
        asked->key = mem_blob(request->key, request->key_len);
        asked->request.key = asked->key->bytes;
    }
    LL_APPEND(front->asked, asked);
    front->fronts->counts[request->op]++;
    front->fronts->large_copies +=
        request->value != NULL && request->value->len >= KEY_MOVE_LARGE_BYTES;
    if (front->passing > 0) {
        pass(front, asked);
    }
    return RD_OK;
}

/* The node may die in this step, and so hears of it when the mover has returned. */
static void notify(void *arg, const struct notice *notice) {
    const struct front *front = arg;
    struct world *world = front->fronts->world;
    world_at(world, world_now_us(world), FRONTS_WAKE, (uint64_t)notice->kind << 32 | front->node,
             notice->change);
}

static struct instant now(void *arg) {
    const struct front *front = arg;
    return world_instant(front->fronts->world, front->node);
}

static uint64_t transaction_bytes(void *arg) {
    const struct front *front = arg;
    return front->fronts->transaction_bytes;
}

static void free_asked(struct asked *asked) {
    blob_unref(asked->request.value);
    blob_unref(asked->key);
    client_reply_release(&asked->reply);
    free(asked);
}

static void give_replies(struct front *front) {
    for (struct asked **at = &front->asked; *at != NULL;) {
        struct asked *asked = *at;
        if (asked->op == NULL || !asked->op->answered) {
            at = &asked->next;
            continue;
        }
        *at = asked->next;
        mover_on_reply(front->mover, asked->request.tag, &asked->reply);
        free_asked(asked);
    }
}

/* ---- commands -------------------------------------------------------------------------------- */

static void split(const struct front_call *call, struct resp_words *words) {
    mem_must(resp_words_split(words, call->command->bytes, call->command->len, SIZE_MAX));
    assert(words->count >= 2);
}

/* As in the server, GET, SET and DEL are no read-modify-writes. */
static void run(struct front_call *call) {
    struct world *world = call->fronts->world;
    struct resp_words words = {0};
    const struct command *parent = NULL;
    split(call, &words);
    words.items[1] = resp_slice_of(&call->key);
    const struct command *row =
        command_resolve(&world->commands.index.table, words.items, words.count, &parent);
    const bool sets = row->route == ROUTE_SET && words.count == 3;
    const struct op plain = {.kind = row->route == ROUTE_GET ? CLIENT_READ : CLIENT_WRITE,
                             .node = call->node,
                             .key = mem_blob(words.items[1].data, words.items[1].len),
                             .value =
                                 sets ? mem_blob(words.items[2].data, words.items[2].len) : NULL};
    call->op = world_ask(world, &plain);
    call->state = FRONT_CALL_RUNS;
    if (!sets && row->route != ROUTE_GET && row->route != ROUTE_DEL) {
        struct client_request request = {0};
        mem_must(request_for_command(row, words.items, words.count, 2, &request));
        commands_prepare_request(call->op, &request);
        blob_unref(request.value);
    }
    blob_unref(plain.key);
    blob_unref(plain.value);
    resp_words_free(&words);
}

static void on_moved(struct move_waiter *waiter, enum rd_err err, const char *text) {
    struct front_call *call = (struct front_call *)waiter;
    (void)text;
    call->err = err;
    call->state = FRONT_CALL_ENDED;
    if (err == RD_OK) {
        run(call);
    }
}

static void begin(struct front *front, struct front_call *call) {
    struct resp_words words = {0};
    split(call, &words);
    const struct resp_slice name = words.items[1];
    const struct spread_rule *rule =
        spread_rule_of_name(mover_record(front->mover), FRONTS_DATABASE, name);
    call->was_held |= spread_rule_is_held(rule);
    if (!spread_rule_is_held(rule)) {
        uint8_t head[DATABASE_HEAD_BYTES];
        (spread_rule_is_out(rule) ? database_spread_head : database_head)(FRONTS_DATABASE, head);
        mem_append(&call->key, head, sizeof head);
        mem_append(&call->key, name.data, name.len);
        call->state = FRONT_CALL_MOVES;
        if (spread_rule_moves(rule)) {
            mem_must(mover_ask(front->mover, resp_slice_of(&call->key), &call->waiter));
        } else {
            run(call);
        }
    }
    resp_words_free(&words);
}

static void take_answer(const struct front *front, struct front_call *call) {
    const struct op *op = call->op;
    call->state = FRONT_CALL_ENDED;
    call->err = op->err;
    if (op->kind == CLIENT_READ) {
        const struct sibling *winner =
            object_winner(&op->object, now((void *)front).wall_us / 1000);
        const struct blob *value = winner != NULL ? winner->value : NULL;
        mem_printf(&call->reply, "%.*s", value != NULL ? (int)value->len : (int)strlen("(nil)"),
                   value != NULL ? (const char *)value->bytes : "(nil)");
    } else if (op->result != NULL) {
        reply_text(op->result, &call->reply);
    } else {
        mem_printf(&call->reply, "OK");
    }
    mem_append(&call->reply, "", 1);
}

static void advance_calls(struct front *front) {
    bool is_quiet = true;
    for (struct front_call **at = &front->calls; *at != NULL;) {
        struct front_call *call = *at;
        if (call->state == FRONT_CALL_RUNS && call->op->answered) {
            take_answer(front, call);
        } else if (front->mover == NULL) {
            call->state = FRONT_CALL_ENDED;
            call->err = RD_ECLOSED;
        } else if (call->state == FRONT_CALL_HELD) {
            begin(front, call);
        }
        if (call->state == FRONT_CALL_ENDED) {
            *at = call->next;
            LL_PREPEND(front->fronts->ended, call);
            continue;
        }
        is_quiet &= call->state == FRONT_CALL_HELD ||
                    !spread_rule_is_held(
                        spread_rule_of_key(mover_record(front->mover), resp_slice_of(&call->key)));
        at = &call->next;
    }
    if (front->mover != NULL && is_quiet) {
        mover_note_quiet(front->mover);
    }
}

/* ---- the machines ---------------------------------------------------------------------------- */

static void drop_mover(struct front *front) {
    mover_free(front->mover);
    front->mover = NULL;
    while (front->asked != NULL) {
        struct asked *asked = front->asked;
        front->asked = asked->next;
        free_asked(asked);
    }
    front->passing = FRONTS_ALL;
    advance_calls(front);
}

/* Gives the front the mover of the process that runs now, if any. */
static void follow_process(struct front *front) {
    const struct machine *machine = &front->fronts->world->machines[front->node];
    if (machine->node == NULL || front->life != machine->life) {
        drop_mover(front);
    }
    front->life = machine->life;
    if (machine->node != NULL && front->mover == NULL) {
        front->mover = mover_new(
            machine->node, &(struct mover_port){submit, notify, now, transaction_bytes, front});
        assert(front->mover != NULL);
    }
}

static void advance(struct front *front, bool ticks) {
    follow_process(front);
    if (world_state(front->fronts->world, front->node) != NODE_RUNNING) {
        return;
    }
    (void)mover_take_record(front->mover);
    give_replies(front);
    if (ticks && mover_is_busy(front->mover)) {
        mover_tick(front->mover);
    }
    advance_calls(front);
}

/* The notice was made in this instant, by the process that runs. */
static void give_notice(struct world *world, const struct sim_event *event) {
    const uint32_t node = (uint32_t)event->a;
    const struct notice notice = {.kind = (enum notice_kind)(event->a >> 32), .change = event->b};
    if (world_state(world, node) == NODE_RUNNING) {
        world_give(world, node, &(struct event){.kind = EV_NOTICE, .notice = &notice});
    } else if (world_state(world, node) == NODE_PAUSED) {
        world_at(world, world_now_us(world) + MOVER_TICK_US, FRONTS_WAKE, event->a, event->b);
    }
}

static void on_event(void *arg, const struct sim_event *event) {
    struct fronts *fronts = arg;
    struct world *world = fronts->world;
    if (event->b != 0) {
        give_notice(world, event);
        return;
    }
    if (event->kind == FRONTS_TICK) {
        world_at(world, world_now_us(world) + MOVER_TICK_US, FRONTS_TICK, 0, 0);
    } else {
        fronts->is_woken = false;
    }
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        advance(&fronts->all[i], event->kind == FRONTS_TICK);
    }
}

static void on_answer(void *arg, struct op *op) {
    (void)op;
    wake(arg);
}

/* A new record is stored at once. */
static void on_row(void *arg, uint32_t node, const struct effect *put) {
    (void)node;
    if (put->store_put.at.space == STORE_META) {
        wake(arg);
    }
}

struct fronts *fronts_new(struct world *world) {
    struct fronts *fronts = mem_zero(sizeof *fronts);
    *fronts = (struct fronts){.world = world,
                              .all = mem_zero(world_nodes(world) * sizeof *fronts->all),
                              .may_sweep = true,
                              .transaction_bytes = UINT64_MAX};
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        fronts->all[i] = (struct front){.fronts = fronts, .node = i, .passing = FRONTS_ALL};
    }
    world_set_hooks(
        world, &(struct world_hooks){
                   .arg = fronts, .on_answer = on_answer, .on_event = on_event, .on_row = on_row});
    world_at(world, world_now_us(world), FRONTS_TICK, 0, 0);
    return fronts;
}

void fronts_free(struct fronts *fronts) {
    for (uint32_t i = 0; i < world_nodes(fronts->world); i++) {
        world_crash(fronts->world, i, CRASH_PROCESS); /* no request borrows from a front then */
        drop_mover(&fronts->all[i]);
    }
    world_set_hooks(fronts->world, &(struct world_hooks){0});
    while (fronts->ended != NULL) {
        struct front_call *call = fronts->ended;
        fronts->ended = call->next;
        blob_unref(call->command);
        buf_free(&call->key);
        buf_free(&call->reply);
        free(call);
    }
    free(fronts->all);
    free(fronts);
}

struct front_call *fronts_send(struct fronts *fronts, uint32_t node, const char *format, ...) {
    struct front_call *call = mem_zero(sizeof *call);
    va_list args;
    va_start(args, format);
    *call = (struct front_call){.waiter.on_moved = on_moved,
                                .fronts = fronts,
                                .node = node,
                                .command = mem_format(format, args)};
    va_end(args);
    follow_process(&fronts->all[node]);
    LL_APPEND(fronts->all[node].calls, call);
    wake(fronts);
    return call;
}

struct op *fronts_change(struct fronts *fronts, uint32_t node, enum client_op kind,
                         const char *prefixes) {
    struct resp_words words = {0};
    struct buf packed = {0};
    mem_must(resp_words_split(&words, (const uint8_t *)prefixes, strlen(prefixes), SIZE_MAX));
    for (size_t i = 0; i < words.count; i++) {
        mem_must(client_reply_add_key(&packed, words.items[i]));
    }
    const struct op request = {.kind = kind,
                               .node = node,
                               .database = FRONTS_DATABASE,
                               .others = mem_blob(buf_data(&packed), buf_len(&packed))};
    struct op *op = world_ask(fronts->world, &request);
    blob_unref(request.others);
    buf_free(&packed);
    resp_words_free(&words);
    return op;
}

struct mover *fronts_mover(struct fronts *fronts, uint32_t node) {
    follow_process(&fronts->all[node]);
    return fronts->all[node].mover;
}

void fronts_let_sweep(struct fronts *fronts, bool may) {
    fronts->may_sweep = may;
}

void fronts_limit_size(struct fronts *fronts, uint64_t bytes) {
    fronts->transaction_bytes = bytes;
}

void fronts_let_pass(struct fronts *fronts, uint32_t node, uint32_t count) {
    struct front *front = &fronts->all[node];
    follow_process(front);
    front->passing = count;
    for (struct asked *asked = front->asked; asked != NULL; asked = asked->next) {
        if (asked->op == NULL && front->passing > 0) {
            pass(front, asked);
        }
    }
}

uint64_t fronts_count(const struct fronts *fronts, enum client_op kind) {
    return fronts->counts[kind];
}

uint64_t fronts_large_copies(const struct fronts *fronts) {
    return fronts->large_copies;
}
