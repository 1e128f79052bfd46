/* Pages are read in waves. See page_waves.h. */
#include "replication/owner/page_waves.h"

#include <assert.h>

#include "base/bounds.h"
#include "replication/core/client_op.h"
#include "replication/values/large.h"
#include "replication/values/list_pages.h"

/* The pages of a list have no limit in bytes, so its first wave has so many at most. Those of other
 * kinds have one, and each wave has room for so many. */
#define SAMPLE_PAGES 16

static bool can_hold_elements(struct page_id id) {
    return id.kind == KIND_LIST ? list_pages_is_leaf(id) : id.depth > 0;
}

static bool is_key_of_such(struct resp_slice key) {
    struct resp_slice owner;
    struct page_id id;
    return page_parse(key, &owner, &id) && can_hold_elements(id);
}

void page_sample_add(struct page_sample *sample, struct page_id id, const struct object *page) {
    if (!can_hold_elements(id))
        return;
    sample->pages++;
    sample->elements += page->count;
    sample->bytes += object_bytes(page);
}

/* Goes by the elements of a list, since its leaves differ in how many they take. */
static uint64_t likely_bytes(const struct page_sample *sample, const struct object *head,
                             enum kind kind) {
    const uint64_t in_head = object_bytes(head) / most(head->count, 1);
    if (kind == KIND_LIST)
        return (sample->elements > 0 ? sample->bytes / sample->elements : in_head) *
               LIST_PAGES_LEAF_MOST;
    return sample->pages > 0 ? sample->bytes / sample->pages : in_head * LARGE_PAGE_MOST;
}

size_t page_wave_size(const struct node_conf *conf, const struct page_sample *sample,
                      const struct object *head, enum kind kind) {
    const uint64_t size = conf->max_object_bytes / most(likely_bytes(sample, head, kind), 1);
    if (kind != KIND_LIST)
        return most(size, SAMPLE_PAGES);
    return most(sample->pages > 0 ? size : least(size, SAMPLE_PAGES), 1);
}

enum rd_err page_wave_choose(const struct resp_slice *wanted, size_t count, size_t size,
                             struct buf *keys, size_t *added) {
    size_t all = 0, seen = 0;
    enum rd_err err = RD_OK;
    assert(size > 0);
    for (size_t i = 0; count > size && i < count; i++)
        all += is_key_of_such(wanted[i]);
    const size_t period = most(all, 1);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (all > size && is_key_of_such(wanted[i]) && seen++ * size % period >= size)
            continue;
        err = client_reply_add_key(keys, wanted[i]);
        ++*added;
    }
    return err;
}
