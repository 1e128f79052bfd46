/* The rows of a cut (cut.h), as a log keeps them.
 *
 * A part has each row once. The rows of all parts are sorted by the ends of their values, which are
 * checksums, so that the equal copies of the replicas are neighbours. Each is a varint, and a
 * changed row (change_row.h). The varint is twice the index of its part, plus 1 if the value is
 * left out because it is that of the row before.
 *
 * These bytes are stored in chunks: their length, the stored length (varints), and the stored
 * bytes. Where the lengths differ, these are compressed (block_compress.h). */
#ifndef RD_TOOLS_HISTORY_CUT_ROWS_H
#define RD_TOOLS_HISTORY_CUT_ROWS_H

#include "store/backup/change_row.h"

/* Appends the stored form of `count` parts, each of which is a sequence of changed rows as a node
 * has sent them. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err cut_rows_pack(const struct buf *parts, size_t count, struct buf *out);

/* Goes through the rows of a cut. Begins zeroed, and can be used for one cut after another. */
struct cut_rows {
    size_t part;              /* of the current row; may be beyond those of a damaged cut */
    struct change_row change; /* the current row; borrowed until the next cut is opened */
    /* The rest is private. */
    struct buf bytes;
    struct resp_slice rest;
};

/* Stands before the first row of a stored form. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err cut_rows_open(struct cut_rows *rows, struct resp_slice stored);

/* Goes to the next row. Errors: RD_ENOTFOUND (there is none), RD_ECORRUPT. */
enum rd_err cut_rows_next(struct cut_rows *rows);

/* Frees its memory. */
void cut_rows_free(struct cut_rows *rows);

#endif
