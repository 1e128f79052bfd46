/* What a call asks of the node. The answers come to call_answers.c. See call.h. */
#include <string.h>

#include "exec/table/command_table.h"
#include "server/clients/calls/call.h"
#include "server/clients/client_state.h"
#include "server/clients/hang_up.h"
#include "server/clients/quorum_wait.h"
#include "server/driver.h"
#include "server/server.h"

/* What the connection has set and the request has not. */
static void fill_in(const struct call *call, struct client_request *request) {
    request->r = request->r != 0 ? request->r : call->r;
    request->w = request->w != 0 ? request->w : call->w;
    request->monotonic = request->monotonic || call->monotonic;
    request->brief = call->brief;
    request->with_context = request->with_context || call->with_context;
    request->excerpt = call->excerpt;
    request->connection = call->connection;
    request->round = call->round.number;
}

void call_leave_order(struct call *call) {
    if ((call->row->flags & COMMAND_READONLY) != 0) {
        call->connection = 0;
    }
}

bool call_glance(struct call *call, struct client_request *request, struct client_glance *out) {
    struct driver *driver = call->clients->server->driver;
    fill_in(call, request);
    return node_read_local(driver_node(driver), driver_now(driver), request, out);
}

bool call_open_collection(struct call *call, struct client_request *request, struct object *out) {
    struct driver *driver = call->clients->server->driver;
    fill_in(call, request);
    return node_open_collection(driver_node(driver), driver_now(driver), request, out);
}

bool call_open_leased(struct call *call, struct client_request *request, struct object *out) {
    struct driver *driver = call->clients->server->driver;
    fill_in(call, request);
    return node_open_leased(driver_node(driver), driver_now(driver), request, out);
}

static void note_write(const struct call *call, const struct client_request *request) {
    struct client *client = call->client;
    const struct node *node = driver_node(call->clients->server->driver);
    written_note(&client->written, request, node_live(node)->conf, call->clients->now_us);
    client->has_written |= !written_is_empty(&client->written);
}

/* A script makes other requests before it runs, and goes on without what they were for. */
static bool is_dropped_script(const struct call *call) {
    return call->is_dropped &&
           (call->row->joint == VALUE_SCRIPT || strcmp(call->row->name, "exec") == 0);
}

enum rd_err call_submit(struct call *call, uint32_t part, struct client_request *request) {
    if (call->is_abandoned || is_dropped_script(call)) {
        return RD_ECLOSED;
    }
    fill_in(call, request);
    request->client_label =
        call->client != NULL && request->op == CLIENT_RMW ? client_label(call->client) : NULL;
    if (call->client != NULL && request->op != CLIENT_READ && !request->only_reads) {
        note_write(call, request);
    }
    const enum rd_err err =
        tickets_open(&call->clients->tickets, call, part, call->clients->now_us, &request->tag);
    if (err != RD_OK) {
        return err;
    }
    call->clients->riders += call->riders;
    if (call->client == NULL || !call->client->at_standalone_port ||
        quorum_wait_note(call, part, request)) {
        driver_submit(call->clients->server->driver, request);
    }
    return RD_OK;
}

void call_continue(const struct call *call, uint64_t connection, struct resp_slice key) {
    const struct client_request request = {
        .op = CLIENT_CONTINUE, .connection = connection, .key = key.data, .key_len = key.len};
    hang_up_before_continuing(call);
    driver_submit(call->clients->server->driver, &request);
}
