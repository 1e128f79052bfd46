/* SCRIPT FLUSH: deletes the stored texts of scripts (script_texts.h), a page at a time, and then
 * writes the mark that makes every node forget those it has in memory (script_copies.h).
 *
 * The libraries of functions are in the same database, so that cannot be flushed as a whole. */
#include <stdlib.h>

#include "server/clients/calls/call.h"
#include "server/commands/common/commands.h"
#include "server/commands/transactions/script_copies.h"
#include "server/server.h"

#define PAGE_KEYS 128

struct script_flush {
    uint64_t cursor;        /* of the next page; 0: there is none */
    struct blob *after_key; /* owned; NULL: none */
    size_t open;            /* deletions under way */
    bool may_have_deleted;
    enum rd_err err; /* of the first that failed */
};

static void free_sweep(void *arg) {
    struct script_flush *sweep = arg;
    blob_unref(sweep->after_key);
    free(sweep);
}

static enum call_progress forget_here(struct call *call) {
    script_cache_clear(&call_server(call)->script_cache);
    return call_ok(call);
}

/* Any other error would say that nothing was written. */
static enum call_progress fail(struct call *call, enum rd_err err, const char *text) {
    const struct script_flush *sweep = call->state;
    return call_fail(call, sweep->may_have_deleted ? RD_EUNKNOWN : err, text);
}

static enum call_progress on_marked(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    return reply->err != RD_OK ? fail(call, reply->err, reply->text)
                               : lease_outlast(call, &script_flush_mark, forget_here);
}

/* What counts is the version of the mark, not its bytes. */
static enum call_progress write_mark(struct call *call) {
    uint8_t room[DATABASE_HEAD_BYTES + LEASE_NAME_BYTES];
    const struct resp_slice key = lease_key(&script_flush_mark, room);
    struct client_request request = {.op = CLIENT_WRITE, .key = key.data, .key_len = key.len};
    call->on_reply = on_marked;
    enum rd_err err = blob_new("1", 1, &request.value);
    err = err != RD_OK ? err : call_submit(call, 0, &request);
    blob_unref(request.value);
    return err != RD_OK ? fail(call, err, rd_err_text(err)) : CALL_WAITS;
}

static enum call_progress on_page(struct call *call, uint32_t part, struct client_reply *reply);

/* Asks for the next page when the deletions of this one have been answered. */
static enum call_progress go_on(struct call *call) {
    const struct script_flush *sweep = call->state;
    if (sweep->open > 0) {
        return CALL_WAITS;
    }
    if (sweep->err != RD_OK) {
        return fail(call, sweep->err, "not all scripts were deleted: send SCRIPT FLUSH again");
    }
    if (sweep->cursor == 0) {
        return write_mark(call);
    }
    struct client_request request = {.op = CLIENT_SCAN,
                                     .database = DATABASE_SCRIPTS,
                                     .cursor = sweep->cursor,
                                     .last_slot = database_slot(DATABASE_SCRIPTS),
                                     .count = PAGE_KEYS,
                                     .exact = true};
    if (sweep->after_key != NULL) {
        request.key = sweep->after_key->bytes;
        request.key_len = sweep->after_key->len;
    }
    call->on_reply = on_page;
    enum rd_err err = call_submit(call, 0, &request);
    return err != RD_OK ? fail(call, err, rd_err_text(err)) : CALL_WAITS;
}

static enum call_progress on_deleted(struct call *call, uint32_t part, struct client_reply *reply) {
    struct script_flush *sweep = call->state;
    (void)part;
    sweep->open--;
    sweep->may_have_deleted |= reply->err == RD_OK || reply->err == RD_EUNKNOWN;
    sweep->err = sweep->err != RD_OK ? sweep->err : reply->err;
    return go_on(call);
}

static enum call_progress on_page(struct call *call, uint32_t part, struct client_reply *reply) {
    struct script_flush *sweep = call->state;
    struct resp_slice key;
    (void)part;
    if (reply->err != RD_OK) {
        return fail(call, reply->err, reply->text);
    }
    blob_unref(sweep->after_key);
    sweep->after_key = blob_ref(reply->after_key);
    sweep->cursor = reply->cursor;
    call->on_reply = on_deleted;
    for (size_t at = 0; sweep->err == RD_OK && client_reply_next_key(&reply->keys, &at, &key);) {
        struct client_request request = {.op = CLIENT_WRITE, .key = key.data, .key_len = key.len};
        if (database_shown(key).len == SCRIPT_SHA_HEX) {
            sweep->err = call_submit(call, 0, &request);
            sweep->open += sweep->err == RD_OK;
        }
    }
    return go_on(call);
}

enum call_progress cmd_script_flush(struct call *call) {
    if (call->argc > 3 ||
        (call->argc == 3 && !call_arg_is(call, 2, "sync") && !call_arg_is(call, 2, "async"))) {
        return call_error(call, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    struct script_flush *sweep = call_keep_args(call) == RD_OK ? calloc(1, sizeof *sweep) : NULL;
    if (sweep == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    sweep->cursor = (uint64_t)database_slot(DATABASE_SCRIPTS) << CLIENT_CURSOR_SLOT_SHIFT;
    call->state = sweep;
    call->free_state = free_sweep;
    return go_on(call);
}
