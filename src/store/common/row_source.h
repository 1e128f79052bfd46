/* Where the rows of a new store come from. */
#ifndef RD_STORE_COMMON_ROW_SOURCE_H
#define RD_STORE_COMMON_ROW_SOURCE_H

#include <stdint.h>

#include "base/err.h"

struct block_row;

struct row_source {
    /* Gives the next row, with its place and digest, borrowed until the next call. Those of one
     * space come in order. RD_ENOTFOUND: there are no more. */
    enum rd_err (*next)(void *arg, struct block_row *out);
    void *arg;
    uint64_t bytes; /* of all rows, about */
};

#endif
