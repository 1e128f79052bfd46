/* The rows of a store in the tables of sqlite_schema.h: one connection, and its statements.
 *
 * An object is stored once: the value that clients see is cut out of its bytes and has a column of
 * its own. Errors are those of sqlite_file_error unless a function says otherwise. */
#ifndef RD_STORE_SQLITE_ENGINE_SQLITE_ROWS_H
#define RD_STORE_SQLITE_ENGINE_SQLITE_ROWS_H

#include "store/common/batch.h"
#include "store/common/conf.h"
#include "store/common/sqlite_file.h"
#include "store/sqlite_engine/sqlite_shown.h"

#define ROWS_PAGE_BYTES 1024
#define ROWS_FIRST_FORMAT (SQLITE_FILE_ROWS_OFFSET + SQLITE_FILE_FORMAT) /* that of level 0 */

/* Statements of each space. */
enum {
    ROWS_AT,       /* rows of place ?1 */
    ROWS_BEHIND,   /* rows behind the address ?1 ?2 ?3, up to place ?4 */
    ROWS_BY_ID,    /* rows with an id above ?1, without an index */
    ROWS_IN_INDEX, /* id and address of all rows, from the index alone */
    ROWS_FIND,
    ROWS_UPDATE,
    ROWS_INSERT,
    ROWS_DELETE,
    ROWS_STATEMENTS
};

/* A zeroed struct is a closed one. */
struct sqlite_rows {
    sqlite3 *db;
    sqlite3_stmt *stmts[STORE_SPACES][ROWS_STATEMENTS];
    sqlite3_stmt *due; /* objects behind the address ?1 ?2 ?3 at due time ?4, due by ?5 */
    struct shown_tables shown;
    struct known_id *known; /* owned; NULL unless the file is served */
    struct buf rest;        /* owned: the object that was written last, without its value */
};

struct sqlite_row {
    int64_t id;
    struct store_key at;  /* borrowed from the statement until its next step */
    struct row_value now; /* value: a reference; NULL if the row is damaged */
};

/* The name of a space's table; static storage. */
const char *rows_table(enum store_space space);

/* Describes the file `name` in conf->dir for sqlite_file_open; borrows from both. */
struct sqlite_file_spec rows_spec(const struct store_conf *conf, const char *name);

/* Opens that file. Close with rows_close, also on error. Errors as store_open. */
enum rd_err rows_open(struct sqlite_rows *rows, const struct store_conf *conf, const char *name,
                      enum sqlite_file_use use, char reason[STORE_REASON_BYTES]);
void rows_close(struct sqlite_rows *rows);

/* In the open transaction: gives the database the format of `level`, which is not below its own,
 * and the tables and views of that. */
enum rd_err rows_put_level(struct sqlite_rows *rows, unsigned level);

/* Binds place, key and sub as parameters 1 to 3; `at` must outlive the steps. Returns SQLite's
 * result. */
int rows_bind(sqlite3_stmt *stmt, const struct store_key *at);

/* Steps a statement that returns rows. RD_ENOTFOUND: there are no more. The caller resets it. */
enum rd_err rows_next(sqlite3_stmt *stmt, enum store_space space, struct sqlite_row *out);

/* One row; `out->value` is a new reference. Also RD_ENOTFOUND and RD_ECROWDED, as store.h says. If
 * the row is damaged that is RD_OK, with a zeroed `*out`. */
enum rd_err rows_get(struct sqlite_rows *rows, const struct store_key *at, struct row_value *out);

/* Puts `count` rows, or erases those without a value, in the open transaction. */
enum rd_err rows_put(struct sqlite_rows *rows, const struct batch_row *batch, size_t count);

#endif
