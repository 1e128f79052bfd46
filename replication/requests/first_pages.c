/* The pages with which a turn begins. See first_pages.h. */
#include "replication/requests/first_pages.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/requests/coordinator.h"
#include "replication/values/large.h"

/* The page_hash of the element that each command names. */
struct hashes {
    size_t count;
    uint64_t items[RMW_BATCH];
};

struct listing {
    struct resp_slice owner;
    uint8_t kind;
    struct buf *keys;
    struct buf last; /* the key that was added last */
};

/* False: it does not name just one element. */
static bool add_hash(const struct core *core, const struct request *request, struct hashes *to) {
    const struct resp_slice name = core->rmw_element(core->rmw_arg, request->order.rmw);
    assert(to->count < RMW_BATCH);
    to->items[to->count++] = page_hash(name);
    return name.data != NULL;
}

static int by_hash(const void *left, const void *right) {
    const uint64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

/* Fills `*out` in ascending order. False: not all are known. */
static bool find_hashes(const struct core *core, const struct request *head,
                        const struct request *batch, struct hashes *out) {
    out->count = 0;
    bool known = core->rmw_element != NULL && add_hash(core, head, out);
    for (; known && batch != NULL; batch = batch->rmw->next)
        known = add_hash(core, batch, out);
    if (known && out->count > 1)
        qsort(out->items, out->count, sizeof out->items[0], by_hash);
    return known;
}

/* False: out of memory. */
static bool add_page(struct listing *listing, unsigned depth, uint64_t first) {
    const struct page_id id = {.kind = listing->kind, .depth = (uint8_t)depth, .first = first};
    buf_truncate(&listing->last, 0);
    return page_key(listing->owner, id, &listing->last) == RD_OK &&
           client_reply_add_key(listing->keys, resp_slice_of(&listing->last)) == RD_OK;
}

/* Adds each page on those paths once. False: out of memory. */
static bool add_paths(struct listing *listing, const struct object *root,
                      const struct hashes *hashes) {
    for (size_t i = 0; i < hashes->count; i++) {
        const uint64_t hash = hashes->items[i];
        const unsigned levels = large_levels(root, hash);
        for (unsigned depth = 1; depth <= levels; depth++) {
            const uint64_t first = hash - hash % page_width(depth);
            if ((i == 0 || hashes->items[i - 1] < first) && !add_page(listing, depth, first))
                return false;
        }
    }
    return true;
}

bool first_pages_find(struct coordinator *co, const struct request *head,
                      const struct request *batch, struct buf *keys) {
    if (!op_large_is_there(co, head))
        return false;
    const struct sibling *winner = object_winner(&head->rmw->basis, co->core->now.wall_us / 1000);
    struct listing listing = {.owner = request_key(head), .kind = winner->kind, .keys = keys};
    struct object root = {0};
    struct hashes hashes;
    const bool all = add_page(&listing, 0, 0) && listing.kind != KIND_LIST &&
                     find_hashes(co->core, head, batch, &hashes) &&
                     replica_at_hand(co->replica, resp_slice_of(&listing.last), &root) &&
                     add_paths(&listing, &root, &hashes);
    object_free(&root);
    buf_free(&listing.last);
    return all;
}
