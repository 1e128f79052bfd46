/* The rows of a store in SQLite's tables; see sqlite_rows.h. */
#include "store/sqlite_engine/sqlite_rows.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/prefetch.h"
#include "replication/core/level.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/key_order.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "store/sqlite_engine/sqlite_schema.h"
#include "store/sqlite_engine/sqlite_shown.h"
#include "store/sqlite_engine/sqlite_synced.h"

static_assert(DATABASE_SCRIPTS == 16383 && KEY_POSITION_BITS == 49, "the views have these numbers");
static_assert(KIND_HASH == 1 && KIND_SET == 2 && KIND_ZSET == 3 && KIND_LIST == 4 &&
                  KIND_STREAM == 6 && KIND_JSON == 8 && KIND_BLOOM == 9,
              "and these");

#define REST_KEPT_BYTES ((size_t)1 << 20)
#define OPEN_WAIT_MS 3000 /* for a reader that is just recovering or removing the log */

#define COLUMNS "id, place, name, sub, digest, due_ms, live, checksum, cut, replication"
enum { ID, PLACE, NAME, SUB, DIGEST, DUE_MS, LIVE, CHECKSUM, CUT, REPLICATION, VALUE };

/* Parameters have the numbers of these columns, and those of shown_bind follow. ROWS_UPDATE changes
 * a row that has elements or siblings only if WITH_PARTS is true. */
#define SHOWN_COLUMNS ", db, shown_key, type, expires_ms, siblings, value"
#define SHOWN_PARAMETERS ", ?10, ?11, ?12, ?13, ?14, ?15"
enum { FIRST_SHOWN = 10, ID_PARAMETER = 16, WITH_PARTS = 17 };

/* Finding a row in the index takes as long as changing it, so the ids of rows that were written are
 * remembered, by place. That is a guess: the statement checks it. */
#define KNOWN_IDS ((size_t)1 << 19)
struct known_id {
    uint32_t tag, id;
};

#define IS_ROW "place = ?1 AND name = ?2 AND sub = ?3"
#define HAS_PARTS "(coalesce(type, 'string') <> 'string' OR siblings > 0)" /* shown_has_parts */

const char *rows_table(enum store_space space) {
    static const char *const names[STORE_SPACES] = {"objects", "hints", "meta",
                                                    "leaves",  "nodes", "dropped"};
    return names[space];
}

/* To be freed with sqlite3_free. OR FAIL spares SQLite a journal for each statement: after an error
 * the whole transaction is rolled back anyway. */
static char *sql_of(enum store_space space, int statement) {
    const char *table = rows_table(space);
    bool shows = space == STORE_OBJECTS;
    const char *columns = shows ? SHOWN_COLUMNS : "";
    const char *parameters = shows ? SHOWN_PARAMETERS : "";
    const char *has_parts = shows ? HAS_PARTS : space == STORE_NODES ? "1" : "0";
    switch (statement) {
    case ROWS_AT:
        return sqlite3_mprintf("SELECT " COLUMNS ", value FROM %s WHERE place = ?1", table);
    case ROWS_BEHIND:
        return sqlite3_mprintf("SELECT " COLUMNS ", value FROM %s WHERE (place, name, sub) >"
                               " (?1, ?2, ?3) AND place <= ?4 ORDER BY place, name, sub",
                               table);
    case ROWS_BY_ID:
        return sqlite3_mprintf("SELECT " COLUMNS ", value FROM %s WHERE id > ?1 ORDER BY id",
                               table);
    case ROWS_IN_INDEX:
        return sqlite3_mprintf("SELECT id, place, name, sub FROM %s ORDER BY 2, 3, 4", table);
    case ROWS_FIND:
        return sqlite3_mprintf("SELECT id, %s FROM %s WHERE " IS_ROW, has_parts, table);
    case ROWS_UPDATE:
        return sqlite3_mprintf(
            "UPDATE OR FAIL %s SET (digest, due_ms, live, checksum, cut,"
            " replication%s) = (?4, ?5, ?6, ?7, ?8, ?9%s) WHERE id = ?16 AND " IS_ROW
            " AND (?17 OR NOT %s)",
            table, columns, parameters, has_parts);
    case ROWS_INSERT:
        return sqlite3_mprintf("INSERT OR FAIL INTO %s (" COLUMNS "%s)"
                               " VALUES (NULL, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9%s)",
                               table, columns, parameters);
    default:
        return sqlite3_mprintf("DELETE FROM %s WHERE id = ?1", table);
    }
}

