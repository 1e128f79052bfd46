/* What elements.c, which keeps the indexes, shares with elements_borrow.c, which begins them. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_PRIVATE_H
#define RD_REPLICATION_VALUES_ELEMENTS_PRIVATE_H

#include "replication/values/bundle.h"
#include "replication/values/elements.h"

#define SMALLEST 8u            /* room in a block */
#define MOST_READ_AT_ONCE 255u /* elements in a block that has not been read */

struct element_block {
    struct element *items;
    uint32_t start; /* how many elements are before this block */
    uint32_t cap;   /* room in `items` */
    uint32_t from;  /* the place of its first element in the bundle, until it has been read */
    bool uncounted; /* it may have fewer elements than it seems */
};

/* Keeps the first error. */
static inline enum rd_err fail(struct elements *elements, enum rd_err err) {
    if (elements->err == RD_OK) {
        elements->err = err;
    }
    return err;
}

/* How many elements a block has, or seems to have. */
static inline uint32_t block_len(const struct element_index *index, uint32_t block) {
    uint32_t end = block + 1 < index->block_count ? index->blocks[block + 1].start : index->count;
    return end - index->blocks[block].start;
}

/* The place in the bundle behind those that have the name of the one at `at`. */
static inline uint32_t behind_name(const struct bundle *bundle, uint32_t at) {
    struct resp_slice name = bundle_name(bundle, at++);
    while (bundle->names < bundle->count && at < bundle->count &&
           resp_slice_compare(bundle_name(bundle, at), name) == 0) {
        at++;
    }
    return at;
}

/* Counts and reads all blocks of the living. Errors are kept in `elements`. */
void elements_read_blocks(const struct elements *elements);

#endif
