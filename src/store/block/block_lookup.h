/* Finding one row in the blocks that may have it. Any thread may do so. */
#ifndef RD_STORE_BLOCK_BLOCK_LOOKUP_H
#define RD_STORE_BLOCK_BLOCK_LOOKUP_H

#include "store/block/block_file.h"
#include "store/common/row.h"

#define BLOCK_SOURCES_MOST 24

/* The blocks that may have a row, the newest first. Nearly always the first one has it. */
struct block_sources {
    unsigned count;
    bool has_due; /* some row in them may have a due time */
    struct block_ref refs[BLOCK_SOURCES_MOST];
};

/* True if the block surely has no row at `place` or behind it. All rows of a long block share a
 * place, and it may have many MB, so it is not read for other places. */
static inline bool block_ends_before(const struct block_ref *ref, uint64_t place) {
    return ref->bytes > BLOCK_LONG_BYTES && ref->first < place;
}

/* True if `ref`, which block_map_seek has found for `place`, may have rows of it. NULL has none. */
static inline bool block_may_have(const struct block_ref *ref, uint64_t place) {
    return ref != NULL && ref->first <= place && !block_ends_before(ref, place);
}

/* Reads the blocks from the file `fd` until one has the row at `at`, whose row_place is `place`.
 * `*out` borrows from `room`, and may be an erasure. Errors as block_find and block_read. */
enum rd_err block_lookup(int fd, const struct block_sources *sources, const struct store_key *at,
                         uint64_t place, bool wait, struct block_room *room, struct block_row *out);

/* Copies a row; its value is a new reference. Errors: RD_ENOTFOUND (an erasure), RD_ENOMEM. */
enum rd_err block_row_value(const struct block_row *row, struct row_value *out);

#endif