/* Runs `sql` if the query `counts` replies 0. */
static enum rd_err run_if_none(sqlite3 *db, const char *counts, const char *sql) {
    sqlite3_int64 count = 0;
    const enum rd_err err = sqlite_file_number(db, counts, &count);
    return err != RD_OK || count > 0 ? err : sqlite_file_run(db, sql);
}

/* Runs `sql` if the database was made by a release without trees, and has not been upgraded. */
static enum rd_err run_if_old(sqlite3 *db, const char *sql) {
    return run_if_none(db, OLD_SCHEMA_COUNT_TREES, sql);
}

enum rd_err rows_put_level(struct sqlite_rows *rows, unsigned level) {
    char sql[40];
    enum rd_err err = level >= LEVEL_TREES ? run_if_old(rows->db, SCHEMA_UPGRADE) : RD_OK;
    if (err == RD_OK && level >= LEVEL_VOTERS) {
        err = run_if_none(rows->db, SCHEMA_COUNT_NEW_VIEWS, SCHEMA_RENEW_VIEWS);
    }
    snprintf(sql, sizeof sql, "PRAGMA user_version=%u", ROWS_FIRST_FORMAT + level);
    return err == RD_OK ? sqlite_file_run(rows->db, sql) : err;
}

static enum rd_err prepare(struct sqlite_rows *rows) {
    enum rd_err err = run_if_old(rows->db, "PRAGMA temp_store=MEMORY;" SCHEMA_TREE_TABLES("TEMP "));
    err = err != RD_OK
              ? err
              : sqlite_file_prepare(
                    rows->db, &rows->due,
                    "SELECT " COLUMNS
                    ", value FROM objects WHERE (due_ms, place, name, sub) > (?4, ?1, ?2, ?3)"
                    " AND due_ms <= ?5 ORDER BY due_ms, place, name, sub");
    for (int space = 0; space < STORE_SPACES; space++) {
        for (int i = 0; i < ROWS_STATEMENTS && err == RD_OK; i++) {
            char *sql = sql_of((enum store_space)space, i);
            err = sql == NULL ? RD_ENOMEM
                              : sqlite_file_prepare(rows->db, &rows->stmts[space][i], sql);
            sqlite3_free(sql);
        }
    }
    return err == RD_OK ? shown_prepare(&rows->shown, rows->db) : err;
}

struct sqlite_file_spec rows_spec(const struct store_conf *conf, const char *name) {
    return (struct sqlite_file_spec){.dir = conf->dir,
                                     .name = name,
                                     .schema = SCHEMA_TABLES SCHEMA_TREE_TABLES("")
                                         SYNCED_SCHEMA SCHEMA_VIEWS,
                                     .vfs = conf->vfs,
                                     .page_bytes = ROWS_PAGE_BYTES,
                                     .format_offset = SQLITE_FILE_ROWS_OFFSET,
                                     .wait_ms = OPEN_WAIT_MS,
                                     .is_in_place = true};
}

