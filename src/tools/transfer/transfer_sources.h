/* Where the keys and libraries of a transfer (transfer.h) come from: a file or a running server. */
#ifndef RD_TOOLS_TRANSFER_TRANSFER_SOURCES_H
#define RD_TOOLS_TRANSFER_TRANSFER_SOURCES_H

#include "tools/transfer/transfer.h"

struct server_source;

/* Hands the keys of the selected database in a way of its own. False: it has handed none, and they
 * are to be read with SCAN and DUMP. */
typedef bool transfer_snapshot_fn(struct server_source *source);

/* A running server that is being read. Begins zeroed but for the first three fields. */
struct server_source {
    struct transfer *transfer;                /* borrowed */
    const struct connection_options *options; /* borrowed */
    transfer_snapshot_fn *hand_snapshot;      /* may be NULL */
    struct connection *connection;
    bool has_times;    /* it knows PEXPIRETIME, as Redis does from 7.0 on; else PTTL is asked */
    uint64_t asked_ms; /* the wall-clock time at which the keys at hand were asked for */
    uint64_t db;
    uint64_t seen, expected; /* keys */
};

/* The sources: they hand all that they have to the destination, until the transfer stops. */
void transfer_from_file(struct transfer *transfer, const char *path);
void transfer_from_server(struct server_source source);

/* The same for the libraries and one database of a server, whose keys are handed as of 0. */
void transfer_from_database(struct server_source source, const char *number);

/* The same for some keys of the selected database. `names` is as a reply to SCAN has them. */
void transfer_keys_from(struct server_source *source, const struct reply *names);

/* The same for only the libraries of a server. */
void transfer_libraries_from(struct transfer *transfer, struct connection *connection);

struct rdb_file;

/* The same for an RDB file that has been opened. `name` is for errors. */
void transfer_from_rdb(struct transfer *transfer, const char *name, struct rdb_file file);

/* Maps a file, which may be empty, until transfer_unmap. False: the transfer has stopped. */
bool transfer_map(struct transfer *transfer, const char *path, struct resp_slice *out);
void transfer_unmap(struct resp_slice bytes);

#endif
