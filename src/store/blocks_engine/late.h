/* Rows that the disk has to bring: threads that read them from the table while the loop goes on.
 *
 * Several, since a disk serves several reads in the time of one. They also read huge rows, and
 * start with the first row that is asked for. What they find is as of the table that the asker had
 * then: whether it is still true is for the asker to see.
 * They stop while LATE_MOST_BYTES of values wait to be taken: else many large ones would pile up when the loop is busy.
 */
#ifndef RD_STORE_BLOCKS_ENGINE_LATE_H
#define RD_STORE_BLOCKS_ENGINE_LATE_H

#include <stdint.h>

#include "base/err.h"
#include "store/block/block_lookup.h"
#include "store/common/row.h"
#include "store/common/types.h"

#define LATE_MOST_BYTES ((size_t)32 << 20)

/* What the asker gets back with a row. */
struct late_asker {
    uint64_t token, since;
    struct scan_order *scan; /* borrowed; NULL: it is for a get */
};

/* One row that was asked for. */
struct late_row {
    struct late_row *next;
    struct late_asker asker;
    uint64_t place;
    struct store_key at; /* with bytes of its own, behind this struct */
    struct block_sources where;
    enum rd_err err;        /* as table_get */
    struct row_value found; /* its value is the asker's from then on */
};

struct late;

/* Will read from the file of blocks `fd`, which stays open. Errors: RD_ENOMEM, RD_EIO. */
enum rd_err late_new(int fd, struct late **out);

/* Waits for those that read, and frees all; NULL is fine. Nulls. */
void late_free(struct late **late);

/* Asks for the row at `at`, whose row_place is `place`, in the blocks `where`, at least one;
 * copies the address. Error: RD_ENOMEM. */
enum rd_err late_ask(struct late *late, const struct store_key *at, uint64_t place,
                     const struct block_sources *where, struct late_asker asker);

/* The next row that has come, to be freed with late_row_free, or NULL. */
struct late_row *late_take(struct late *late);

/* Gives up a row, and its value if there is one. */
void late_row_free(struct late_row *row);

/* Readable while rows are there to be taken. */
int late_fd(const struct late *late);

#endif
