/* The lists of a catalogue whose tree is damaged, from the pages that hold them. */
#ifndef RD_STORE_TABLE_CATALOGUE_PAGES_H
#define RD_STORE_TABLE_CATALOGUE_PAGES_H

#include <sqlite3.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* A row of the table `blocks`, or of another one that looks like it: its checksum tells. */
struct catalogue_row {
    int64_t id, space, checksum;
    const uint8_t *list; /* borrowed during the call */
    size_t len;
};

/* Calls `each` for each such row, in any order, as of the last transaction; none that was deleted
 * is among them. It goes over all pages, and asks no tree where they are: what a damaged page leads
 * to is there. Makes a copy of the database beside it meanwhile. Errors: RD_ECORRUPT (it cannot be
 * told which pages are in use), RD_EIO, RD_EFULL, RD_ENOMEM; and what `each` returns. */
enum rd_err catalogue_pages_read(sqlite3 *db,
                                 enum rd_err (*each)(void *arg, const struct catalogue_row *row),
                                 void *arg);

#endif
