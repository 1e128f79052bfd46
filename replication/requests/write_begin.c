/* Writes become requests. See write_begin.h. */
#include "replication/requests/write_begin.h"

#include <assert.h>

#include <utlist.h>

#include "replication/requests/coordinator.h"
#include "replication/requests/disk_space.h"
#include "replication/values/slot.h"

/* A request is tried again for so long while the order of a sorted set is read. */
#define LOADING_US (UINT64_C(60) * 1000 * 1000)
#define REST_US 100

/* Opens a sealed context. One that covers nothing may have been sealed before the cluster was born,
 * with the zero key: it has no power, so it is believed. */
static enum rd_err open_context(const struct coordinator *co, const struct client_request *client,
                                const struct blob *key, struct context *out) {
    static const uint8_t zero_key[CONTEXT_KEY_BYTES];
    const char *token = client->context;
    size_t len = client->context_len;
    enum rd_err err = RD_EBADCONTEXT;
    if (co->birth->state == BIRTH_BORN)
        err = context_open(token, len, co->birth->certificate.seal_key, key->bytes, key->len, out);
    if (err != RD_EBADCONTEXT)
        return err;
    struct context early;
    err = context_open(token, len, zero_key, key->bytes, key->len, &early);
    if (err != RD_OK)
        return err;
    if (early.version.count > 0 || early.has_dot || early.stamp != 0) {
        context_free(&early);
        return RD_EBADCONTEXT;
    }
    *out = early;
    return RD_OK;
}

/* Fills a zeroed order from what a client or a peer gave; on an error, too, it is to be freed. */
static enum rd_err fill_order(const struct coordinator *co, const struct client_request *client,
                              const struct blob *key, struct write_order *order) {
    order->with_context = client->with_context;
    order->expires_ms = client->expires_ms;
    order->level = level_of_key((struct resp_slice){key->bytes, key->len});
    order->level = client->level > order->level ? client->level : order->level;
    order->w = client->w != 0 ? client->w : co->core->conf.w;
    if (client->with_context && client->context != NULL) {
        enum rd_err err = open_context(co, client, key, &order->context);
        if (err == RD_OK)
            err = blob_new(client->context, client->context_len, &order->token);
        if (err != RD_OK)
            return err;
    }
    if (client->op != CLIENT_RMW && client->op != CLIENT_ADOPT) {
        order->value = blob_ref(client->value);
        return RD_OK;
    }
    order->rmw = blob_ref(client->value);
    order->r = client->r;
    order->only_reads = client->only_reads;
    order->monotonic = client->only_reads && client->monotonic;
    if (order->monotonic)
        order->w = client->r != 0 ? client->r : co->core->conf.r;
    if (client->op == CLIENT_ADOPT) { /* no replica may know better */
        order->adopts = true;
        order->level = LEVEL_ELEMENTS; /* older nodes do not know what this is */
        order->r = order->w = co->core->conf.n;
    }
    order->waits_us = client->waits_us;
    order->behind_us = client->behind_us;
    order->awaited_at = client->awaited_at;
    return buf_append(&order->others, client->others.data, client->others.len);
}

/* Opens a request with its order. NULL: that failed, and the requester has been answered. */
static struct request *open_request(struct coordinator *co, const struct requester *from,
                                    const struct client_request *client, struct blob *key,
                                    uint16_t slot) {
    struct request *request;
    struct write_order order = {0};
    enum rd_err err = fill_order(co, client, key, &order);
    if (err == RD_OK)
        err = coordinator_open_at(co, REQUEST_PARKED, from, key, slot, &request);
    if (err != RD_OK) {
        write_order_free(&order);
        coordinator_turn_away(co, from, err, rd_err_text(err));
        return NULL;
    }
    request->order = order;
    if (client->value != NULL)
        coordinator_carries(co, from->kind == FROM_PEER ? from->member : MEMBER_SELF,
                            client->value->len);
    if (!op_rmw_takes_turns(&order) || op_rmw_make(co, request) == RD_OK)
        return request;
    coordinator_fail(co, request, RD_ENOMEM, "out of memory; nothing was written");
    return NULL;
}

/* Whether the cluster can have the level that a write may need. Who computes a read-modify-write
 * finds out whether it does need it, and uses it then. */
static bool may_have_level(const struct coordinator *co, const struct write_order *order,
                           char why[BIRTH_WHY_BYTES]) {
    return order->rmw != NULL ? birth_can_use_level(co->birth, order->level, why)
                              : birth_use_level(co->birth, order->level, why);
}

