/* What the catalogue keeps of a table with runs; see catalogue_runs.h.
 *
 * A merge writes nothing where the table before it has an index. So a unit names one run, from the
 * transaction that adds it to the one that drops it. */
#include "store/table/catalogue_runs.h"

#include <stdio.h>

#include "base/hash.h"
#include "store/table/manifest.h"

#define RUNS "runs"
#define MANIFEST "manifest"
#define MANIFEST_ID (-1)
#define COLUMNS "(id INTEGER PRIMARY KEY, checksum INTEGER NOT NULL, bytes BLOB NOT NULL);"
#define SQL_BYTES 100

static enum rd_err put(sqlite3 *db, const char *table, long long id, const struct buf *value) {
    char sql[SQL_BYTES];
    sqlite3_stmt *stmt = NULL;
    (void)snprintf(sql, sizeof sql, "REPLACE INTO %s VALUES(%lld, ?1, ?2)", table, id);
    enum rd_err err = sqlite_file_prepare(db, &stmt, sql);
    if (err == RD_OK) {
        sqlite3_bind_int64(stmt, 1, (sqlite3_int64)hash_xxh64(buf_data(value), buf_len(value), 0));
        err = sqlite_file_finish(stmt, sqlite_file_bind(stmt, 2, buf_data(value), buf_len(value)));
    }
    sqlite3_finalize(stmt);
    return err;
}

/* Replaces what `out` has. RD_ECORRUPT also if the row is missing. */
static enum rd_err get(sqlite3 *db, const char *table, long long id, struct buf *out) {
    char sql[SQL_BYTES];
    sqlite3_stmt *stmt = NULL;
    (void)snprintf(sql, sizeof sql, "SELECT checksum, bytes FROM %s WHERE id=%lld", table, id);
    buf_truncate(out, 0);
    enum rd_err err = sqlite_file_prepare(db, &stmt, sql);
    err = err == RD_OK ? sqlite_file_next(stmt) : err;
    if (err == RD_OK) {
        const struct resp_slice bytes = sqlite_file_column(stmt, 1);
        err = hash_xxh64(bytes.data, bytes.len, 0) == (uint64_t)sqlite3_column_int64(stmt, 0)
                  ? buf_append(out, bytes.data, bytes.len)
                  : RD_ECORRUPT;
    }
    sqlite3_finalize(stmt);
    return err == RD_ENOTFOUND ? RD_ECORRUPT : err;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Unless it is there, which the statement `find` says. */
static enum rd_err put_index(sqlite3 *db, sqlite3_stmt *find, const struct sorted_run *run) {
    sqlite3_bind_int64(find, 1, run->index.unit);
    enum rd_err err = sqlite_file_next(find);
    sqlite3_reset(find);
    if (err != RD_ENOTFOUND) {
        return err;
    }
    struct buf index = {0};
    err = run_encode(run, &index);
    err = err == RD_OK ? put(db, RUNS, run->index.unit, &index) : err;
    buf_free(&index);
    return err;
}

static enum rd_err put_indexes(sqlite3 *db, const struct sections *sections) {
    sqlite3_stmt *find = NULL;
    enum rd_err err = sqlite_file_prepare(db, &find, "SELECT id FROM " RUNS " WHERE id=?1");
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count && err == RD_OK; n++) {
            err = put_index(db, find, sections->all[i].runs[n]);
        }
    }
    sqlite3_finalize(find);
    return err;
}

static enum rd_err drop_other_indexes(sqlite3 *db, const struct sections *sections) {
    struct buf sql = {0};
    enum rd_err err = buf_printf(&sql, "DELETE FROM " RUNS " WHERE id NOT IN (%d", MANIFEST_ID);
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count && err == RD_OK; n++) {
            err = buf_printf(&sql, ",%u", sections->all[i].runs[n]->index.unit);
        }
    }
    err = err == RD_OK ? buf_append(&sql, ")", sizeof ")") : err;
    err = err == RD_OK ? sqlite_file_run(db, (const char *)buf_data(&sql)) : err;
    buf_free(&sql);
    return err;
}

static enum rd_err put_all(sqlite3 *db, const struct sections *sections) {
    struct buf manifest = {0};
    enum rd_err err = manifest_encode(sections, &manifest);
    err = err == RD_OK ? drop_other_indexes(db, sections) : err;
    err = err == RD_OK ? put(db, MANIFEST, MANIFEST_ID, &manifest) : err;
    err = err == RD_OK ? put_indexes(db, sections) : err;
    err = err == RD_OK ? put(db, RUNS, MANIFEST_ID, &manifest) : err;
    buf_free(&manifest);
    return err;
}

