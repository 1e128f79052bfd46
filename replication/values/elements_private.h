/* What elements.c, which keeps the indexes, shares with elements_unlisted.c, which does without,
 * and with elements_borrow.c. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_PRIVATE_H
#define RD_REPLICATION_VALUES_ELEMENTS_PRIVATE_H

#include "replication/values/bundle.h"
#include "replication/values/elements.h"
#include "replication/values/rank_changes.h"

#define SMALLEST 8u            /* room in a block */
#define MOST_READ_AT_ONCE 255u /* elements in a block that has not been read */

struct element_block {
    struct element *items;
    uint32_t start; /* how many elements are before this block */
    uint32_t cap;   /* room in `items` */
    uint32_t from;  /* the place of its first element in the bundle, until it has been read */
    bool uncounted; /* it may have fewer elements than it seems */
};

struct held_blob {
    struct blob *blob; /* a reference */
    struct held_blob *next;
};

/* Keeps the first error. */
static inline enum rd_err fail(struct elements *elements, enum rd_err err) {
    if (elements->err == RD_OK) {
        elements->err = err;
    }
    return err;
}

/* Who only looks has blocks read, too, and changes nothing that can be seen. */
static inline struct elements *reading(const struct elements *elements) {
    return (struct elements *)elements;
}

/* As elements_keep. */
static inline struct resp_slice keep_bytes(struct elements *elements, const void *bytes,
                                           size_t len) {
    void *copy = arena_copy(&elements->bytes, bytes, len);
    if (copy == NULL) {
        fail(elements, RD_ENOMEM);
        return (struct resp_slice){(const uint8_t *)"", 0};
    }
    return (struct resp_slice){copy, len};
}

/* Notes in `reordered` that `old` becomes `now`. Either may be NULL. */
static inline void reorder(struct elements *elements, const struct element *old,
                           const struct element *now) {
    if (elements->reordered != NULL) {
        (void)fail(elements, rank_changes_replace(elements->reordered, old, now));
    }
}

/* The kept order has nothing to do with them any more. */
static inline void leave_order(struct elements *elements) {
    if (elements->reordered != NULL) {
        rank_changes_free(elements->reordered);
    }
    elements->reordered = NULL;
    elements->orders = NULL;
}

/* How many elements a block has, or seems to have. */
static inline uint32_t block_len(const struct element_index *index, uint32_t block) {
    uint32_t end = block + 1 < index->block_count ? index->blocks[block + 1].start : index->count;
    return end - index->blocks[block].start;
}

/* Counts and reads all blocks of the living. Errors are kept in `elements`. */
void elements_read_blocks(const struct elements *elements);

/* Fills `*out` with the element whose first sibling is at `at` in the bundle. Returns the place
 * behind its last one. */
uint32_t elements_read_one(struct elements *elements, uint32_t at, struct element *out);

/* Makes the indexes of unlisted elements. After an error, which is kept, some may be missing. */
void elements_list_now(struct elements *elements);

/* Sees to it that there are indexes. */
static inline void elements_list(struct elements *elements) {
    if (elements->unlisted) {
        elements_list_now(elements);
    }
}

/* Makes `living`, which is zeroed, unread blocks of the bundle. Error: RD_ENOMEM. */
enum rd_err elements_list_blocks(struct element_index *living, const struct bundle *bundle);

/* True if an element can be put or removed without indexes. */
static inline bool unlisted_may_change(const struct elements *elements) {
    const bool is_new = elements->bundle == NULL && elements->living.blocks == NULL &&
                        elements->changes.blocks == NULL;
    return (elements->unlisted || is_new) && elements->source == NULL &&
           elements->changes.count == 0 && elements->err == RD_OK;
}

/* As elements_put and elements_remove, where unlisted_may_change says so. */
void unlisted_put(struct elements *elements, struct resp_slice name, struct resp_slice value,
                  uint64_t expires_ms);
bool unlisted_remove(struct elements *elements, struct resp_slice name);

/* As elements_find, into `*out`. False: that takes the indexes. */
bool unlisted_find(struct elements *elements, struct resp_slice name, const struct element **out);

/* As elements_taken_at. NULL: that takes the indexes. */
const struct element *unlisted_at(struct elements *elements, uint32_t index);

#endif
