/* sim/serial_order: see serial_order.h.
 *
 * A depth-first search: it runs one more command on the model, compares the reply, and remembers
 * the states from which no order can be completed.
 *
 * Each command of unknown outcome can double that work. So the first passes are guided by what the
 * nodes have noted of their computations, and only the last tries all orders. An order that any
 * pass finds is right by what clients saw, whatever the notes say. */
#include "sim/checks/serial_order.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "sim/checks/model.h"
#include "sim/world/parts/clock.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define MOST_RUNS 200000       /* of commands on the model, in one pass */
#define DEAD_END_SLOTS 524288U /* a power of two, above twice as many */
#define MOST_EXPIRING 16       /* keys and fields of one command */
#define SHOWN_BYTES 100        /* of a reply or a command in a violation */

/* What a pass tries. Each includes the one before it. */
enum pass {
    PASS_LAST_NOTES,   /* as the next, but only the last computation of each command */
    PASS_NOTED_ORDER,  /* the computations in their order, each on the input that it had */
    PASS_NOTED_INPUTS, /* the same, in any order */
    PASS_ALL
};

struct call {
    const struct op *op;
    size_t *keys; /* owned; indexes of search.keys */
    size_t key_count;
    uint64_t last_number; /* of the last computation that has given its reply; 0: none has */
    bool is_out_of_turn;  /* one of those was */
    size_t settled_at;    /* the depth at which it has run, or cannot any more; 0: it is open */
};

/* A way in which a call may have run. */
struct move {
    struct call *call;
    const struct op *prepared;      /* for the model */
    const struct computation *note; /* NULL: there is none */
};

struct search {
    struct commands *commands;
    struct history prepared; /* owns those of the moves */
    struct call *calls;      /* owned, as are the other arrays */
    struct move *moves;      /* in the order in which they are tried */
    struct model_key *keys;
    size_t call_count, move_count, move_cap, key_count, key_cap;
    enum pass pass;
    uint64_t runs;
    uint64_t *dead_ends; /* a hash set of states; NULL: it is empty */
    size_t most_replies; /* that an order has explained before a dead end, plus 1 */
    struct buf report;   /* about that dead end */
};

/* How far an order has come. */
struct position {
    size_t depth;    /* commands that have run */
    size_t replies;  /* of these, those with a reply */
    uint64_t number; /* of the last computation that keeps_noted_order */
};

/* What the open calls with replies allow to run next. */
struct limits {
    const struct call *first; /* the one that was answered first; NULL: there are none */
    uint64_t write_us;        /* when the first was answered that is no ordinary read */
    uint64_t number;          /* one of them has no computation after this */
};

static bool has_reply(const struct call *call) {
    return call->op->result != NULL;
}

static bool is_ordinary_read(const struct op *op) {
    return !op->is_strict && (op->kind == CLIENT_READ || op->only_reads);
}

/* ---- calls and moves ------------------------------------------------------------------------- */

/* A job does not take effect when it is computed: reads pass one that writes, and writes pass one
 * that reads (rules 2 and 3 of long_command.h). */
static bool is_out_of_turn(const struct computation *note) {
    return note->is_in_job;
}

static size_t key_index(struct search *search, struct resp_slice name) {
    for (size_t i = 0; i < search->key_count; i++) {
        if (resp_slice_equal(search->keys[i].name, name)) {
            return i;
        }
    }
    search->keys =
        mem_grow(search->keys, &search->key_cap, search->key_count + 1, sizeof *search->keys);
    search->keys[search->key_count] = (struct model_key){.name = name};
    return search->key_count++;
}

static void add_move(struct search *search, struct call *call, const struct computation *note) {
    const struct op *op = call->op;
    const struct op request = {
        .command = op->is_replayed
                       ? blob_ref(op->command)
                       : commands_with_drawn_id(op, note != NULL ? note->reply : op->result),
        .database = op->database};
    struct op *prepared = history_add(&search->prepared, &request, 0);
    blob_unref(request.command);
    prepared->tag = op->tag; /* it seeds scripts, and reads without a note */
    commands_prepare_transaction(search->commands, prepared);
    search->moves =
        mem_grow(search->moves, &search->move_cap, search->move_count + 1, sizeof *search->moves);
    search->moves[search->move_count++] = (struct move){call, prepared, note};
}