enum rd_err catalogue_put_runs(struct catalogue *catalogue, const struct sections *sections) {
    static const char make[] = "CREATE TABLE " MANIFEST COLUMNS "CREATE TABLE " RUNS COLUMNS;
    static const char drop[] = "DROP TABLE " MANIFEST "; DROP TABLE " RUNS;
    const bool has_runs = sections->count > 0;
    const bool has_due_list = sections_have_due_list(sections);
    struct catalogue_format format;
    enum rd_err err = catalogue_format(catalogue, &format);
    if (err == RD_OK && has_runs != format.has_runs) {
        err = sqlite_file_run(catalogue->db, has_runs ? make : drop);
    }
    if (err == RD_OK && (has_runs != format.has_runs || has_runs != format.is_dense ||
                         has_due_list != format.has_due_list)) {
        format.has_due_list = has_due_list;
        format.has_runs = format.is_dense = has_runs;
        err = catalogue_put_format(catalogue, format);
    }
    return err == RD_OK && has_runs ? put_all(catalogue->db, sections) : err;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct reading {
    sqlite3 *db;
    int fd;
    struct block_room room;
    struct buf copy;
};

static enum rd_err get_index(struct reading *r, const struct block_ref *index,
                             struct block_reader *out) {
    enum rd_err err = get(r->db, RUNS, index->unit, &r->copy);
    if (err == RD_OK && buf_len(&r->copy) != index->bytes) {
        return RD_ECORRUPT;
    }
    return err == RD_OK ? block_open(index, STORE_OBJECTS, buf_data(&r->copy), &r->room, out) : err;
}

static enum rd_err read_run(void *arg, const struct block_ref *index, struct sorted_run **out) {
    struct reading *r = arg;
    struct block_reader block;
    enum rd_err err = block_read(r->fd, index, STORE_OBJECTS, true, &r->room, &block);
    const bool is_damaged = err == RD_ECORRUPT || err == RD_EIO;
    err = is_damaged ? get_index(r, index, &block) : err;
    err = err == RD_OK ? run_decode(block.at, (size_t)(block.end - block.at), out) : err;
    if (err == RD_OK) {
        (*out)->is_damaged = is_damaged;
    }
    return err;
}

/* Leaves `out` empty if the table is flat. The format has no checksum, and a wrong one would make
 * all objects free room: so the tables have to agree with it. */
static enum rd_err get_manifest(struct catalogue *catalogue, struct buf *out) {
    static const char count[] = "SELECT count(*) FROM sqlite_master WHERE name='" RUNS "'";
    struct catalogue_format format;
    sqlite3_int64 tables = 0;
    enum rd_err err = catalogue_format(catalogue, &format);
    err = err == RD_OK ? sqlite_file_number(catalogue->db, count, &tables) : err;
    if (err == RD_OK && format.has_runs != (tables > 0)) {
        return RD_ECORRUPT;
    }
    if (err != RD_OK || !format.has_runs) {
        return err;
    }
    err = get(catalogue->db, MANIFEST, MANIFEST_ID, out);
    return err == RD_ECORRUPT || err == RD_EIO ? get(catalogue->db, RUNS, MANIFEST_ID, out) : err;
}

enum rd_err catalogue_runs(struct catalogue *catalogue, int fd, bool salvage,
                           struct sections *out) {
    struct reading r = {.db = catalogue->db, .fd = fd};
    const struct manifest_source source = {read_run, &r, salvage};
    struct buf manifest = {0};
    enum rd_err err = get_manifest(catalogue, &manifest);
    if (err == RD_OK) {
        err = manifest_decode(buf_data(&manifest), buf_len(&manifest), &source, out);
    }
    buf_free(&manifest);
    buf_free(&r.copy);
    block_room_free(&r.room);
    return err;
}

size_t catalogue_bad_copies(struct catalogue *catalogue, int fd, const struct sections *sections) {
    struct reading r = {.db = catalogue->db, .fd = fd};
    struct block_reader block;
    size_t bad = 0;
    if (sections->count > 0) {
        bad += get(r.db, MANIFEST, MANIFEST_ID, &r.copy) != RD_OK;
        bad += get(r.db, RUNS, MANIFEST_ID, &r.copy) != RD_OK;
    }
    for (size_t i = 0; i < sections->count; i++) {
        for (unsigned n = 0; n < sections->all[i].count; n++) {
            const struct block_ref *index = &sections->all[i].runs[n]->index;
            bad += block_read(fd, index, STORE_OBJECTS, true, &r.room, &block) != RD_OK;
            bad += get_index(&r, index, &block) != RD_OK;
        }
    }
    buf_free(&r.copy);
    block_room_free(&r.room);
    return bad;
}
