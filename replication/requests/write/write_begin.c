/* Writes become requests. See write_begin.h. */
#include "replication/requests/write/write_begin.h"

#include <assert.h>

#include <utlist.h>

#include "replication/requests/common/coordinator.h"
#include "replication/requests/write/disk_space.h"
#include "replication/requests/write/op_forward.h"
#include "replication/requests/write/op_write.h"
#include "replication/requests/write/write_context.h"
#include "replication/values/ring/slot.h"

/* Fills zeroed arguments from what a client or a peer gave; on an error, too, it is to be freed. */
static enum rd_err fill_args(const struct coordinator *co, const struct client_request *client,
                             const struct blob *key, struct write_args *args) {
    args->with_context = client->with_context;
    args->expires_ms = client->expires_ms;
    args->w = client->w != 0 ? client->w : co->core->conf.w;
    if (client->with_context && client->context != NULL) {
        enum rd_err err = write_open_context(
            co, (struct resp_slice){(const uint8_t *)client->context, client->context_len}, key,
            &args->context);
        if (err == RD_OK)
            err = blob_new(client->context, client->context_len, &args->token);
        if (err != RD_OK)
            return err;
    }
    args->value = blob_ref(client->value);
    return RD_OK;
}

/* Opens a request with its arguments. NULL: that failed, and the requester has been answered. */
static struct request *open_request(struct coordinator *co, const struct requester *from,
                                    const struct client_request *client, struct blob *key,
                                    uint16_t slot) {
    struct request *request;
    struct write_args args = {0};
    coordinator_limit_backlog(co);
    enum rd_err err = fill_args(co, client, key, &args);
    if (err == RD_OK)
        err = coordinator_open_at(co, REQUEST_PARKED, from, key, slot, &request);
    if (err != RD_OK) {
        write_args_free(&args);
        coordinator_turn_away(co, from, err, rd_err_text(err));
        return NULL;
    }
    request->args = args;
    if (client->value != NULL)
        coordinator_carries(co, from->kind == FROM_PEER ? from->member : MEMBER_SELF,
                            client->value->len);
    return request;
}

/* True if another home replica has the space for a write that this one has not. */
static bool fits_elsewhere(const struct coordinator *co, const struct request *request) {
    return request->from.kind == FROM_CLIENT &&
           disk_space_is_elsewhere(co, request->partition, request->args.w);
}

/* True if this node is to coordinate the write: it is a home whose disk takes writes. Else the
 * write has been forwarded or refused. */
static bool stays_here(struct coordinator *co, struct request *request) {
    assert(co->birth->state == BIRTH_BORN && request->kind == REQUEST_PARKED);
    if (strictness_marks_key(&co->core->strictness, request_key(request))) {
        coordinator_fail(co, request, RD_ENOQUORUM, STRICTNESS_PENDING);
        return false;
    }
    bool home = placement_is_home(co->placement, request->partition);
    if (home && co->core->store_err == RD_OK && !fits_elsewhere(co, request)) {
        request->kind = REQUEST_WRITE;
        return true;
    }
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
                           const struct client_request *client) {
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
    if (stays_here(co, request))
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