static void add_call(struct search *search, const struct op *op) {
    struct call *call = &search->calls[search->call_count++];
    struct resp_slice name;
    size_t cap = 0;
    call->op = op;
    for (size_t at = 0; history_next_key(op, &at, &name);) {
        call->keys = mem_grow(call->keys, &cap, call->key_count + 1, sizeof *call->keys);
        call->keys[call->key_count++] = key_index(search, name);
    }
    for (size_t i = 0; i < op->computation_count; i++) {
        const struct computation *note = &op->computations[i];
        if (!has_reply(call) || mem_blobs_equal(note->reply, op->result)) {
            add_move(search, call, note);
            call->last_number = note->number;
            call->is_out_of_turn |= is_out_of_turn(note);
        }
    }
    if (call->last_number == 0) {
        add_move(search, call, NULL);
    }
}

/* Reads without a note come first, since they change nothing. Such writes come last: the next
 * computation on their key shows whether they are needed. */
static uint64_t move_rank(const struct move *move) {
    if (move->note != NULL) {
        return move->note->number;
    }
    return move->prepared->only_reads ? 0 : UINT64_MAX - has_reply(move->call);
}

static int by_rank(const void *left, const void *right) {
    const struct move *a = left, *b = right;
    if (move_rank(a) != move_rank(b)) {
        return move_rank(a) < move_rank(b) ? -1 : 1;
    }
    return a->prepared->tag < b->prepared->tag ? -1 : a->prepared->tag > b->prepared->tag;
}

/* ---- what may run next ----------------------------------------------------------------------- */

static struct limits find_limits(const struct search *search) {
    struct limits limits = {.write_us = UINT64_MAX, .number = UINT64_MAX};
    for (size_t i = 0; i < search->call_count; i++) {
        const struct call *call = &search->calls[i];
        if (call->settled_at != 0 || !has_reply(call)) {
            continue;
        }
        if (limits.first == NULL || call->op->answered_us < limits.first->op->answered_us) {
            limits.first = call;
        }
        if (!is_ordinary_read(call->op)) {
            limits.write_us = least(limits.write_us, call->op->answered_us);
        }
        if (call->last_number != 0 && !call->is_out_of_turn) {
            limits.number = least(limits.number, call->last_number);
        }
    }
    return limits;
}

static bool keeps_noted_order(const struct search *search, const struct move *move) {
    return search->pass <= PASS_NOTED_ORDER && move->note != NULL && !is_out_of_turn(move->note);
}

static bool follows_notes(const struct search *search, const struct move *move, struct position at,
                          struct limits limits) {
    if (move->note == NULL) {
        return has_reply(move->call) || move->call->op->kind == CLIENT_WRITE;
    }
    if (search->pass == PASS_LAST_NOTES && move->note->number != move->call->last_number) {
        return false;
    }
    return !keeps_noted_order(search, move) ||
           (move->note->number > at.number && move->note->number <= limits.number);
}

static bool may_run(const struct search *search, const struct move *move, struct position at,
                    struct limits limits) {
    const struct call *call = move->call;
    const uint64_t until_us =
        is_ordinary_read(call->op) ? limits.write_us : limits.first->op->answered_us;
    if (call->settled_at != 0 || call->op->asked_us > until_us ||
        (search->pass != PASS_ALL && !follows_notes(search, move, at, limits))) {
        return false;
    }
    for (const struct call *earlier = search->calls; earlier < call; earlier++) {
        if (earlier->settled_at == 0 && (has_reply(earlier) || call->op->needs_predecessors) &&
            serial_order_binds(earlier->op, call->op)) {
            return false;
        }
    }
    return true;
}

/* Marks the call as run. Returns whether that rules out earlier calls of its connection. */
static bool settle(const struct search *search, struct call *call, size_t depth) {
    bool rules_out = false;
    call->settled_at = depth;
    for (struct call *earlier = search->calls; earlier < call && has_reply(call); earlier++) {
        if (earlier->settled_at == 0 && serial_order_binds(earlier->op, call->op)) {
            earlier->settled_at = depth;
            rules_out = true;
        }
    }
    return rules_out;
}

static void reopen(const struct search *search, size_t depth) {
    for (size_t i = 0; i < search->call_count; i++) {
        if (search->calls[i].settled_at == depth) {
            search->calls[i].settled_at = 0;
        }
    }
}

/* ---- the model ------------------------------------------------------------------------------- */

/* Returns the call's keys as they are now. Free with free_keys. */
static struct model_key *copy_keys(const struct search *search, const struct call *call) {
    struct model_key *keys = mem_zero(call->key_count * sizeof *keys);
    for (size_t i = 0; i < call->key_count; i++) {
        keys[i] = search->keys[call->keys[i]];
        blob_ref(keys[i].state);
    }
    return keys;
}

static void free_keys(struct model_key *keys, size_t count) {
    for (size_t i = 0; i < count; i++) {
        blob_unref(keys[i].state);
    }
    free(keys);
}

