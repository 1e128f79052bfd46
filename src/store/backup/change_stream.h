/* A change stream: the rows that commits change, from one *cut* to the next.
 *
 * A cut lies between two commits. Its rows (change_row.h), applied in their order to the store as
 * of the cut before, give the store as of this one. A row comes as it is then, or as the patches
 * that the journal got of it, if these are shorter. A short row may come several times.
 *
 * Commits never wait for a stream: one that is not emptied fails. Streams are independent of each
 * other and of a backup. */
#ifndef RD_STORE_BACKUP_CHANGE_STREAM_H
#define RD_STORE_BACKUP_CHANGE_STREAM_H

#include "store/backup/backup_stream.h"
#include "store/backup/change_row.h"

#define CHANGE_STREAMS_MOST 4 /* of one store */

struct change_stream; /* opaque */

/* The store at a cut. */
struct change_cut {
    uint64_t leaves_sum; /* store_sum_of_leaves of all slots */
    unsigned level;
};

/* Opens a stream, which is to be closed before the store. If there are too many, one that has not
 * been asked for BACKUP_SILENCE_S gives way. Errors: RD_EEXIST (none does), RD_ENOMEM. */
enum rd_err change_stream_open(struct store *store, struct change_stream **out);

/* Makes a cut. Errors, after which the stream is of no more use: RD_ETOOBIG (BACKUP_BACKLOG_BYTES
 * were waiting), RD_ECLOSED (it has given way), RD_ECORRUPT (the store has lost rows, which is a
 * change without a commit), RD_EPROTO (rows of the last cut were left), RD_ENOMEM. */
enum rd_err change_stream_cut(struct change_stream *stream, struct change_cut *out);

/* The next bytes of the cut's rows, which may end within a row; empty: there are no more. They are
 * borrowed until the stream is asked again, or the store commits. Errors: as change_stream_cut. */
enum rd_err change_stream_read(struct change_stream *stream, struct resp_slice *out);

/* Closes and frees. NULL is fine. */
void change_stream_close(struct change_stream *stream);

#endif