enum rd_err rows_open(struct sqlite_rows *rows, const struct store_conf *conf, const char *name,
                      enum sqlite_file_use use, char reason[STORE_REASON_BYTES]) {
    const struct sqlite_file_spec spec = rows_spec(conf, name);
    if (use == SQLITE_FILE_SERVE &&
        (rows->known = calloc(KNOWN_IDS, sizeof *rows->known)) == NULL) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    enum rd_err err = sqlite_file_open(&spec, use, &rows->db, reason);
    if (err == RD_OK && (err = prepare(rows)) != RD_OK) {
        (void)disk_say(err, reason, "cannot read %s/%s: %s", conf->dir, name,
                       sqlite3_errmsg(rows->db));
    }
    return err;
}

void rows_close(struct sqlite_rows *rows) {
    sqlite3_stmt *stmt = NULL;
    while (rows->db != NULL && (stmt = sqlite3_next_stmt(rows->db, NULL)) != NULL) {
        sqlite3_finalize(stmt);
    }
    sqlite_file_close(&rows->db);
    free(rows->known);
    buf_free(&rows->rest);
    buf_free(&rows->shown.id);
    buf_free(&rows->shown.fields);
    *rows = (struct sqlite_rows){0};
}

/* SQLite has no checksums in its database file. This one covers all that the node reads back. */
static int64_t checksum_of(const struct store_key *at, const struct row_value *now) {
    uint64_t seed =
        ((row_hash(at) + now->digest) * hash_factor(0)) ^ (now->due_ms << 1 | now->live);
    return (int64_t)hash_xxh64(now->value->bytes, now->value->len, seed);
}

int rows_bind(sqlite3_stmt *stmt, const struct store_key *at) {
    sqlite3_bind_int64(stmt, PLACE, (int64_t)row_place(at));
    int rc = sqlite_file_bind(stmt, NAME, at->key, at->key_len);
    return rc == SQLITE_OK ? sqlite_file_bind(stmt, SUB, at->sub, at->sub_len) : rc;
}

/* ---- reading --------------------------------------------------------------------------------- */

static struct store_key address_in(sqlite3_stmt *stmt, enum store_space space) {
    struct resp_slice key = sqlite_file_column(stmt, NAME);
    struct resp_slice sub = sqlite_file_column(stmt, SUB);
    uint16_t slot = key_position_slot((uint64_t)sqlite3_column_int64(stmt, PLACE));
    return (struct store_key){space, slot, key.data, key.len, sub.data, sub.len};
}

/* Puts the value back into the object. `*out` is zeroed if the row is damaged. */
static enum rd_err value_in(sqlite3_stmt *stmt, const struct store_key *at, struct row_value *out) {
    bool is_cut = sqlite3_column_type(stmt, CUT) != SQLITE_NULL;
    uint64_t cut = (uint64_t)sqlite3_column_int64(stmt, CUT);
    struct resp_slice rest = sqlite_file_column(stmt, REPLICATION);
    struct resp_slice value = is_cut ? sqlite_file_column(stmt, VALUE) : (struct resp_slice){0};
    struct row_value now = {.digest = (uint64_t)sqlite3_column_int64(stmt, DIGEST),
                            .due_ms = (uint64_t)sqlite3_column_int64(stmt, DUE_MS),
                            .live = sqlite3_column_int64(stmt, LIVE) != 0};
    *out = (struct row_value){0};
    if (sqlite3_errcode(sqlite3_db_handle(stmt)) == SQLITE_NOMEM ||
        blob_alloc(rest.len + value.len, &now.value) != RD_OK) {
        return RD_ENOMEM;
    }
    cut = cut < rest.len ? cut : rest.len;
    memcpy(now.value->bytes, rest.data, cut);
    if (value.len > 0) {
        memcpy(now.value->bytes + cut, value.data, value.len);
    }
    memcpy(now.value->bytes + cut + value.len, rest.data + cut, rest.len - cut);
    if (checksum_of(at, &now) == sqlite3_column_int64(stmt, CHECKSUM)) {
        *out = now;
    } else {
        blob_unref(now.value);
    }
    return RD_OK;
}

