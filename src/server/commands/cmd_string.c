/* GET, SET, SETEX, STRLEN: what reads a value or replaces it without a look. Other commands on one value: cmd_value.c. */
#include "exec/types/values.h"
#include "replication/values/object.h"
#include "server/clients/call.h"
#include "server/commands/commands.h"
#include "server/commands/options.h"
#include "server/commands/reading.h"
#include "server/commands/write_batch.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/server.h"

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

/* A SET, SETEX or PSETEX that does not look at what is there. */
struct plain_set {
    const struct resp_slice *value; /* an argument */
    struct expiry_option expiry;
};

/* False: it has other options, or wrong ones. */
static bool parse_set(const struct call *call, struct plain_set *out) {
    if (call->row->value == value_setex) {
        *out = (struct plain_set){
            &call->argv[3], {.at = 2, .seconds = call->row->name[0] != 'p', .relative = true}};
        return true;
    }
    *out = (struct plain_set){.value = &call->argv[2]};
    for (size_t i = 3; i < call->argc; i++) {
        if (!expiry_parse(call, &i, &out->expiry)) {
            return false;
        }
    }
    return true;
}

/* The value of `*out` is a new reference. Errors: as call_arg_blob. */
static enum rd_err make_write(const struct call *call, const struct resp_slice *value,
                              uint64_t expires_ms, struct client_request *out) {
    const struct resp_slice *key = &call->argv[1];
    *out = (struct client_request){
        .op = CLIENT_WRITE, .key = key->data, .key_len = key->len, .expires_ms = expires_ms};
    return call_arg_blob(call, value, &out->value);
}

/* One that may be too large has to be sent, or it would not be refused. */
static bool fits_batch(const struct call *call) {
    struct plain_set set;
    uint64_t expires_ms;
    return call->row->route == ROUTE_SET && parse_set(call, &set) &&
           expiry_time(call, &set.expiry, &expires_ms) &&
           set.value->len <= (uint64_t)call_server(call)->config->max_object_bytes / 2;
}

static enum rd_err make_write_of_batch(const struct call *call, struct client_request *out) {
    struct plain_set set;
    uint64_t expires_ms = INT64_MAX; /* if it has gone beyond that since fits_batch */
    (void)parse_set(call, &set);
    (void)expiry_time(call, &set.expiry, &expires_ms);
    return make_write(call, set.value, expires_ms, out);
}

enum call_progress cmd_set(struct call *call) {
    static const struct write_batch_kind sets = {fits_batch, make_write_of_batch};
    struct client_request write;
    struct plain_set set;
    uint64_t expires_ms = 0;
    if (!parse_set(call, &set) || call->observation.reads_first) {
        return cmd_value_change(call);
    }
    if (set.expiry.at != 0 && !expiry_resolve(call, &set.expiry, &expires_ms)) {
        return CALL_DONE;
    }
    if (write_batch_begin(call, &sets)) {
        return CALL_WAITS;
    }
    call->on_reply = set_reply;
    enum rd_err err = make_write(call, set.value, expires_ms, &write);
    err = err != RD_OK ? err : call_await(call, 0, &write);
    if (err == RD_OK) {
        driver_submit(call_server(call)->driver, &write);
    }
    blob_unref(write.value);
    return err == RD_OK ? CALL_WAITS : call_fail(call, err, NULL);
}
