/* Writes of one pipeline to one key; see write_batch.h.
 *
 * The batch is the state of its last call, which makes the requests and holds the key's lane. The
 * others only wait, and are ended from here in their order. */
#include "server/commands/write_batch.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "exec/table/command_table.h"
#include "exec/table/transaction.h"
#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clients/keyspace.h"
#include "server/commands/exec_reply.h"
#include "server/config/config.h"
#include "server/server.h"

/* A home replica does nothing else while it computes a batch, and some commands take milliseconds
 * on a long key. So a batch is to take this share of request-timeout, judged by the write before
 * it. That tells nothing of a slow command that it did not have, so that is tried once or twice
 * first. */
#define TIMEOUT_SHARE 32
#define MOST_CALLS 128
#define MOST_BYTES (64u << 10) /* of their arguments */

struct write_batch {
    const struct write_batch_kind *kind; /* static */
    size_t count;
    size_t ended;       /* so many have been answered, */
    size_t sent;        /* and so many behind those are under way */
    uint64_t slow;      /* their slow_bit, joined */
    size_t timed_count; /* so many of them may have taken all of the time */
    uint64_t begun_us;  /* monotonic */
    struct call *calls[MOST_CALLS];
};

static struct resp_slice key_of(const struct call *call) {
    return call->argv[call->row->first_key];
}

/* How many calls the next batch may have, if `count` have taken from `since_us` until now. */
static size_t next_size(const struct call *call, size_t count, uint64_t since_us) {
    const uint64_t timeout_us = (uint64_t)call_server(call)->config->request_timeout_ms * 1000;
    const uint64_t took_us = most(call->clients->now_us, since_us + 1) - since_us;
    return (size_t)least(most(count * timeout_us / TIMEOUT_SHARE / took_us, 2), MOST_CALLS);
}

/* The bit in batch_timed of a command whose cost may grow with its key. 0: it is a quick one. */
static uint64_t slow_bit(const struct write_batch *batch, const struct call *call) {
    return (call->row->flags & COMMAND_FAST) != 0 || batch->kind->overwrite != NULL
               ? 0
               : UINT64_C(1) << command_ordinal(call->clients->commands, call->row) % 64;
}

/* ---- requests -------------------------------------------------------------------------------- */

static enum rd_err send_transaction(struct call *last, size_t count) {
    struct write_batch *batch = last->state;
    struct client_request request = {
        .op = CLIENT_RMW, .key = key_of(last).data, .key_len = key_of(last).len};
    struct transaction transaction = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        const struct call *call = batch->calls[batch->ended + i];
        const enum level level = command_level(call->row, call->argv, call->argc);
        request.level = level > request.level ? level : request.level;
        err = transaction_add(&transaction, call->argv, call->argc, MOST_BYTES);
    }
    err = err != RD_OK ? err : transaction_pack(&transaction, last->proto, &request.value);
    err = err != RD_OK ? err : keyspace_submit(last, 0, &request);
    blob_unref(request.value);
    transaction_free(&transaction);
    return err;
}

/* Sends the next `count` calls. Error: RD_ENOMEM, nothing was sent. */
static enum rd_err send(struct call *last, size_t count) {
    struct write_batch *batch = last->state;
    struct client_request request = {0};
    assert(count > 0 && batch->ended + count <= batch->count);
    batch->sent = count;
    if (batch->kind->overwrite == NULL) {
        return send_transaction(last, count);
    }
    enum rd_err err = batch->kind->overwrite(batch->calls[batch->ended + count - 1], &request);
    err = err != RD_OK ? err : call_submit(last, 0, &request);
    blob_unref(request.value);
    return err;
}

/* Answers the calls that were under way, and ends them, but for the last one of all. */
static void answer(struct write_batch *batch, enum rd_err err, const char *text,
                   struct resp_slice replies) {
    for (size_t at = exec_reply_first(replies); batch->sent > 0; batch->sent--) {
        struct call *call = batch->calls[batch->ended++];
        struct resp_slice own;
        if (err != RD_OK) {
            call_fail(call, err, text);
        } else if (batch->kind->overwrite != NULL) {
            call_ok(call);
        } else if (exec_reply_next(replies, &at, &own)) {
            resp_write_raw(call_reply(call), own.data, own.len);
        } else {
            call_fail(call, RD_EUNKNOWN, "another node has sent a reply that is not understood");
        }
        if (batch->ended < batch->count) {
            call_end(call);
        }
    }
}

