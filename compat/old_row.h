/* Rows of release 0.2.0 that hold a collection.
 *
 * In that layout each element is a sibling of its object, with a dot of its own, and a large
 * collection has further objects, its pages (page.h). Nothing writes such rows any more, but they
 * may lie in any data directory, hint or backup. So this folder stays, and only reads them:
 *
 *     old_row.h, old_packed.h   decode a row
 *     translate.h               makes a row of today's layout of it, with the same dots
 *     old_patch.h               replays a change that an old journal has recorded
 *     page.h, conversion.h      move the elements of pages into the tree of their key
 *
 * Rows may come from anywhere. Errors of all that reads one: RD_ECORRUPT (its checksum), RD_EPROTO,
 * RD_ETOOBIG, RD_ENOMEM. */
#ifndef RD_COMPAT_OLD_ROW_H
#define RD_COMPAT_OLD_ROW_H

#include "compat/old_format.h"

struct old_row {
    struct version version; /* owned */
    uint64_t deleted_stamp;
    struct old_sibling *siblings; /* owned; strings and EXPIREs are there newest first */
    size_t count;
};

/* True if the row needs old_row_translate. It allocates nothing, and verifies no checksum. */
bool old_row_has_elements(struct resp_slice row);

/* How many elements a packed row says it has; 0 of any other row. Likewise. */
uint32_t old_row_count_packed(struct resp_slice row);

/* Decodes a row of either format into `*out` (overwritten), which borrows it. */
enum rd_err old_row_read(struct resp_slice row, struct old_row *out);

/* Frees what it owns. */
void old_row_free(struct old_row *row);

/* The digest that release 0.2.0 gave a row of either format. The Merkle leaves of a store have that
 * one for as long as the row is stored. */
enum rd_err old_row_digest(struct resp_slice row, uint64_t *out);

#endif
