/* A call: its memory, its arguments and its reply. Not here: which command it is (dispatch.c), when
 * it runs (call_schedule.c), and the answers to its requests (call_answers.c).
 *
 * `writing` is true only while the command's function, or its on_reply, runs. Only the head of the
 * connection's queue writes to its output directly, so that replies leave in order. A connection's
 * held_bytes are the sum of its calls'. */
#include "server/clients/calls/call.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/prefetch.h"
#include "server/clients/calls/call_private.h"
#include "server/clients/client_state.h"
#include "server/clients/client_stats.h"

#define FREE_CALLS_MAX 4096
#define KEPT_OUT_BYTES 1024
#define KEPT_NAME_BYTES 256 /* of keys */

struct server *call_server(const struct call *call) {
    return call->clients->server;
}

/* ---- memory ----------------------------------------------------------------------------------------- */

struct call *call_new(struct client *client, const struct resp_slice *argv, size_t argc) {
    struct clients *clients = client->clients;
    struct call *call = clients->free_calls;
    if (call != NULL) {
        clients->free_calls = call->next;
        clients->free_call_count--;
        prefetch_to_write(call->next);
        prefetch_to_write(call->copy);
    } else {
        call = calloc(1, sizeof(*call));
        if (call == NULL) {
            return NULL;
        }
    }
    call->next = NULL;
    call->clients = clients;
    call->client = client;
    call->argv = call->given = argv;
    call->argc = argc;
    call->proto = (uint8_t)client->proto;
    call->muted = client->reply_mode == CLIENT_REPLY_OFF || client->skip_next;
    client->skip_next = false;
    call->monotonic = client->monotonic;
    call->database = client->database;
    call->is_mapped = client->is_mapped;
    call->r = client->r;
    call->w = client->w;
    call->begun_us = clients->now_us;
    if (client->last_call == NULL) {
        client->first_call = call;
    } else {
        client->last_call->next = call;
    }
    client->last_call = call;
    client->in_flight++;
    return call;
}

void call_drop_first_put_off(struct call *call) {
    struct put_off *off = call->put_off;
    call->put_off = off->next;
    blob_unref(off->key);
    free(off);
}

void call_release_state(struct call *call) {
    if (call->state != NULL && call->free_state != NULL) {
        call->free_state(call->state);
    }
    call->state = NULL;
}

/* Frees all that the call owns but itself and the memory of `out`. */
static void release(struct call *call) {
    call_release_state(call);
    while (call->put_off != NULL) {
        call_drop_first_put_off(call);
    }
    if (call->kept != NULL) {
        free(call->kept);
    }
    if (call->claims != NULL && call->claims != &call->one_claim) {
        free(call->claims);
    }
}

void call_free(struct call *call) {
    if (call->observation.begun) {
        call->clients->hooks->drop(call);
    }
    release(call);
    if (call->steps != NULL) {
        call->steps->free(call->steps);
    }
    buf_free(&call->out);
    key_names_trim(&call->names, 0);
    slowlog_copy_free(&call->copy);
    free(call);
}

void call_recycle(struct call *call) {
    struct clients *clients = call->clients;
    if (clients->free_call_count >= FREE_CALLS_MAX) {
        call_free(call);
        return;
    }
    release(call);
    struct buf out = call->out;
    buf_reset(&out, KEPT_OUT_BYTES);
    key_names_trim(&call->names, KEPT_NAME_BYTES);
    *call = (struct call){
        .out = out, .names = call->names, .copy = call->copy, .next = clients->free_calls};
    clients->free_calls = call;
    clients->free_call_count++;
}

enum rd_err call_keep_args(struct call *call) {
    assert(!call->args_gone);
    if (call->kept != NULL) {
        return RD_OK;
    }
    size_t bytes = call->argc * sizeof(*call->kept);
    for (size_t i = 0; i < call->argc; i++) {
        bytes += call->argv[i].len;
    }
    struct resp_slice *kept = malloc(bytes);
    if (kept == NULL) {
        return RD_ENOMEM;
    }
    uint8_t *to = (uint8_t *)(kept + call->argc);
    for (size_t i = 0; i < call->argc; i++) {
        kept[i] = (struct resp_slice){.data = to, .len = call->argv[i].len};
        if (kept[i].len > 0) {
            memcpy(to, call->argv[i].data, kept[i].len);
        }
        to += kept[i].len;
    }
    call->kept = kept;
    call->argv = kept;
    if (call->client != NULL) {
        call->kept_bytes = bytes;
        call->client->kept_bytes += bytes;
    }
    return RD_OK;
}