/* True if nothing was written, and one call alone may be the cause. */
static bool may_go_alone(enum rd_err err) {
    return err == RD_ETOOLARGE || err == RD_EOLDNODES || err == RD_EEXIST || err == RD_ELOADING ||
           err == RD_ENOSPACE;
}

static enum call_progress on_reply(struct call *last, uint32_t part, struct client_reply *reply) {
    struct write_batch *batch = last->state;
    (void)part;
    if (batch->sent == 1 || !may_go_alone(reply->err)) {
        answer(batch, reply->err, reply->text, resp_slice_of(&reply->reply));
    }
    while (batch->ended < batch->count) {
        const enum rd_err err = send(last, 1);
        if (err == RD_OK) {
            return CALL_WAITS;
        }
        answer(batch, err, NULL, (struct resp_slice){0});
    }
    struct call *next = call_follower(last);
    if (next != NULL) {
        next->batch_size = (uint8_t)next_size(last, batch->timed_count, batch->begun_us);
        next->batch_timed = batch->slow;
    }
    return CALL_DONE;
}

/* ---- beginning ------------------------------------------------------------------------------- */

static bool goes_with(const struct call *first, const struct call *other) {
    return other->client == first->client && other->proto == first->proto && other->r == first->r &&
           other->w == first->w && other->monotonic == first->monotonic &&
           resp_slice_equal(key_of(other), key_of(first));
}

static void collect(struct call *first, struct write_batch *batch) {
    uint64_t bytes = 0, tried = 0;
    const size_t size =
        first->batch_size != 0 ? first->batch_size : next_size(first, 1, first->begun_us);
    batch->count = batch->ended = 0;
    batch->begun_us = first->clients->now_us;
    for (struct call *call = first; call != NULL && batch->count < size;
         call = call_follower(call)) {
        bytes += value_args_bytes(call->argv, call->argc);
        const uint64_t untimed = slow_bit(batch, call) & ~first->batch_timed;
        if (((tried & untimed) != 0 && batch->count > 1) || bytes > MOST_BYTES ||
            !batch->kind->fits(call) || !goes_with(first, call)) {
            return;
        }
        tried |= untimed;
        batch->calls[batch->count++] = call;
    }
}

/* The rarest slow command may take all of the time. */
static void note_slow(struct write_batch *batch) {
    uint8_t counts[64] = {0};
    batch->slow = 0;
    batch->timed_count = batch->count;
    for (size_t i = 0; i < batch->count; i++) {
        const uint64_t bit = slow_bit(batch, batch->calls[i]);
        batch->slow |= bit;
        if (bit != 0) {
            counts[__builtin_ctzll(bit)]++;
        }
    }
    for (uint64_t left = batch->slow; left != 0; left &= left - 1) {
        batch->timed_count = least(batch->timed_count, counts[__builtin_ctzll(left)]);
    }
}

/* Makes the batch its last call's, and sends it. False: out of memory, and it is nobody's. */
static bool send_all(struct write_batch *batch) {
    struct call *last = batch->calls[batch->count - 1];
    last->state = batch;
    last->on_reply = on_reply;
    if (send(last, batch->count) != RD_OK) {
        last->state = NULL;
        return false;
    }
    last->free_state = free;
    return true;
}

bool write_batch_begin(struct call *first, const struct write_batch_kind *kind) {
    /* Client-side caching needs to know which call has changed a key. */
    if (first->kept == NULL || call_follower(first) == NULL ||
        (first->client != NULL && first->client->tracker != NULL)) {
        return false;
    }
    struct write_batch *batch = malloc(sizeof *batch);
    if (batch == NULL) {
        return false;
    }
    batch->kind = kind;
    collect(first, batch);
    if (batch->count < 2 || !send_all(batch)) {
        free(batch);
        return false;
    }
    note_slow(batch);
    /* The reply brings the events of all, unless a member is too old for that. */
    const bool last_has_events = batch->calls[batch->count - 1]->observation.on_reply != NULL;
    for (size_t i = 1; i < batch->count; i++) {
        batch->calls[i - 1]->on_reply = on_reply;
        batch->calls[i - 1]->observation.by_hand = last_has_events;
        call_take_along(batch->calls[i], i + 1 == batch->count);
    }
    return true;
}
