/* The sqlite engine: all rows in one SQLite database that people can query; see
 * doc/reference/sqlite.md.
 *
 * A commit is one transaction, made inside the call. Each row has a checksum, which is verified
 * whenever it is read. Others open a store through open.h. */
#ifndef RD_STORE_SQLITE_ENGINE_STORE_SQLITE_H
#define RD_STORE_SQLITE_ENGINE_STORE_SQLITE_H

#include "store/common/conf.h"
#include "store/store.h"

/* As store_open. Reads every row once, to count keys and leaves. */
enum rd_err store_sqlite_open(const struct store_conf *conf, struct store **out,
                              char reason[STORE_REASON_BYTES]);

/* Reads one row of a store that is not open in this process. `running`: a node has it open. `*out`:
 * a new reference. Errors: RD_ENOTFOUND, RD_ECORRUPT, and as store_open. */
enum rd_err store_sqlite_peek(const char *dir, bool running, const struct store_key *at,
                              struct blob **out);

#endif
