/* Reading the pages of a large collection. See large_read.h. */
#include "server/commands/large_read.h"

#include <stdlib.h>
#include <string.h>

#include "replication/node_level.h"
#include "replication/values/object_upgrade.h"
#include "replication/values/anchors.h"
#include "replication/values/counter.h"
#include "replication/values/packed.h"
#include "replication/values/page.h"
#include "server/commands/cmd_value.h"
#include "server/commands/options.h"
#include "server/commands/reading.h"
#include "server/driver.h"
#include "server/server.h"

struct large_read {
    enum call_progress (*on_reply)(struct call *call, uint32_t part, struct client_reply *reply);
    struct object object; /* of the key, spread; only for showing, so its vector stays as it is */
    struct anchors anchors;
    struct resp_slice name;
    struct page_id page; /* that is being read */
};

static void free_read(void *state) {
    struct large_read *read = state;
    object_free(&read->object);
    anchors_free(&read->anchors);
    free(read);
}

/* From LEVEL_TREES on the pages may be moved at any time, so the owner is asked. */
bool large_read_is_needed(const struct call *call, struct client_reply *reply) {
    if (call->state != NULL || !anchors_are_shown(&reply->object, call_time_ms(call)))
        return false;
    return node_level(driver_node(call_server(call)->driver)) < LEVEL_TREES ||
           object_upgrade(&reply->object) != RD_OK;
}

/* Puts a sibling in its place among those of the object. */
static enum rd_err insert(struct object *object, const struct sibling *sibling) {
    struct sibling *all = realloc(object->siblings, (object->count + 1) * sizeof *all);
    uint32_t at = object->count;
    if (all == NULL)
        return RD_ENOMEM;
    for (; at > 0 && sibling_compare(sibling, &all[at - 1]) < 0; at--)
        all[at] = all[at - 1];
    all[at] = *sibling;
    blob_ref(sibling->value);
    object->siblings = all;
    object->cap = ++object->count;
    return RD_OK;
}

/* Takes the living siblings of the element. `*more`: there are pages below this one. */
static enum rd_err take_page(struct large_read *read, struct object *page, uint64_t now_ms,
                             bool *more) {
    enum rd_err err = counter_fold_elements(page, now_ms);
    for (uint32_t i = 0; err == RD_OK && i < page->count; i++) {
        const struct sibling *at = &page->siblings[i];
        struct packed element;
        if (at->kind != read->page.kind || packed_read(at->value, &element) != RD_OK)
            continue;
        *more |= reserved_is(element.name);
        if (resp_slice_compare(element.name, read->name) == 0 &&
            anchors_since(&read->anchors, at->dot.actor.incarnation) <= at->stamp)
            err = insert(&read->object, at);
    }
    return err;
}

static enum call_progress on_page(struct call *call, uint32_t part, struct client_reply *reply) {
    struct large_read *read = call->state;
    bool more = false;
    if (reply->err != RD_OK)
        return call_fail(call, reply->err, reply->text);
    enum rd_err err = take_page(read, &reply->object, call_time_ms(call), &more);
    if (err != RD_OK)
        return call_fail(call, err, NULL);
    if (more && read->page.depth < PAGE_MOST_DEPTH) {
        uint64_t hash = page_hash(read->name);
        read->page.first = hash - hash % page_width(++read->page.depth);
        return reading_ask_page(call, read->page);
    }
    object_free(&reply->object);
    reply->object = read->object;
    read->object = (struct object){0};
    return read->on_reply(call, part, reply);
}

enum call_progress large_read_element(struct call *call, struct client_reply *reply,
                                      size_t element) {
    uint64_t now_ms = call_time_ms(call);
    struct large_read *read = malloc(sizeof *read);
    if (read == NULL)
        return call_fail(call, RD_ENOMEM, NULL);
    *read = (struct large_read){.on_reply = call->on_reply,
                                .object = reply->object,
                                .name = call->argv[element],
                                .page.kind = object_winner(&reply->object, now_ms)->kind};
    reply->object = (struct object){0};
    call->state = read;
    call->free_state = free_read;
    call->on_reply = on_page;
    enum rd_err err =
        anchors_read(&read->object, (enum kind)read->page.kind, now_ms, &read->anchors);
    err = err != RD_OK ? err : counter_fold_elements(&read->object, now_ms);
    return err != RD_OK ? call_fail(call, err, NULL) : reading_ask_page(call, read->page);
}
