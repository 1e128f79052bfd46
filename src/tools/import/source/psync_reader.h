/* What Redis sends after PSYNC, taken apart however it is cut into pieces:
 *
 *     +CONTINUE [ID]          then the replication stream
 *     +FULLRESYNC ID OFFSET   then a snapshot, then the replication stream
 *     -ERROR
 *
 * A snapshot is "$LENGTH" and so many bytes, or "$EOF:MARK" and all bytes up to the same mark of 40
 * characters. While the server prepares it, it sends empty lines. */
#ifndef RD_TOOLS_IMPORT_SOURCE_PSYNC_READER_H
#define RD_TOOLS_IMPORT_SOURCE_PSYNC_READER_H

#include "resp/slice.h"

#define PSYNC_ID_BYTES 40 /* of a replication id, and of a mark */

enum psync_event {
    PSYNC_MORE,         /* the rest can be read only with more bytes behind it */
    PSYNC_REFUSED,      /* the bytes are the server's error */
    PSYNC_MALFORMED,    /* nothing more can be read */
    PSYNC_CONTINUED,    /* `id` is set, if the server has named one */
    PSYNC_FULL,         /* `id` and `offset` are set */
    PSYNC_SNAPSHOT,     /* the bytes are the next ones of the snapshot */
    PSYNC_SNAPSHOT_END, /* the bytes are its last ones, perhaps none */
    PSYNC_STREAM        /* the bytes are the next ones of the stream */
};

/* Zeroed: PSYNC has just been sent. */
struct psync_reader {
    char id[PSYNC_ID_BYTES + 1];
    uint64_t offset; /* of the replication stream, when the snapshot was taken */
    /* The rest is private. */
    enum {
        PSYNC_AT_REPLY,
        PSYNC_AT_HEADER,
        PSYNC_IN_SIZED,
        PSYNC_IN_MARKED,
        PSYNC_IN_STREAM
    } state;
    uint64_t left_bytes;
    uint8_t mark[PSYNC_ID_BYTES];
};

/* Reads the next event from the beginning of `*in`, and moves that behind what it has used.
 * `*bytes` borrows from it. */
enum psync_event psync_reader_next(struct psync_reader *reader, struct resp_slice *in,
                                   struct resp_slice *bytes);

#endif
