/* Collecting the siblings of strings and of elements. See sibling_list.h. */
#include "server/commands/keys/sibling_list.h"

#include <stdlib.h>

#include "compat/compat.h"
#include "exec/table/transactions/value_compute.h"
#include "replication/values/object_elements.h"
#include "server/commands/common/collection_read.h"
#include "server/commands/common/owner_read.h"
#include "server/commands/common/reading.h"

#define TOO_MANY "this collection has too many siblings to show; ask for one field, member or id"

/* While the owner is asked. */
struct asking {
    struct sibling_request request;
    struct client_reply read; /* owned */
};

static int newest_first(const void *a, const void *b) {
    const struct element_sibling *left = a, *right = b;
    if (left->stamp != right->stamp)
        return left->stamp > right->stamp ? -1 : 1;
    const int order = dot_compare(&right->dot, &left->dot);
    return order != 0 ? order : resp_slice_compare(right->name, left->name);
}

/* Appends those that the object has itself. A husk has no value. */
static enum rd_err add_own(const struct object *object, struct buf *all) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < object->count && err == RD_OK; i++) {
        const struct sibling *own = &object->siblings[i];
        if (own->kind == KIND_TTL)
            continue;
        struct element_sibling sibling = {.kind = (enum kind)own->kind,
                                          .dot = own->dot,
                                          .stamp = own->stamp,
                                          .expires_ms = lifetime_ms(&lifetimes, own)};
        if (own->value != NULL && own->kind == KIND_STRING) {
            sibling.value = (struct resp_slice){own->value->bytes, own->value->len};
        }
        err = buf_append(all, &sibling, sizeof sibling);
    }
    return err;
}

static enum call_progress finish(struct call *call, const struct sibling_request *request,
                                 const struct client_reply *read, struct resp_slice listed) {
    struct buf all = {0};
    struct element_sibling sibling;
    enum rd_err err = add_own(&read->object, &all);
    for (size_t at = 0; err == RD_OK && element_siblings_next(listed, &at, &sibling);)
        err = buf_append(&all, &sibling, sizeof sibling);
    struct element_sibling *siblings = (struct element_sibling *)(void *)all.base;
    const size_t count = buf_len(&all) / sizeof sibling;
    if (count > 1)
        qsort(siblings, count, sizeof sibling, newest_first);
    const enum call_progress progress =
        err != RD_OK ? call_fail(call, err, NULL) : request->finish(call, read, siblings, count);
    buf_free(&all);
    return progress;
}

static void free_asking(void *state) {
    struct asking *asking = state;
    client_reply_release(&asking->read);
    free(asking);
}

static enum call_progress on_listed(struct call *call, uint32_t part, struct client_reply *reply) {
    struct asking *asking = call->state;
    (void)part;
    if (reply->err != RD_OK)
        return reply->err == RD_ETOOLARGE ? call_fail(call, RD_ETOOLARGE, TOO_MANY)
                                          : reading_fail(call, reply);
    return finish(call, &asking->request, &asking->read, collection_read_string(reply));
}

static enum call_progress ask_owner(struct call *call, struct client_reply *reply,
                                    const struct sibling_request *request) {
    const struct resp_slice argv[] = {resp_slice_text(element_siblings_row.name), call->argv[1],
                                      call->argv[request->element]};
    struct asking *asking = malloc(sizeof *asking);
    if (asking == NULL)
        return call_fail(call, RD_ENOMEM, NULL);
    *asking = (struct asking){*request, *reply};
    client_reply_init(reply);
    call->state = asking;
    call->free_state = free_asking;
    call->on_reply = on_listed;
    call_leave_order(call);
    const enum rd_err err = owner_read_part(call, 0, argv, request->element != 0 ? 3 : 2);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

enum call_progress sibling_list(struct call *call, struct client_reply *reply,
                                const struct sibling_request *request) {
    const struct collection *collection = reply->object.collection;
    struct collection_reader reader;
    struct buf listed = {0};
    if (collection == NULL || !request->has_elements)
        return finish(call, request, reply, (struct resp_slice){0});
    if (object_has_nodes(&reply->object) || compat_has_pages(collection))
        return ask_owner(call, reply, request);
    collection_read(collection, &TREE_ACCESS_ONE_LEAF, &reader);
    const enum rd_err err = element_siblings_list(
        &reader, request->element != 0 ? &call->argv[request->element] : NULL, &listed);
    const enum call_progress progress =
        err != RD_OK ? call_fail(call, err, err == RD_ETOOLARGE ? TOO_MANY : NULL)
                     : finish(call, request, reply, resp_slice_of(&listed));
    buf_free(&listed);
    return progress;
}
