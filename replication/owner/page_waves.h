/* Bounds the bytes of the pages that a batch (pages.h) has in memory.
 *
 * Nobody knows the size of a page before it is read. So pages are read in *waves* of about
 * max-object-size, judged by those that have been read before. A transaction that has
 * PAGE_WAVES_MOST times that, and wants more, is refused: an estimate alone refuses nothing. */
#ifndef RD_REPLICATION_OWNER_PAGE_WAVES_H
#define RD_REPLICATION_OWNER_PAGE_WAVES_H

#include "base/buf.h"
#include "replication/core/node_conf.h"
#include "replication/values/object.h"
#include "replication/values/page.h"

#define PAGE_WAVES_MOST 4

/* The pages of one collection that have been read, and can hold elements. Begins zeroed. */
struct page_sample {
    uint64_t pages, elements, bytes;
};

/* Takes in a page that has been read. */
void page_sample_add(struct page_sample *sample, struct page_id id, const struct object *page);

/* How many pages that can hold elements the next wave has at most; at least one. */
size_t page_wave_size(const struct node_conf *conf, const struct page_sample *sample,
                      const struct object *head, enum kind kind);

/* Appends the next wave of the `count` keys of pages to `keys`, as client_reply_add_key does, and
 * adds their number to `*added`. It has the first one, and the others are spread evenly, so that
 * they tell of all. Error: RD_ENOMEM. */
enum rd_err page_wave_choose(const struct resp_slice *wanted, size_t count, size_t size,
                             struct buf *keys, size_t *added);

#endif
