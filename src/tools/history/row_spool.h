/* The changed rows (change_row.h) that one node has sent for one cut. After a pause they can be
 * hundreds of megabytes. So only one piece of them is in memory, and the rest waits in a temporary
 * file. */
#ifndef RD_TOOLS_HISTORY_ROW_SPOOL_H
#define RD_TOOLS_HISTORY_ROW_SPOOL_H

#include "base/buf.h"
#include "resp/slice.h"

/* A piece has about so many bytes, unless a single row has more. */
#define ROW_SPOOL_PIECE_BYTES ((size_t)8 << 20)

/* Begins zeroed; all is private. First all bytes are added, then the pieces are taken. */
struct row_spool {
    struct buf bytes;
    size_t given_bytes; /* of `bytes`, as the last piece */
    bool has_file;
    int fd;
    uint64_t written_bytes, read_bytes; /* of the file */
};

/* Copies the next bytes, which may end within a row. The file is made in `folder`. Errors, after
 * which the call can be repeated: RD_EFULL, RD_EIO (see errno), RD_ENOMEM. */
enum rd_err row_spool_add(struct row_spool *spool, const char *folder, struct resp_slice bytes);

/* Makes `*out` the next whole rows; none after the last piece. It borrows the spool's memory until
 * the next call: neither change nor free it. Errors: RD_EIO, RD_ECORRUPT, RD_ENOMEM. */
enum rd_err row_spool_next(struct row_spool *spool, struct buf *out);

/* True if no rows follow the piece that was last taken. */
bool row_spool_has_ended(const struct row_spool *spool);

/* Frees its memory and its file; it is zeroed again. */
void row_spool_free(struct row_spool *spool);

#endif
