/* GET, SET, SETEX, STRLEN: what reads a value or replaces it without a look. Other commands on one value: cmd_value.c. */
#include "replication/values/object.h"
#include "server/clients/call.h"
#include "server/commands/commands.h"
#include "server/commands/options.h"
#include "server/commands/reading.h"
#include "server/driver.h"
#include "server/server.h"
#include "server/values/values.h"

static enum call_progress read_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    reading_join(call, reply);
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    const struct sibling *winner = reading_winner(call, reply);
    struct resp_slice value;
    if (winner != NULL && winner->kind != KIND_STRING) {
        return call_error(call, VALUE_WRONG_TYPE);
    }
    if (winner != NULL) {
        value = (struct resp_slice){winner->value->bytes, winner->value->len};
    }
    call->show(call_reply(call), winner == NULL ? NULL : &value);
    return CALL_DONE;
}

static enum call_progress show_glance(struct call *call, const struct client_glance *glance) {
    reading_count(call, glance->found);
    call->show(call_reply(call), glance->found ? &glance->value : NULL);
    return CALL_DONE;
}

/* Reads the key; `show` writes what a reader is to see of its value, NULL if there is none. */
static enum call_progress read_key(struct call *call,
                                   void (*show)(struct resp_writer *reply,
                                                const struct resp_slice *value)) {
    const struct resp_slice *key = &call->argv[1];
    struct client_request request = {.op = CLIENT_READ, .key = key->data, .key_len = key->len};
    struct client_glance glance;
    call->show = show;
    if (call_glance(call, &request, &glance)) {
        return show_glance(call, &glance);
    }
    call->on_glance = show_glance;
    call->on_reply = read_reply;
    enum rd_err err = call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static void show_value(struct resp_writer *reply, const struct resp_slice *value) {
    if (value == NULL) {
        resp_write_null(reply);
    } else {
        resp_write_bulk(reply, value->data, value->len);
    }
}

enum call_progress cmd_get(struct call *call) {
    return read_key(call, show_value);
}

static void show_length(struct resp_writer *reply, const struct resp_slice *value) {
    resp_write_int(reply, value == NULL ? 0 : (int64_t)value->len);
}

enum call_progress cmd_strlen(struct call *call) {
    return read_key(call, show_length);
}

static enum call_progress set_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    (void)part;
    return reply->err != RD_OK ? call_fail(call, reply->err, reply->text) : call_ok(call);
}

/* Parses what follows SET's value; writes the error and returns false if it is wrong. */
static bool parse_set(struct call *call, uint64_t *expires_ms) {
    struct expiry_option expiry = {0};
    for (size_t i = 3; i < call->argc; i++) {
        if (!expiry_parse(call, &i, &expiry)) {
            call_error(call, "ERR syntax error");
            return false;
        }
    }
    return expiry_resolve(call, &expiry, expires_ms);
}

/* Makes `*out` the write of a value without a look at what is there, which the call then awaits.
 * Its value is a reference. False: the call has failed. */
static bool make_write(struct call *call, const struct resp_slice *value, uint64_t expires_ms,
                       struct client_request *out) {
    const struct resp_slice *key = &call->argv[1];
    *out = (struct client_request){
        .op = CLIENT_WRITE, .key = key->data, .key_len = key->len, .expires_ms = expires_ms};
    call->on_reply = set_reply;
    enum rd_err err = call_arg_blob(call, value, &out->value);
    if (err == RD_OK) {
        err = call_await(call, 0, out);
    }
    if (err != RD_OK) {
        blob_unref(out->value);
        (void)call_fail(call, err, NULL);
    }
    return err == RD_OK;
}

enum call_progress cmd_set(struct call *call) {
    struct client_request write;
    uint64_t expires_ms = 0;
    if (((unsigned)value_set_reads(call->argv, call->argc) | call->observation.reads_first) != 0) {
        return cmd_value_change(call);
    }
    if (!parse_set(call, &expires_ms) || !make_write(call, &call->argv[2], expires_ms, &write)) {
        return CALL_DONE;
    }
    driver_submit(call_server(call)->driver, &write);
    blob_unref(write.value);
    return CALL_WAITS;
}

enum call_progress cmd_setex(struct call *call) {
    struct expiry_option expiry = {.at = 2, .seconds = call->row->name[0] != 'p', .relative = true};
    struct client_request write;
    uint64_t expires_ms = 0;
    if (call->observation.reads_first) {
        return cmd_value_change(call);
    }
    if (!expiry_resolve(call, &expiry, &expires_ms) ||
        !make_write(call, &call->argv[3], expires_ms, &write)) {
        return CALL_DONE;
    }
    driver_submit(call_server(call)->driver, &write);
    blob_unref(write.value);
    return CALL_WAITS;
}
