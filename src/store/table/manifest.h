/* The manifest: which runs each section has. The catalogue keeps it as one value.
 *
 *   section: first place, number of runs; then the runs, the oldest first
 *   run:     checksum, length and unit of its index, bytes of garbage,
 *            number of lost blocks; then their numbers
 *
 * All are big-endian numbers of 64 bits. */
#ifndef RD_STORE_TABLE_MANIFEST_H
#define RD_STORE_TABLE_MANIFEST_H

#include "store/table/sections.h"

/* Appends the manifest of sections whose indexes are written. Error: RD_ENOMEM. */
enum rd_err manifest_encode(const struct sections *sections, struct buf *out);

/* Where the runs of a manifest come from. */
struct manifest_source {
    /* Makes the run that has this index. Errors: RD_ECORRUPT, RD_EIO, RD_ENOMEM. */
    enum rd_err (*read)(void *arg, const struct block_ref *index, struct sorted_run **out);
    void *arg;
    /* A run whose index is damaged is left out. So are the older ones of its section, since nobody
     * knows which of their rows it had replaced. */
    bool salvages;
};

/* Fills `out`, which is empty, and stays so on an error: RD_ECORRUPT, RD_EIO, RD_ENOMEM. */
enum rd_err manifest_decode(const uint8_t *bytes, size_t len, const struct manifest_source *source,
                            struct sections *out);

#endif
