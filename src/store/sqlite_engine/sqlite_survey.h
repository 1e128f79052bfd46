/* Looking through all rows of the sqlite engine: to count them at a start, and to save what can be
 * read of a damaged database. */
#ifndef RD_STORE_SQLITE_ENGINE_SQLITE_SURVEY_H
#define RD_STORE_SQLITE_ENGINE_SQLITE_SURVEY_H

#include <stdio.h>

#include "store/sqlite_engine/sqlite_rows.h"
#include "store/store_engine.h"

/* While this file is in the folder, the next start copies what can be read into a new database. */
#define SQLITE_REBUILD_MARK "data.db.rebuild"

/* Opens the database in conf->dir, whose lock the caller holds, and counts its live keys and leaves
 * into `store`. If it is damaged, or marked so, it is replaced first by a copy of the rows that can
 * be read. Close `rows` also on error. Errors as store_open; `reason` may stay as it was. */
enum rd_err survey_open(struct sqlite_rows *rows, const struct store_conf *conf,
                        struct store *store, char reason[STORE_REASON_BYTES]);

/* Leaves SQLITE_REBUILD_MARK in `dir`. False: it could not be made. */
bool survey_mark_damaged(const char *dir);

/* As store_check: SQLite's own check of pages and indexes, and the checksum of each row. */
uint64_t store_sqlite_check(const char *dir, FILE *report);

#endif