/* Exchanges the states of the call's keys with those in `keys`. */
static void swap_keys(const struct search *search, const struct call *call,
                      struct model_key *keys) {
    for (size_t i = 0; i < call->key_count; i++) {
        const struct model_key other = keys[i];
        keys[i] = search->keys[call->keys[i]];
        search->keys[call->keys[i]] = other;
    }
}

static struct model_setting setting_of(const struct move *move) {
    const struct op *op = move->call->op;
    struct model_setting setting = MODEL_ANY_TIME;
    if (!op->is_replayed) {
        return setting;
    }
    if (move->note != NULL) {
        setting.now_ms = move->note->node_ms;
        setting.chances = move->note->chances;
    } else if (op->kind == CLIENT_READ) {
        setting.now_ms = op->read_ms;
    }
    if (op->result != NULL && !op->is_strict) {
        setting.latest_ms = (CLOCK_EPOCH_US + op->answered_us) / 1000 + (uint64_t)op->most_ahead_ms;
    }
    return setting;
}

/* True if `keys` are not what the call's keys are now. */
static bool have_changed(const struct search *search, const struct call *call,
                         const struct model_key *keys) {
    for (size_t i = 0; i < call->key_count; i++) {
        const struct blob *old = search->keys[call->keys[i]].state;
        const struct blob *state = keys[i].state;
        if (old == NULL || state == NULL ? old != state : !mem_blobs_equal(old, state)) {
            return true;
        }
    }
    return false;
}

/* Runs the move on `keys`. Returns whether it gives what it must. */
static bool fits(struct search *search, const struct move *move, struct model_key *keys,
                 uint64_t expired) {
    const struct op *op = move->call->op;
    uint64_t digest;
    struct blob *reply = model_run(search->commands, move->prepared, keys, move->call->key_count,
                                   setting_of(move), expired, &digest);
    bool is_right = op->result == NULL || mem_blobs_equal(reply, op->result);
    if (search->pass != PASS_ALL && move->note != NULL) {
        is_right &= digest == move->note->input_digest && mem_blobs_equal(reply, move->note->reply);
    }
    search->runs++;
    blob_unref(reply);
    return is_right;
}

/* ---- dead ends ------------------------------------------------------------------------------- */

/* Never 0. */
static uint64_t hash_state(const struct search *search, struct position at) {
    uint64_t hash = at.number;
    for (size_t i = 0; i < search->call_count; i++) {
        hash = search->calls[i].settled_at == 0 ? hash_xxh64(&i, sizeof i, hash) : hash;
    }
    for (size_t i = 0; i < search->key_count; i++) {
        const struct blob *state = search->keys[i].state;
        hash = state != NULL ? hash_xxh64(state->bytes, state->len, hash + i) : hash;
    }
    return hash != 0 ? hash : 1;
}

/* The slot that has the present state, or is free for it. */
static uint64_t *find_slot(const struct search *search, uint64_t hash) {
    size_t i = hash % DEAD_END_SLOTS;
    while (search->dead_ends[i] != 0 && search->dead_ends[i] != hash) {
        i = (i + 1) % DEAD_END_SLOTS;
    }
    return &search->dead_ends[i];
}

/* Appends `text` in quotes, cut short if it is long, and frees it. */
static void put_quoted(struct buf *out, struct buf *text) {
    mem_printf(out, "'");
    for (size_t i = 0; i < least(buf_len(text), SHOWN_BYTES); i++) {
        const uint8_t byte = buf_data(text)[i];
        mem_printf(out, byte >= ' ' && byte <= '~' ? "%c" : "\\x%02x", byte);
    }
    mem_printf(out, buf_len(text) > SHOWN_BYTES ? "...'" : "'");
    buf_free(text);
}

static void write_report(struct search *search, const struct call *call) {
    const struct move *move = search->moves;
    while (move->call != call) {
        move++;
    }
    struct model_key *keys = copy_keys(search, call);
    uint64_t digest;
    struct blob *reply = model_run(search->commands, move->prepared, keys, call->key_count,
                                   setting_of(move), 0, &digest);
    struct buf *report = &search->report;
    struct buf text = {0};
    buf_truncate(report, 0);
    mem_printf(report, "request %" PRIu64 " at %" PRIu64 " us, ", call->op->tag,
               call->op->asked_us);
    history_text_request(call->op, &text);
    put_quoted(report, &text);
    mem_printf(report, ", got ");
    reply_text(call->op->result, &text);
    put_quoted(report, &text);
    mem_printf(report, ", and the longest serial order gives it ");
    reply_text(reply, &text);
    put_quoted(report, &text);
    blob_unref(reply);
    free_keys(keys, call->key_count);
}

