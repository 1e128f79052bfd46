/* Listing a large set or hash in steps. See large_list.h. */
#include "server/commands/large_list.h"

#include <assert.h>
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "exec/types/collection_values.h"
#include "replication/values/anchors.h"
#include "replication/values/bundle.h"
#include "replication/values/large.h"
#include "replication/values/large_walk.h"
#include "server/commands/reading.h"
#include "server/server.h"

/* Left free at the beginning of the reply for its first line, which has the count. */
#define FIRST_LINE_BYTES 32

/* A collection without pages is listed at once if it has no more elements: a millisecond's work. */
#define MOST_IN_ONE_STEP 8192

#define MOST_REPLY_BYTES ((size_t)512 << 20)

/* A longer reply gets room for all that it is likely to need, so that it is not copied again, which
 * would hold up other clients. */
#define SHORT_REPLY_BYTES ((size_t)256 << 10)

/* Kept free behind it, for the same reason: the replies to the next commands go there. */
#define SPARE_BYTES ((size_t)256 << 10)

/* The progress of a walk is counted in so many parts. */
#define SHARES UINT64_C(65536)

struct listing {
    command_fn *in_one_step;
    struct object head;
    struct large_walk *walk;
    struct event *timer; /* for the next step: other clients come first */
    struct buf reply;
    struct resp_writer writer; /* of `reply` */
    bool names, values;        /* what is replied of an element */
    size_t count;
    size_t head_bytes; /* what the call held when it began; pages are let go as it goes on */
};

static void free_listing(void *state) {
    struct listing *listing = state;
    if (listing->timer != NULL)
        event_free(listing->timer);
    large_walk_free(listing->walk);
    object_free(&listing->head);
    buf_free(&listing->reply);
    free(listing);
}

bool large_list_is_for(const struct call *call) {
    return call->row->value == value_smembers || call->row->value == value_hgetall;
}

bool large_list_takes(const struct call *call, const struct object *head, bool paged) {
    const struct bundle *bundle = head->bundle;
    if (bundle == NULL || (!paged && (bundle->count <= MOST_IN_ONE_STEP ||
                                      !bundle_is_alive(bundle, call_time_ms(call)))))
        return false;
    const enum kind kind = (enum kind)bundle->kind;
    return (call->row->value == value_smembers && kind == KIND_SET) ||
           (call->row->value == value_hgetall && kind == KIND_HASH);
}

static void write_element(void *arg, const struct element *element) {
    struct listing *listing = arg;
    if (listing->names)
        resp_write_bulk(&listing->writer, element->name.data, element->name.len);
    if (listing->values)
        resp_write_bulk(&listing->writer, element->value.data, element->value.len);
    listing->count++;
}

/* Pages come in the order of their hashes, so `next` says how far the walk is; the head comes last.
 * This uses malloc: buf_make_room asks for huge pages, each of which takes milliseconds to clear,
 * and realloc copies the unused room too. If it fails, the reply grows as usual. */
static void make_long_room(struct listing *listing, struct page_id next) {
    struct buf *reply = &listing->reply;
    const uint64_t done = next.first / (page_width(0) / SHARES);
    const uint64_t likely =
        reply->tail * SHARES / (done > 0 ? done : SHARES) + object_bytes(&listing->head);
    if (likely < SHORT_REPLY_BYTES || least(likely, MOST_REPLY_BYTES) < reply->cap)
        return;
    const size_t cap = (size_t)least(2 * likely, MOST_REPLY_BYTES) + SPARE_BYTES;
    uint8_t *room = malloc(cap);
    assert(reply->tail <= cap);
    if (room == NULL)
        return;
    if (reply->tail > 0)
        memcpy(room, reply->base, reply->tail);
    free(reply->base);
    reply->base = room;
    reply->cap = cap;
}

/* The connection takes the memory over, and all of it counts towards maxmemory-clients. */
static void give_back_spare_room(struct buf *reply) {
    const size_t cap = least(reply->cap, reply->tail + SPARE_BYTES);
    uint8_t *fitted = realloc(reply->base, cap);
    if (fitted != NULL) {
        reply->base = fitted;
        reply->cap = cap;
    }
}

/* Puts the first line in front of the elements, which stay where they are. */
static enum call_progress answer(struct call *call) {
    struct listing *listing = call->state;
    struct buf line = {0};
    struct resp_writer writer;
    resp_writer_init(&writer, &line, call->proto);
    enum rd_err err = call->row->value == value_smembers ? resp_write_set(&writer, listing->count)
                      : listing->names && listing->values
                          ? resp_write_map(&writer, listing->count)
                          : resp_write_array(&writer, listing->count);
    if (err == RD_OK) {
        buf_consume(&listing->reply, FIRST_LINE_BYTES - buf_len(&line));
        memcpy(listing->reply.base + listing->reply.head, buf_data(&line), buf_len(&line));
        give_back_spare_room(&listing->reply);
        call_give_reply(call, &listing->reply);
    }
    buf_free(&line);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_DONE;
}

/* True if the walk, which judged the pages by `old`, may have missed elements that `now` shows:
 * those of a writer with other anchors, and those that have moved to the object of the key. */