void call_note_bytes(struct call *call, size_t bytes) {
    if (call->client != NULL) {
        call->kept_bytes += bytes;
        call->client->kept_bytes += bytes;
    }
}

bool call_end_wait(struct client *client, enum wait_end why) {
    struct call *call = client->alone; /* nothing is taken behind it */
    if (call == NULL || call->end_wait == NULL) {
        return false;
    }
    call->end_wait(call, why);
    return true;
}

enum rd_err call_arg_blob(const struct call *call, const struct resp_slice *arg,
                          struct blob **out) {
    struct blob *whole = call->client == NULL ? NULL : resp_command_long(&call->client->reader);
    if (whole == NULL || whole->bytes != arg->data || whole->len != arg->len) {
        return blob_new(arg->data, arg->len, out);
    }
    *out = blob_ref(whole);
    return RD_OK;
}

void call_drop_args(struct call *call) {
    call->client->kept_bytes -= call->kept_bytes;
    call->kept_bytes = 0;
    if (call->kept != NULL) {
        free(call->kept);
        call->kept = NULL;
    }
}

void call_become(struct call *call, const struct command *row, const struct resp_slice *argv,
                 size_t argc) {
    call_release_state(call);
    if (call->client != NULL) {
        call_drop_args(call);
    }
    free(call->kept);
    call->kept = NULL;
    call->row = row;
    call->argv = argv;
    call->argc = argc;
    call->free_state = NULL;
    call->number = call->read_ms = 0;
    call->muted = call->failed = false;
}

static void free_transaction(void *transaction) {
    transaction_free(transaction);
    free(transaction);
}

bool call_take_transaction(struct call *exec, struct client *client) {
    struct transaction *taken = malloc(sizeof(*taken));
    if (taken == NULL) {
        return false;
    }
    *taken = client->transaction;
    client->transaction = (struct transaction){0};
    exec->state = taken;
    exec->free_state = free_transaction;
    call_hold_bytes(exec, buf_len(&taken->commands) + buf_len(&taken->watches));
    return true;
}

/* ---- the reply -------------------------------------------------------------------------------------- */

struct resp_writer *call_reply(struct call *call) {
    if (!call->writing) {
        struct client *client = call->client;
        call->direct = client != NULL && client->first_call == call && !call->muted;
        struct buf *out = call->direct ? &client->out : &call->out;
        call->reply_at = buf_len(out);
        resp_writer_init(&call->writer, out, call->proto);
        call->writing = true;
    }
    return &call->writer;
}

struct resp_slice call_written_reply(const struct call *call) {
    const struct buf *out = call->direct ? &call->client->out : &call->out;
    size_t len = buf_len(out) - call->reply_at;
    return (struct resp_slice){len == 0 ? NULL : buf_data(out) + call->reply_at, len};
}

enum rd_err call_take_reply(struct call *call, struct buf *out) {
    const struct resp_slice reply = call_written_reply(call);
    enum rd_err err = reply.len == 0 ? RD_ENOMEM : buf_append(out, reply.data, reply.len);
    buf_truncate(call->direct ? &call->client->out : &call->out, call->reply_at);
    return err;
}

bool call_arg_is(const struct call *call, size_t index, const char *word) {
    const struct resp_slice *arg = &call->argv[index];
    return arg->len == strlen(word) && strncasecmp((const char *)arg->data, word, arg->len) == 0;
}

void call_end_reply(struct call *call) {
    if (!call->writing) {
        assert(call->muted);
        return;
    }
    call->writing = false;
    struct buf *out = call->direct ? &call->client->out : &call->out;
    if (resp_writer_end(&call->writer) != RD_OK) {
        if (call->client != NULL) {
            call->client->doomed = true;
            client_touch(call->client);
        }
        return;
    }
    size_t len = buf_len(out) - call->reply_at;
    const uint8_t *reply = len > 0 ? buf_data(out) + call->reply_at : NULL;
    if (call->client != NULL) {
        call_note_reply_bytes(call->client, len);
    }
    if (len > 0 && reply[0] == '-') {
        call->failed = true;
        client_stats_count_error(call->clients, (const char *)reply + 1, len - 1);
        client_stats_note_cross_slot(call, (struct resp_slice){reply, len});
    }
}
