/* The link of a replica to Redis or Valkey. A thread of its own receives the snapshot and the
 * replication stream into a temporary file, the *spool*, so the server never has to buffer what
 * the reader is too slow for. When the link breaks, the thread connects again and continues at its
 * offset. If the server cannot continue there, a new snapshot begins a new *generation*.
 *
 * Spools have no name, and are in $TMPDIR, or else /var/tmp. Offsets are those of the server's
 * replication stream. All functions are for one thread. */
#ifndef RD_TOOLS_IMPORT_SOURCE_REPLICA_LINK_H
#define RD_TOOLS_IMPORT_SOURCE_REPLICA_LINK_H

#include "tools/connection.h"
#include "tools/import/source/psync_reader.h"

struct replica_state {
    uint64_t generation;         /* how many snapshots have arrived in full */
    char id[PSYNC_ID_BYTES + 1]; /* the server's replication id */
    uint64_t received_offset;    /* the stream of this generation is spooled up to here */
    uint64_t snapshot_ms;        /* monotonic time before this generation's snapshot was taken */
    uint64_t arriving_bytes;     /* of a snapshot that is not complete yet */
    uint64_t resumes;            /* how often it has continued at its offset */
    bool is_streaming;
    bool has_ended;  /* for good: the first try has failed, or no snapshot can be had or kept */
    char error[512]; /* why the link is down; empty while it is up */
};

struct replica_link; /* opaque */

/* Starts the thread. Borrows `options`. NULL: there is no memory or no thread. */
struct replica_link *replica_link_open(const struct connection_options *options);

/* Ends the thread, frees and nulls. NULL is fine. */
void replica_link_close(struct replica_link **link);

/* A copy of the state. */
struct replica_state replica_link_state(struct replica_link *link);

/* Begins to read the newest generation, of which there must be one. Maps its snapshot, for
 * transfer_unmap, and returns its state; the stream begins at `*offset`. False: errno says why. */
bool replica_link_begin(struct replica_link *link, struct replica_state *state,
                        struct resp_slice *snapshot, uint64_t *offset);

/* Appends the next `len` bytes of that generation's stream, which must have been received, and
 * frees the disk space of all before them. False: errno says why. */
bool replica_link_read(struct replica_link *link, size_t len, struct buf *out);

/* Lets the server know that its stream has been applied up to `offset`. */
void replica_link_acknowledge(struct replica_link *link, uint64_t offset);

/* Has the thread ask for a new snapshot. */
void replica_link_restart(struct replica_link *link);

#endif