static bool may_have_missed(const struct object *old, const struct object *now) {
    struct anchors before = {0}, after = {0};
    if (now->bundle == NULL)
        return true;
    const enum kind kind = (enum kind)old->bundle->kind;
    bool missed =
        anchors_read(old, kind, 0, &before) != RD_OK || anchors_read(now, kind, 0, &after) != RD_OK;
    for (size_t i = 0; i < after.count && !missed; i++)
        missed = after.items[i].since < anchors_since(&before, after.items[i].writer);
    anchors_free(&before);
    anchors_free(&after);
    struct bundle_diff diff = {.old = old->bundle, .now = now->bundle};
    struct bundle_difference found;
    while (!missed && bundle_diff_next(&diff, &found))
        missed = found.dropped_bytes == 0 && !reserved_is(found.name);
    return missed;
}

/* All pages have been read, and the object of the key once more. */
static enum call_progress on_head(struct call *call, uint32_t part, struct client_reply *reply) {
    struct listing *listing = call->state;
    enum kind kind;
    (void)part;
    if (reply->err != RD_OK)
        return call_fail(call, reply->err, reply->text);
    bool written = object_digest(&reply->object) != object_digest(&listing->head);
    bool deleted =
        anchors_oldest(&reply->object, 0, &kind) != anchors_oldest(&listing->head, 0, &kind);
    if (!deleted && (!written || (listing->count > LARGE_MOST_AT_ONCE &&
                                  !may_have_missed(&listing->head, &reply->object))))
        return answer(call);
    buf_free(&listing->reply);
    call_holds(call, 0);
    return listing->in_one_step(call);
}

static enum call_progress pause_for_others(struct call *call) {
    const struct listing *listing = call->state;
    return evtimer_add(listing->timer, &(struct timeval){0}) == 0
               ? CALL_WAITS
               : call_fail(call, RD_ENOMEM, NULL);
}

static enum call_progress on_page(struct call *call, uint32_t part, struct client_reply *reply) {
    const struct listing *listing = call->state;
    (void)part;
    if (reply->err != RD_OK)
        return call_fail(call, reply->err, reply->text);
    enum rd_err err = large_walk_add(listing->walk, &reply->object);
    return err != RD_OK ? call_fail(call, err, NULL) : pause_for_others(call);
}

static enum call_progress step(struct call *call) {
    struct listing *listing = call->state;
    enum large_walk_next next;
    struct page_id page;
    enum rd_err err = large_walk_step(listing->walk, write_element, listing, &next, &page);
    err = err != RD_OK ? err : resp_writer_end(&listing->writer);
    if (err != RD_OK)
        return call_fail(call, err, NULL);
    if (buf_len(&listing->reply) > MOST_REPLY_BYTES)
        return call_fail(call, RD_ETOOLARGE,
                         "the reply would be more than 512 MB: read the key with SSCAN or HSCAN");
    /* Many listings go on side by side, and may fill the memory before one of them is done. */
    call_holds(call, (size_t)most(buf_len(&listing->reply), listing->head_bytes));
    if (next == LARGE_WALK_NEEDS_PAGE)
        make_long_room(listing, page);
    if (next == LARGE_WALK_GOES_ON)
        return pause_for_others(call);
    if (next == LARGE_WALK_NEEDS_PAGE)
        return reading_ask_page(call, page);
    if (listing->in_one_step == NULL)
        return answer(call);
    struct client_request request = {
        .op = CLIENT_READ, .key = call->argv[1].data, .key_len = call->argv[1].len};
    call->on_reply = on_head;
    err = call_submit(call, 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static void on_timer(evutil_socket_t fd, short what, void *arg) {
    struct call *call = arg;
    (void)fd;
    (void)what;
    enum call_progress progress = call->client != NULL
                                      ? step(call)
                                      : call_fail(call, RD_ECLOSED, NULL); /* nobody waits for it */
    if (progress == CALL_DONE)
        call_end(call);
}

enum call_progress large_list(struct call *call, const struct object *head, uint64_t wall_ms,
                              command_fn *in_one_step) {
    static const uint8_t room[FIRST_LINE_BYTES];
    struct listing *listing = malloc(sizeof *listing);
    if (listing == NULL)
        return call_fail(call, RD_ENOMEM, NULL);
    const char *name = call->row->name;
    *listing =
        (struct listing){.in_one_step = in_one_step,
                         .head_bytes = call->held_bytes,
                         .timer = evtimer_new(call_server(call)->base, on_timer, call),
                         .names = strcmp(name, "hvals") != 0,
                         .values = strcmp(name, "hvals") == 0 || strcmp(name, "hgetall") == 0};
    resp_writer_init(&listing->writer, &listing->reply, call->proto);
    call->state = listing;
    call->free_state = free_listing;
    call->on_reply = on_page;
    enum rd_err err = listing->timer == NULL ? RD_ENOMEM : object_copy(head, &listing->head);
    err = err != RD_OK ? err : buf_append(&listing->reply, room, sizeof room);
    err = err != RD_OK ? err : large_walk_new(&listing->head, wall_ms, &listing->walk);
    if (in_one_step == NULL)
        make_long_room(listing, (struct page_id){0});
    return err != RD_OK ? call_fail(call, err, NULL) : step(call);
}
