/* Finds the libraries of functions for which another server would refuse a whole RDB file. */
#ifndef RD_TOOLS_TRANSFER_LIBRARY_FIT_H
#define RD_TOOLS_TRANSFER_LIBRARY_FIT_H

#include "base/buf.h"
#include "resp/slice.h"

/* For one file. Begins zeroed, but for the first field. */
struct library_fit {
    bool has_server_name; /* the server calls its table `server` as well as `redis`, as Valkey */
    struct buf functions; /* private: the names of those in the file */
};

/* Loads a library as that server would. Sets `*flaw` to why it cannot be added to the file, in
 * static storage, or to NULL: then it counts as added. Error: RD_ENOMEM. */
enum rd_err library_fit_add(struct library_fit *fit, struct resp_slice code, const char **flaw);

/* Frees what it owns. */
void library_fit_free(struct library_fit *fit);

#endif
