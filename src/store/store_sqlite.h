/* The sqlite engine: all rows in one SQLite database that people can query; see
 * doc/reference/sqlite.md.
 *
 * A commit is one transaction, made inside the call. Each row has a checksum, which is verified
 * whenever it is read. Others open a store through open.h. */
#ifndef RD_STORE_STORE_SQLITE_H
#define RD_STORE_STORE_SQLITE_H

#include <stdio.h>

#include "store/conf.h"
#include "store/store.h"

/* While this file is in the folder, the next start copies what can be read into a new database. */
#define SQLITE_REBUILD_MARK "data.db.rebuild"

/* As store_open. Reads every row once, to count keys and leaves. */
enum rd_err store_sqlite_open(const struct store_conf *conf, struct store **out,
                              char reason[STORE_REASON_BYTES]);

/* As store_check: SQLite's own check of pages and indexes, and the checksum of each row. */
uint64_t store_sqlite_check(const char *dir, FILE *report);

/* Reads one row of a store that is not open in this process. `running`: a node has it open. `*out`:
 * a new reference. Errors: RD_ENOTFOUND, RD_ECORRUPT, and as store_open. */
enum rd_err store_sqlite_peek(const char *dir, bool running, const struct store_key *at,
                              struct blob **out);

#endif
