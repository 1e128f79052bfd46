/* Finding damage in SQLite's write-ahead log.
 *
 * SQLite takes a damaged frame for the end of the log and drops the commits behind it. That is
 * right after a power failure, unless those commits had been synced. So each commit that is synced
 * also counts itself in the table synced_commits, and the count reaches the log as plain text. If
 * the log has a count that is two or more above the one that SQLite has recovered, then the commit
 * in between was on disk, was acknowledged, and is lost.
 *
 * A missing log proves nothing, since any program that closes the database last copies the log back
 * and removes it. So the first commit after a start or a checkpoint is always synced, and its mark
 * is then noted in a file. A database with a lower count than that has lost its log. */
#ifndef RD_STORE_SQLITE_ENGINE_SQLITE_SYNCED_H
#define RD_STORE_SQLITE_ENGINE_SQLITE_SYNCED_H

#include "store/common/sqlite_file.h"

#define SYNCED_FILE "data.synced"

/* A mark is a random prefix, which clients cannot put into their values since they don't know it,
 * and the count twice, so that a damaged count is not believed. */
#define SYNCED_SCHEMA                                                                              \
    "CREATE TABLE synced_commits (count INTEGER, mark TEXT);\n"                                    \
    "INSERT INTO synced_commits VALUES (0, hex(randomblob(8)));\n"
#define SYNCED_COUNT_ONE                                                                           \
    "UPDATE OR FAIL synced_commits SET count = count + 1,"                                         \
    " mark = printf('%.16s%016d%016d', mark, count + 1, count + 1)"

/* Looks through the log of `db`, whose pages have `page_bytes` and which has committed nothing
 * since it was opened. `*out`: synced commits are lost. Then closing `db` leaves its files as they
 * are. Errors: RD_EIO, and as sqlite_file_error. */
enum rd_err synced_look(sqlite3 *db, size_t page_bytes, bool *out);

/* After a synced commit: notes its mark in `dir`. If that fails, or does not reach the disk, the
 * only harm is that synced_is_behind may miss a loss. */
void synced_note(sqlite3 *db, const char *dir);

/* True if the note in `dir` is about `db`, which lacks that commit. Then closing `db` leaves its
 * files as they are. */
bool synced_is_behind(sqlite3 *db, const char *dir);

#endif
