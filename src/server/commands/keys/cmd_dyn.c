/* Reading and writing with context: DYNGET, DYNSET, DYNDEL, and this connection's DYNQUORUM. */
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/text.h"
#include "replication/node/node.h"
#include "replication/values/lifetime.h"
#include "replication/values/object.h"
#include "server/clients/calls/call.h"
#include "server/clients/calls/call_order.h"
#include "server/clients/connections/client.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/options.h"
#include "server/commands/common/reading.h"
#include "server/commands/keys/sibling_list.h"
#include "server/driver.h"
#include "server/server.h"

/* ---- DYNGET ----------------------------------------------------------------------------------------- */

/* A set of values, so that equal bytes are shown once: a table of siblings, open addressing, at most half full. */
struct shown {
    const struct element_sibling **slots; /* owned */
    size_t size;                          /* a power of two */
};

static bool add_shown(struct shown *shown, const struct element_sibling *sibling) {
    const struct resp_slice value = sibling->value;
    size_t at = hash_xxh64(value.data, value.len, 0) & (shown->size - 1);
    for (; shown->slots[at] != NULL; at = (at + 1) & (shown->size - 1)) {
        if (resp_slice_equal(shown->slots[at]->value, value)) {
            return false;
        }
    }
    shown->slots[at] = sibling;
    return true;
}

/* Writes the values that a reader may see, newest first: strings, or (`element` has data) what is under that name in a collection. Error: RD_ENOMEM. */
static enum rd_err write_values(struct resp_writer *w, const struct element_sibling *siblings,
                                size_t count, const struct resp_slice *element, uint64_t wall_ms) {
    struct sibling_view view;
    struct shown shown = {.size = 4};
    while (shown.size < count * 2) {
        shown.size *= 2;
    }
    shown.slots = calloc(shown.size, sizeof(struct element_sibling *));
    if (shown.slots == NULL) {
        return RD_ENOMEM;
    }
    struct resp_deferred values;
    resp_write_open(w, &values);
    for (size_t i = 0; i < count; i++) {
        const struct element_sibling *sibling = &siblings[i];
        if (sibling->value.data == NULL || expiry_passed(sibling->expires_ms, wall_ms) ||
            !sibling_view(sibling, &view)) {
            continue;
        }
        bool wanted = element->data == NULL ? sibling->kind == KIND_STRING
                                            : view.element.data != NULL &&
                                                  resp_slice_compare(view.element, *element) == 0;
        if (wanted && add_shown(&shown, sibling)) {
            sibling_view_write(w, &view);
        }
    }
    resp_write_close_array(w, &values);
    free(shown.slots);
    return RD_OK;
}

/* The index of the element's name among the arguments; 0: none was named. */
static size_t find_element(const struct call *call) {
    size_t i = 2;
    while (i < call->argc && !call_arg_is(call, i, "element")) {
        i += 2;
    }
    return i < call->argc ? i + 1 : 0;
}

static enum call_progress write_found(struct call *call, const struct client_reply *read,
                                      const struct element_sibling *siblings, size_t count) {
    const size_t named = find_element(call);
    const struct resp_slice none = {0};
    struct buf context = {0};
    const struct resp_slice *key = &call->argv[1];
    enum rd_err err =
        node_seal(driver_node(call_server(call)->driver), key->data, key->len, read, &context);
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    struct resp_writer *w = call_reply(call);
    bool map = call->proto == 3;
    if (map) {
        resp_write_map(w, 2);
        resp_write_text(w, "context");
    } else {
        resp_write_array(w, 2);
    }
    resp_write_bulk(w, buf_data(&context), buf_len(&context));
    buf_free(&context);
    if (map) {
        resp_write_text(w, "values");
    }
    err = write_values(w, siblings, count, named != 0 ? &call->argv[named] : &none,
                       call_time_ms(call));
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}

static enum call_progress dynget_reply(struct call *call, uint32_t part,
                                       struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    size_t named = find_element(call);
    const struct sibling *winner = reading_winner(call, reply);
    if (named == 0 && winner != NULL && winner->kind != KIND_STRING) {
        return call_error(call, "WRONGTYPE this key holds a collection; DYNGET key ELEMENT element "
                                "shows the values of one element, DYNSIBLINGS key all");
    }
    return sibling_list(call, reply, &(struct sibling_request){named != 0, named, write_found});
}