static void note_dead_end(struct search *search, struct position at, const struct call *first) {
    if (search->dead_ends == NULL) {
        search->dead_ends = mem_zero(DEAD_END_SLOTS * sizeof *search->dead_ends);
    }
    const uint64_t hash = hash_state(search, at);
    *find_slot(search, hash) = hash;
    if (search->pass == PASS_ALL && at.replies >= search->most_replies) {
        search->most_replies = at.replies + 1;
        write_report(search, first);
    }
}

/* ---- the search ------------------------------------------------------------------------------ */

enum outcome {
    OUTCOME_FOUND,
    OUTCOME_TRY_OTHERS,
    OUTCOME_DEAD_END /* no other move can do better */
};

static bool complete(struct search *search, struct position at);

/* Goes on behind a move that fits, and has made `keys` of its keys. */
static enum outcome go_on(struct search *search, const struct move *move, struct position at,
                          struct model_key *keys) {
    struct call *call = move->call;
    const bool is_ordered = keeps_noted_order(search, move);
    const bool changes = call->op->kind != CLIENT_READ && !is_ordinary_read(call->op) &&
                         (!move->prepared->only_reads || have_changed(search, call, keys));
    const struct position next = {.depth = at.depth + 1,
                                  .replies = at.replies + has_reply(call),
                                  .number = is_ordered ? move->note->number : at.number};
    const bool rules_out = settle(search, call, next.depth);
    if (changes) {
        swap_keys(search, call, keys);
    }
    const bool is_found = complete(search, next);
    if (changes) {
        swap_keys(search, call, keys);
    }
    reopen(search, next.depth);
    if (is_found) {
        return OUTCOME_FOUND;
    }
    /* A read that fits now takes nothing from any other order by coming first. */
    return changes || rules_out || is_ordered ? OUTCOME_TRY_OTHERS : OUTCOME_DEAD_END;
}

/* An expiry matters only to the next command on its key, so it is tried only there. */
static enum outcome try_move(struct search *search, const struct move *move, struct position at) {
    enum outcome outcome = OUTCOME_TRY_OTHERS;
    uint64_t expired = 0, choices;
    do {
        struct model_key *keys = copy_keys(search, move->call);
        choices =
            UINT64_C(1) << least(
                model_count_expiring(keys, move->call->key_count, setting_of(move)), MOST_EXPIRING);
        if (fits(search, move, keys, expired)) {
            outcome = go_on(search, move, at, keys);
        }
        free_keys(keys, move->call->key_count);
    } while (outcome == OUTCOME_TRY_OTHERS && ++expired < choices && search->runs < MOST_RUNS);
    return outcome;
}

/* True if the order so far can be continued until it has all replies. */
static bool complete(struct search *search, struct position at) {
    const struct limits limits = find_limits(search);
    if (limits.first == NULL) {
        return true;
    }
    if (search->dead_ends != NULL && *find_slot(search, hash_state(search, at)) != 0) {
        return false;
    }
    enum outcome outcome = OUTCOME_TRY_OTHERS;
    for (size_t i = 0;
         i < search->move_count && outcome == OUTCOME_TRY_OTHERS && search->runs < MOST_RUNS; i++) {
        if (may_run(search, &search->moves[i], at, limits)) {
            outcome = try_move(search, &search->moves[i], at);
        }
    }
    if (outcome != OUTCOME_FOUND) {
        note_dead_end(search, at, limits.first);
    }
    return outcome == OUTCOME_FOUND;
}

static bool run_pass(struct search *search, enum pass pass) {
    search->pass = pass;
    search->runs = 0;
    const bool is_found = complete(search, (struct position){0});
    free(search->dead_ends);
    search->dead_ends = NULL;
    return is_found;
}

void serial_order_find(struct commands *commands, const struct op *const *ops, size_t count,
                       struct buf *violation) {
    struct search search = {.commands = commands, .calls = mem_zero(count * sizeof *search.calls)};
    for (size_t i = 0; i < count; i++) {
        add_call(&search, ops[i]);
    }
    if (search.move_count > 0) {
        qsort(search.moves, search.move_count, sizeof *search.moves, by_rank);
    }
    if (!run_pass(&search, PASS_LAST_NOTES) && !run_pass(&search, PASS_NOTED_ORDER) &&
        !run_pass(&search, PASS_NOTED_INPUTS) && !run_pass(&search, PASS_ALL)) {
        mem_printf(violation, "not %s%s: ", ops[0]->is_strict ? "strict" : "serial",
                   search.runs >= MOST_RUNS ? ", as far as the search has come" : "");
        mem_append(violation, buf_data(&search.report), buf_len(&search.report));
    }
    for (size_t i = 0; i < count; i++) {
        free(search.calls[i].keys);
    }
    free_keys(search.keys, search.key_count);
    free(search.calls);
    free(search.moves);
    history_free(&search.prepared);
    buf_free(&search.report);
}