enum rd_err rows_next(sqlite3_stmt *stmt, enum store_space space, struct sqlite_row *out) {
    enum rd_err err = sqlite_file_next(stmt);
    if (err != RD_OK) {
        return err;
    }
    *out = (struct sqlite_row){.id = sqlite3_column_int64(stmt, ID), .at = address_in(stmt, space)};
    return sqlite3_column_count(stmt) > VALUE ? value_in(stmt, &out->at, &out->now) : RD_OK;
}

enum rd_err rows_get(struct sqlite_rows *rows, const struct store_key *at, struct row_value *out) {
    sqlite3_stmt *stmt = rows->stmts[at->space][ROWS_AT];
    unsigned others = 0;
    enum rd_err err;
    sqlite3_bind_int64(stmt, PLACE, (int64_t)row_place(at));
    for (; (err = sqlite_file_next(stmt)) == RD_OK; others++) {
        const struct store_key found = address_in(stmt, at->space);
        if (row_same(&found, at) || sqlite3_errcode(rows->db) == SQLITE_NOMEM) {
            err = value_in(stmt, at, out);
            break;
        }
    }
    sqlite3_reset(stmt);
    return err == RD_ENOTFOUND && others >= KEY_POSITION_MOST ? RD_ECROWDED : err;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Where the value stands in the row's bytes, or NULL. Any place with the same bytes will do, so
 * nothing has to be known here about how objects are encoded. */
static const uint8_t *find_value(const struct blob *row, struct resp_slice value) {
    if (value.len == 0) {
        return NULL;
    }
    bool is_inside = (uintptr_t)value.data - (uintptr_t)row->bytes < row->len;
    return is_inside ? value.data : memmem(row->bytes, row->len, value.data, value.len);
}

/* Runs ROWS_UPDATE or ROWS_INSERT. */
static enum rd_err write_row(struct sqlite_rows *rows, sqlite3_stmt *stmt,
                             const struct store_key *at, const struct row_value *now,
                             const struct shown *shown) {
    struct resp_slice rest = {now->value->bytes, now->value->len};
    const uint8_t *value = find_value(now->value, shown->value);
    sqlite3_bind_null(stmt, CUT);
    if (value != NULL) {
        size_t cut = (size_t)(value - rest.data);
        size_t behind = cut + shown->value.len;
        buf_reset(&rows->rest, REST_KEPT_BYTES);
        if (buf_append(&rows->rest, rest.data, cut) != RD_OK ||
            buf_append(&rows->rest, rest.data + behind, rest.len - behind) != RD_OK) {
            return RD_ENOMEM;
        }
        rest = (struct resp_slice){buf_data(&rows->rest), buf_len(&rows->rest)};
        sqlite3_bind_int64(stmt, CUT, (int64_t)cut);
    }
    sqlite3_bind_int64(stmt, DIGEST, (int64_t)now->digest);
    sqlite_file_bind_time(stmt, DUE_MS, now->due_ms);
    sqlite3_bind_int(stmt, LIVE, now->live);
    sqlite3_bind_int64(stmt, CHECKSUM, checksum_of(at, now));
    int rc = rows_bind(stmt, at);
    rc = rc == SQLITE_OK ? sqlite_file_bind(stmt, REPLICATION, rest.data, rest.len) : rc;
    if (rc == SQLITE_OK && at->space == STORE_OBJECTS) {
        rc = shown_bind(stmt, FIRST_SHOWN, at, shown);
    }
    return sqlite_file_finish(stmt, rc);
}

/* Any change of any row: looks first what is there. `*out`: its id. */
static enum rd_err put_carefully(struct sqlite_rows *rows, const struct store_key *at,
                                 const struct row_value *now, const struct shown *shown,
                                 int64_t *out) {
    sqlite3_stmt **stmts = rows->stmts[at->space];
    enum rd_err err = sqlite_file_error(rows->db, rows_bind(stmts[ROWS_FIND], at));
    err = err == RD_OK ? sqlite_file_next(stmts[ROWS_FIND]) : err;
    bool found = err == RD_OK;
    int64_t id = found ? sqlite3_column_int64(stmts[ROWS_FIND], 0) : 0;
    bool had_parts = found && sqlite3_column_int(stmts[ROWS_FIND], 1) != 0;
    sqlite3_reset(stmts[ROWS_FIND]);
    if (!found && (err != RD_ENOTFOUND || now->value == NULL)) {
        return err == RD_ENOTFOUND ? RD_OK : err;
    }
    if (now->value == NULL) {
        err = sqlite_file_finish(stmts[ROWS_DELETE], sqlite3_bind_int64(stmts[ROWS_DELETE], 1, id));
    } else if (found) {
        sqlite3_bind_int64(stmts[ROWS_UPDATE], ID_PARAMETER, id);
        sqlite3_bind_int(stmts[ROWS_UPDATE], WITH_PARTS, true);
        err = write_row(rows, stmts[ROWS_UPDATE], at, now, shown);
    } else {
        err = write_row(rows, stmts[ROWS_INSERT], at, now, shown);
        id = sqlite3_last_insert_rowid(rows->db);
    }
    *out = id;
    return err == RD_OK && (had_parts || shown_has_parts(shown))
               ? shown_write_parts(&rows->shown, at->space == STORE_NODES ? -id : id, shown)
               : err;
}

/* SQLite frees a page when rows are deleted from it, but not when they become shorter. So a
 * tombstone is inserted as a new row, and the page of its value can be used again. */
static enum rd_err put_tombstone(struct sqlite_rows *rows, const struct store_key *at,
                                 const struct row_value *now, const struct shown *shown,
                                 int64_t *out) {
    const enum rd_err err =
        put_carefully(rows, at, &(struct row_value){0}, &(struct shown){0}, out);
    return err == RD_OK ? put_carefully(rows, at, now, shown, out) : err;
}

static struct known_id *known_of(const struct sqlite_rows *rows, const struct batch_row *row) {
    return &rows->known[(row->hash + row->at.space) % KNOWN_IDS];
}

static enum rd_err put_row(struct sqlite_rows *rows, const struct batch_row *row, uint64_t now_ms) {
    const struct store_key *at = &row->at;
    const struct row_value *now = &row->now;
    struct known_id *known = known_of(rows, row);
    uint32_t tag = (uint32_t)(row->hash >> 32);
    struct shown shown = {0};
    const bool dies = now->value != NULL && !now->live && now->due_ms != 0;
    bool done = false;
    enum rd_err err = RD_OK;
    if (at->space == STORE_OBJECTS && now->value != NULL) {
        err = shown_read(now->value, now_ms, &shown);
    } else if (at->space == STORE_NODES) {
        shown_read_node(at, now->value, &shown);
    }
    /* Most writes put one string in the place of another. That takes one statement. */
    if (err == RD_OK && known->tag == tag && now->value != NULL && !dies &&
        !shown_has_parts(&shown)) {
        sqlite3_stmt *update = rows->stmts[at->space][ROWS_UPDATE];
        sqlite3_bind_int64(update, ID_PARAMETER, known->id);
        sqlite3_bind_int(update, WITH_PARTS, false);
        err = write_row(rows, update, at, now, &shown);
        done = sqlite3_changes(rows->db) > 0;
    }
    if (err == RD_OK && !done) {
        int64_t id = 0;
        err = (dies ? put_tombstone : put_carefully)(rows, at, now, &shown, &id);
        *known = (struct known_id){tag, (uint32_t)id};
    }
    shown_free(&shown);
    return err;
}

enum rd_err rows_put(struct sqlite_rows *rows, const struct batch_row *batch, size_t count) {
    uint64_t now_ms = timing_wall_ms();
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (i + 1 < count) {
            prefetch_to_read(known_of(rows, &batch[i + 1]));
            prefetch_to_read(batch[i + 1].now.value);
        }
        err = put_row(rows, &batch[i], now_ms);
    }
    return err;
}
