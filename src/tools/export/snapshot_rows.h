/* Turns the rows of a snapshot (store/backup/backup_row.h) into the keys of a transfer, as DUMP and
 * PEXPIRETIME would give them. */
#ifndef RD_TOOLS_EXPORT_SNAPSHOT_ROWS_H
#define RD_TOOLS_EXPORT_SNAPSHOT_ROWS_H

#include "base/arena.h"
#include "base/hash_table.h"
#include "replication/values/truncations.h"
#include "tools/transfer/transfer_sources.h"

/* Begins zeroed but for the first three fields. */
struct snapshot_rows {
    struct server_source *source; /* borrowed */
    uint32_t database;            /* its real number; other keys in its slot are passed over */
    uint64_t now_ms;              /* what has expired by then is left out */
    struct buf heads;             /* rows that wait for their nodes */
    /* The rest is private. */
    struct truncations truncations;
    struct hash_table nodes;
    struct arena node_bytes;
    struct buf payload;
    struct buf unread; /* a struct reply with the name of each key that has to be asked for */
    struct arena unread_names;
};

/* Keys up to this stamp were flushed; 0: none was. */
void snapshot_rows_truncate(struct snapshot_rows *rows, uint64_t stamp);

/* Hands the keys of a sequence of object rows to the transfer, but appends heads with nodes to
 * `heads`. Errors: RD_ECORRUPT (these are no rows), RD_ENOMEM. */
enum rd_err snapshot_rows_hand(struct snapshot_rows *rows, struct resp_slice sequence);

/* The first of `heads`, at least one, whose nodes have about `tree_bytes`. Borrowed from these. */
struct resp_slice snapshot_rows_first_heads(const struct snapshot_rows *rows, uint64_t tree_bytes);

/* Copies a sequence of their nodes. Errors: as snapshot_rows_hand. */
enum rd_err snapshot_rows_add_nodes(struct snapshot_rows *rows, struct resp_slice sequence);

/* Hands the keys in the first `len` bytes of `heads`, and drops these and all nodes. Error:
 * RD_ENOMEM. */
enum rd_err snapshot_rows_hand_heads(struct snapshot_rows *rows, size_t len);

/* When the stream has ended: asks the source for the keys that could not be read, since they are
 * damaged at that replica, or still as release 0.2.0 has stored them. */
void snapshot_rows_hand_unread(struct snapshot_rows *rows);

/* Frees what it owns. */
void snapshot_rows_free(struct snapshot_rows *rows);

#endif