enum call_progress cmd_dynget(struct call *call) {
    const struct resp_slice *key = &call->argv[1];
    struct client_request request = {.op = CLIENT_READ, .key = key->data, .key_len = key->len};
    for (size_t i = 2; i < call->argc; i += 2) {
        if (call_arg_is(call, i, "element") && i + 1 < call->argc && i + 1 == find_element(call)) {
            continue;
        }
        if (!call_arg_is(call, i, "r") || i + 1 >= call->argc || request.r != 0) {
            return call_error(call, "ERR syntax error");
        }
        if (!quorum_parse(call, i + 1, "R", &request.r)) {
            return CALL_DONE;
        }
        call->r = request.r; /* also if it has to be read again */
    }
    call->with_context = true;
    call->on_reply = dynget_reply;
    enum rd_err err = call_keep_args(call);
    if (err == RD_OK) {
        err = call_submit(call, 0, &request);
    }
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

/* ---- DYNSET, DYNDEL --------------------------------------------------------------------------------- */

static enum call_progress context_reply(struct call *call, uint32_t part,
                                        struct client_reply *reply) {
    (void)part;
    if (reply->err != RD_OK) {
        return call_fail(call, reply->err, reply->text);
    }
    resp_write_bulk(call_reply(call), buf_data(&reply->context), buf_len(&reply->context));
    return CALL_DONE;
}

/* Parses CONTEXT, W and, with `expiry`, the expiry options from argument `first` on. Writes the error and returns false if something is wrong. */
static bool parse_write(struct call *call, size_t first, struct expiry_option *expiry,
                        struct client_request *request) {
    for (size_t i = first; i < call->argc; i++) {
        bool more = i + 1 < call->argc;
        if (expiry != NULL && expiry_parse(call, &i, expiry)) {
            continue;
        }
        if (call_arg_is(call, i, "context") && more && request->context == NULL) {
            i++;
            request->context = (const char *)call->argv[i].data;
            request->context_len = call->argv[i].len;
        } else if (call_arg_is(call, i, "w") && more && request->w == 0) {
            i++;
            if (!quorum_parse(call, i, "W", &request->w)) {
                return false;
            }
        } else {
            call_error(call, "ERR syntax error");
            return false;
        }
    }
    return true;
}

static enum call_progress submit_write(struct call *call, struct client_request *request) {
    call->on_reply = context_reply;
    enum rd_err err = call_submit(call, 0, request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

enum call_progress cmd_dynset(struct call *call) {
    const struct resp_slice *key = &call->argv[1], *value = &call->argv[2];
    struct client_request request = {
        .op = CLIENT_WRITE, .key = key->data, .key_len = key->len, .with_context = true};
    struct expiry_option expiry = {0};
    if (!parse_write(call, 3, &expiry, &request) ||
        !expiry_resolve(call, &expiry, &request.expires_ms)) {
        return CALL_DONE;
    }
    enum rd_err err = call_arg_blob(call, value, &request.value);
    if (err != RD_OK) {
        return call_fail(call, err, NULL);
    }
    enum call_progress progress = submit_write(call, &request);
    blob_unref(request.value);
    return progress;
}

/* Replies the context that covers nothing. As a write, the removal of nothing would send a string
 * to all replicas again, and have them join each leaf of a collection. */
static enum call_progress remove_nothing(struct call *call) {
    const struct resp_slice *key = &call->argv[1];
    struct client_reply nothing = {0};
    nothing.err = node_seal(driver_node(call_server(call)->driver), key->data, key->len, &nothing,
                            &nothing.context);
    const enum call_progress progress = nothing.err != RD_OK ? call_fail(call, nothing.err, NULL)
                                                             : context_reply(call, 0, &nothing);
    buf_free(&nothing.context);
    return progress;
}

enum call_progress cmd_dyndel(struct call *call) {
    const struct resp_slice *key = &call->argv[1];
    struct client_request request = {
        .op = CLIENT_WRITE, .key = key->data, .key_len = key->len, .with_context = true};
    if (!parse_write(call, 2, NULL, &request)) {
        return CALL_DONE;
    }
    if (request.context == NULL && !call_is_of_strict_database(call)) {
        return remove_nothing(call);
    }
    return submit_write(call, &request);
}

/* ---- DYNQUORUM -------------------------------------------------------------------------------------- */

/* With regions it shows what counts here: R and W are capped by the near replicas. */
static enum call_progress show_quorum(struct call *call) {
    const struct client *client = call->client;
    const struct node *node = driver_node(call_server(call)->driver);
    const struct node_conf *conf = node_live(node)->conf;
    const uint32_t n = node_count_replicas(node).near;
    const uint32_t r = client->r != 0 ? client->r : conf->r;
    const uint32_t w = client->w != 0 ? client->w : conf->w;
    struct resp_writer *writer = call_reply(call);
    resp_write_map(writer, 4);
    resp_write_text(writer, "n");
    resp_write_int(writer, n);
    resp_write_text(writer, "r");
    resp_write_int(writer, r < n ? r : n);
    resp_write_text(writer, "w");
    resp_write_int(writer, w < n ? w : n);
    resp_write_text(writer, "monotonic");
    resp_write_bool(writer, client->monotonic);
    return CALL_DONE;
}

enum call_progress cmd_dynquorum(struct call *call) {
    struct client *client = call->client;
    uint32_t r = client->r, w = client->w;
    int monotonic = client->monotonic;
    for (size_t i = 1; i < call->argc; i++) {
        if (call_arg_is(call, i, "reset")) {
            r = w = 0;
            monotonic = 0;
            continue;
        }
        bool is_r = call_arg_is(call, i, "r"), is_w = call_arg_is(call, i, "w"),
             is_monotonic = call_arg_is(call, i, "monotonic");
        if (i + 1 >= call->argc || !(is_r || is_w || is_monotonic)) {
            return call_error(call, "ERR syntax error");
        }
        i++;
        if (is_monotonic &&
            text_yes_no((const char *)call->argv[i].data, call->argv[i].len, &monotonic) != RD_OK) {
            return call_error(call, "ERR MONOTONIC must be yes or no");
        }
        if (!is_monotonic && !quorum_parse(call, i, is_r ? "R" : "W", is_r ? &r : &w)) {
            return CALL_DONE;
        }
    }
    client->r = r;
    client->w = w;
    client->monotonic = monotonic != 0;
    client->knows_quorums = true;
    return show_quorum(call);
}
