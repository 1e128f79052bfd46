/* Finding one row in the blocks that may have it; see block_lookup.h. */
#include "store/block/block_lookup.h"

enum rd_err block_lookup(int fd, const struct block_sources *sources, const struct store_key *at,
                         uint64_t place, bool wait, struct block_room *room,
                         struct block_row *out) {
    enum rd_err absent = RD_ENOTFOUND;
    for (unsigned i = 0; i < sources->count; i++) {
        struct block_reader block;
        enum rd_err err = block_read(fd, &sources->refs[i], at->space, wait, room, &block);
        err = err == RD_OK ? block_find(block, at, place, out) : err;
        if (err == RD_ECROWDED) {
            absent = err;
        } else if (err != RD_ENOTFOUND) {
            return err;
        }
    }
    return absent;
}

enum rd_err block_row_value(const struct block_row *row, struct row_value *out) {
    if (row->erased) {
        return RD_ENOTFOUND;
    }
    *out = (struct row_value){.digest = row->digest, .due_ms = row->due_ms, .live = row->live};
    return blob_new(row->value, row->value_len, &out->value);
}