/* True if another home replica has the space for a write that this one has not. */
static bool fits_elsewhere(const struct coordinator *co, const struct request *request) {
    return request->from.kind == FROM_CLIENT &&
           disk_space_is_elsewhere(co, request->partition, request->order.w);
}

/* True if this node is to coordinate the write: it is a home whose disk takes writes. Else the
 * write has been proposed, forwarded, or refused. */
static bool stays_here(struct coordinator *co, struct request *request) {
    char why[BIRTH_WHY_BYTES];
    assert(co->birth->state == BIRTH_BORN && request->kind == REQUEST_PARKED);
    if (!may_have_level(co, &request->order, why)) {
        coordinator_fail(co, request, RD_EOLDNODES, "%s; nothing was written", why);
        return false;
    }
    bool home = placement_is_home(co->placement, request->partition);
    if (home && co->core->store_err == RD_OK && request->rmw == NULL &&
        !fits_elsewhere(co, request)) {
        request->kind = REQUEST_WRITE;
        return true;
    }
    if (home && op_propose_start(co, request))
        return false;
    request->kind = REQUEST_FORWARD;
    op_forward_start(co, request);
    return false;
}

struct request *write_begin(struct coordinator *co, const struct client_request *client,
                            struct blob *key, uint16_t slot) {
    const struct requester from = {.tag = client->tag};
    struct request *request = open_request(co, &from, client, key, slot);
    if (request == NULL)
        return NULL;
    if (co->birth->state == BIRTH_BORN)
        return stays_here(co, request) ? request : NULL;
    co->parked++;
    birth_want(co->birth);
    return NULL;
}

void write_begin_forwarded(struct coordinator *co, const struct requester *from,
                           const struct client_request *client, bool stands_in) {
    struct blob *key;
    enum rd_err err = blob_new(client->key, client->key_len, &key);
    if (err != RD_OK) {
        coordinator_turn_away(co, from, err, rd_err_text(err));
        return;
    }
    uint16_t slot = slot_of_key(co->core->conf.partitioner, key->bytes, key->len);
    struct request *request = open_request(co, from, client, key, slot);
    blob_unref(key);
    if (request == NULL)
        return;
    coordinator_announce_delay(co, request); /* its sender may not know what is ahead of it */
    if (request->rmw != NULL && !stands_in && !mirror_is_closing(co->mirror, request->partition))
        op_rmw_start(co, request); /* the peer has chosen this home: it is not forwarded again */
    else if (stays_here(co, request))
        op_write_start(co, request);
}

void write_begin_parked(struct coordinator *co) {
    struct request *request, *next;
    DL_FOREACH_SAFE(co->deadlines, request, next) {
        if (request->kind != REQUEST_PARKED)
            continue;
        assert(co->parked > 0);
        co->parked--;
        if (stays_here(co, request))
            op_write_start(co, request);
    }
}

bool write_begin_later(struct coordinator *co, const struct request *ended) {
    const struct write_order *order = &ended->order;
    const uint64_t now_us = co->core->now.mono_us;
    const uint64_t first_us = order->first_try_us != 0 ? order->first_try_us : ended->started_us;
    const struct client_request again = {.op = CLIENT_RMW,
                                         .value = order->rmw,
                                         .r = order->r,
                                         .w = order->w,
                                         .level = order->level,
                                         .only_reads = order->only_reads,
                                         .monotonic = order->monotonic,
                                         .others = resp_slice_of(&order->others),
                                         .waits_us = order->waits_us,
                                         .behind_us = order->behind_us,
                                         .awaited_at = order->awaited_at};
    if (order->rmw == NULL || order->adopts || now_us - first_us > LOADING_US)
        return false;
    struct request *request = open_request(co, &ended->from, &again, ended->key, ended->hash_slot);
    if (request != NULL) {
        request->kind = REQUEST_RESTING;
        request->order.first_try_us = first_us;
        coordinator_deadline_at(co, request, now_us + REST_US);
    }
    return true;
}

void write_begin_rested(struct coordinator *co, struct request *request) {
    request->kind = REQUEST_PARKED;
    request->started_us = co->core->now.mono_us;
    coordinator_deadline_at(
        co, request, request->started_us + (uint64_t)co->core->conf.request_timeout_ms * 1000);
    (void)stays_here(co, request); /* a read-modify-write never does */
}
