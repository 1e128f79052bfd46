/* Joins the writes of one COMMIT to SQLite's write-ahead log.
 *
 * SQLite makes two system calls for each page, which is a third of what a small row costs. This
 * stands between a connection and its log file and passes the same bytes on in large pieces. The
 * connection must have synchronous=FULL: its request to sync is what tells that the commit is
 * complete, before any reader may look for it. */
#ifndef RD_STORE_SQLITE_ENGINE_WAL_GATHER_H
#define RD_STORE_SQLITE_ENGINE_WAL_GATHER_H

#include <sqlite3.h>
#include <stdint.h>

#include "base/err.h"

#define WAL_GATHER_BYTES (64 << 10) /* SQLite's own file system takes less than 128 KB at once */

/* Private to wal_gather.c. */
struct wal_gather {
    sqlite3_io_methods methods; /* first: the file points here */
    const sqlite3_io_methods *real;
    bool gathering, syncs;
    bool new_header;  /* the log has just started over */
    sqlite3_int64 at; /* where `bytes` belong */
    int len;
    uint8_t bytes[WAL_GATHER_BYTES];
};

/* Puts the zeroed `gather`, which must outlive `db`, in front of its log. Error: RD_EIO. */
enum rd_err wal_gather_attach(struct wal_gather *gather, sqlite3 *db);

/* Runs the statement COMMIT. Unless it `syncs`, the log is only handed to the system, as with
 * synchronous=NORMAL. Errors as sqlite_file_error. */
enum rd_err wal_gather_commit(struct wal_gather *gather, sqlite3_stmt *commit, bool syncs);

#endif
