/* Where the keys and libraries of a transfer (transfer.h) come from: a file or a running server. */
#ifndef RD_TOOLS_TRANSFER_TRANSFER_SOURCES_H
#define RD_TOOLS_TRANSFER_TRANSFER_SOURCES_H

#include "tools/transfer/transfer.h"

/* The sources: they hand all that they have to the destination, until the transfer stops. */
void transfer_from_file(struct transfer *transfer, const char *path);
void transfer_from_server(struct transfer *transfer, const struct connection_options *options);

/* The same for the libraries and one database of a server, whose keys are handed as of 0. */
void transfer_from_database(struct transfer *transfer, const struct connection_options *options,
                            const char *number);

/* The same for only the libraries of a server. */
void transfer_libraries_from(struct transfer *transfer, struct connection *connection);

struct rdb_file;

/* The same for an RDB file that has been opened. `name` is for errors. */
void transfer_from_rdb(struct transfer *transfer, const char *name, struct rdb_file file);

/* Maps a file, which may be empty, until transfer_unmap. False: the transfer has stopped. */
bool transfer_map(struct transfer *transfer, const char *path, struct resp_slice *out);
void transfer_unmap(struct resp_slice bytes);

#endif
