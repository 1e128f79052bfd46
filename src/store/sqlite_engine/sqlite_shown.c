/* What the sqlite engine writes for people; see sqlite_shown.h. */
#include "store/sqlite_engine/sqlite_shown.h"

#include "replication/values/counter.h"
#include "replication/values/lifetime.h"
#include "replication/version/hlc.h"
#include "store/common/sqlite_file.h"

enum rd_err shown_prepare(struct shown_tables *tables, sqlite3 *db) {
    static const char *const sql[SHOWN_STATEMENTS] = {
        "SELECT sort, checksum FROM element_rows WHERE object = ?1 ORDER BY sort",
        "REPLACE INTO element_rows VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
        "DELETE FROM element_rows WHERE object = ?1 AND sort = ?2",
        ("REPLACE INTO sibling_rows (object, sort, number, written_ms, element, value, type)"
         " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"),
        "DELETE FROM sibling_rows WHERE object = ?1",
        ("INSERT INTO branch_rows VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE"
         " SET (tree, children) = (?2, ?3) WHERE (tree, children) IS NOT (?2, ?3)"),
        "DELETE FROM branch_rows WHERE object = ?1"};
    enum rd_err err = RD_OK;
    for (int i = 0; i < SHOWN_STATEMENTS && err == RD_OK; i++) {
        err = sqlite_file_prepare(db, &tables->stmts[i], sql[i]);
    }
    return err;
}

/* ---- reading an object ----------------------------------------------------------------------- */

/* True of a string that can be read and is not what clients see. */
static bool has_lost(const struct shown *shown, const struct lifetimes *lifetimes,
                     const struct sibling *sibling) {
    return sibling->kind == KIND_STRING && sibling != shown->winner &&
           !lifetime_is_over(lifetimes, sibling, shown->wall_ms);
}

enum rd_err shown_read(struct blob *row, uint64_t wall_ms, struct shown *out) {
    static const struct sibling lone_string = {.kind = KIND_STRING};
    struct object *object = &out->object;
    struct object_glance glance;
    /* Most objects are one string that never expires, and need not be decoded. */
    if (object_glance(row->bytes, row->len, UINT64_MAX, &glance) == RD_OK && glance.found &&
        glance.count == 1) {
        out->winner = &lone_string;
        out->value = glance.value;
        return RD_OK;
    }
    enum rd_err err = object_decode_blob(row, false, object);
    err = err == RD_OK ? counter_fold_string(object, wall_ms) : err;
    if (err != RD_OK || (out->winner = object_winner(object, wall_ms)) == NULL) {
        return err == RD_ENOMEM ? err : RD_OK;
    }
    out->wall_ms = wall_ms;
    if (out->winner->kind == KIND_STRING) {
        out->value = (struct resp_slice){out->winner->value->bytes, out->winner->value->len};
        out->expires_ms = out->winner->expires_ms;
    } else {
        out->expires_ms = collection_expires_ms(object->collection);
    }
    if (object->collection != NULL) {
        shown_read_root(out);
    }
    if (object->count > (object->collection == NULL)) {
        const struct lifetimes lifetimes = lifetimes_of(object);
        for (uint32_t i = 0; i < object->count; i++) {
            out->siblings += has_lost(out, &lifetimes, &object->siblings[i]);
        }
    }
    return RD_OK;
}

void shown_free(struct shown *shown) {
    object_free(&shown->object);
}

/* ---- columns --------------------------------------------------------------------------------- */

/* ---- elements and siblings ------------------------------------------------------------------- */

static enum rd_err write_siblings(struct shown_tables *tables, const struct shown *shown) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_SIBLING];
    const struct lifetimes lifetimes = lifetimes_of(&shown->object);
    enum rd_err err = sqlite_file_finish(tables->stmts[SHOWN_DROP_SIBLINGS], SQLITE_OK);
    for (uint32_t i = 0; shown->siblings > 0 && i < shown->object.count && err == RD_OK; i++) {
        const struct sibling *sibling = &shown->object.siblings[i];
        if (has_lost(shown, &lifetimes, sibling)) {
            const struct element element = {.value = {sibling->value->bytes, sibling->value->len}};
            sqlite3_bind_int64(put, 3, i);
            sqlite_file_bind_time(put, 4, hlc_wall_ms(sibling->stamp));
            sqlite3_bind_text(put, 7, kind_name((enum kind)sibling->kind), -1, SQLITE_STATIC);
            err = shown_put_part(tables, put, KIND_STRING, element.name, &element);
        }
    }
    return err;
}

enum rd_err shown_write_parts(struct shown_tables *tables, int64_t id, const struct shown *shown) {
    for (int i = 0; i < SHOWN_STATEMENTS; i++) {
        sqlite3_bind_int64(tables->stmts[i], 1, id);
    }
    enum rd_err err = write_siblings(tables, shown);
    return err == RD_OK ? shown_write_node(tables, shown) : err;
}
