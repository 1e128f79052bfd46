/* One commit as the journal keeps it: all rows of a batch as one string of bytes. The journal guards it with a checksum. */
#ifndef RD_STORE_JOURNAL_RECORD_H
#define RD_STORE_JOURNAL_RECORD_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/err.h"
#include "store/common/batch.h"
#include "store/memtable/memtable.h"

/* One row of a record; borrows from it. If put.patched, put.value is still the patch. */
struct record_row {
    struct mem_put put;
    uint64_t old_digest;
    bool is_delta; /* the patch is one of compat/old_patch.h */
    bool was_live;
};

struct record_reader {
    const uint8_t *at;
    const uint8_t *end;
};

/* How long the record of a batch is. */
size_t record_bytes(const struct batch *batch);

/* Writes it to `to`, which has room for record_bytes. */
void record_write(const struct batch *batch, uint8_t *to);

/* From so many bytes on a value is long. */
#define RECORD_LONG_BYTES ((size_t)64 << 10)

/* How many long values the batch has, and how many bytes its record has without them. */
size_t record_longs(const struct batch *batch, size_t *short_bytes);

/* The same record in pieces: what is short is written to `to`, which has room for that, and long values stay where they are, in the
 * batch. `parts` has room for one more than twice record_longs. Returns how many there are. */
size_t record_gather(const struct batch *batch, uint8_t *to, struct iovec *parts);

/* Looks at all of a record, so that record_next cannot fail. Error: RD_ECORRUPT. */
enum rd_err record_open(const void *bytes, size_t len, struct record_reader *out);

/* The next row; false at the end. */
bool record_next(struct record_reader *reader, struct record_row *out);

/* The row of a batch as memtable_put takes it; borrows from it. */
struct mem_put record_put(const struct batch_row *row);

#endif
