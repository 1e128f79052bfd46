/* What the sqlite engine writes for people; see sqlite_shown.h. */
#include "store/sqlite_shown.h"

#include "base/hash.h"
#include "base/show.h"
#include "replication/collection/score.h"
#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/database.h"
#include "replication/values/lifetime.h"
#include "replication/values/packed.h"
#include "replication/values/row_elements.h"
#include "replication/values/stream.h"
#include "replication/version/hlc.h"
#include "store/entry_text.h"
#include "store/sqlite_file.h"
#include "store/sqlite_node.h"

#define TEXT_KEPT_BYTES 65536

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

/* True if the sibling can be read and is not what clients see. `*out`: its name and value. The
 * same element, written twice with the same value, is no conflict. */
static bool has_lost(const struct shown *shown, const struct lifetimes *lifetimes,
                     const struct sibling *sibling, struct packed *out) {
    if (sibling->kind == KIND_TTL || lifetime_is_over(lifetimes, sibling, shown->wall_ms)) {
        return false;
    }
    if (sibling->kind == KIND_STRING) {
        *out = (struct packed){.value = {sibling->value->bytes, sibling->value->len}};
        return sibling != shown->winner;
    }
    struct stream_id id;
    if (packed_read(sibling->value, out) != RD_OK ||
        (sibling->kind == KIND_STREAM && !stream_id_of(out->name, &id))) {
        return false; /* readers merge the notes of a stream */
    }
    const struct element *seen = elements_find(&shown->elements, out->name);
    return sibling->kind != shown->winner->kind || seen == NULL ||
           resp_slice_compare(seen->value, out->value) != 0;
}

/* Decodes the object as readers get it: the parts of each counter are added up to one sibling. In a
 * bundle that has each name once there is no conflict to look for. */
static enum rd_err decode(struct blob *row, uint64_t wall_ms, struct object *out) {
    enum rd_err err = object_decode_blob(row, false, out);
    err = err == RD_OK ? counter_fold_string(out, wall_ms) : err;
    bool is_simple = out->collection != NULL ||
                     (out->bundle != NULL && out->bundle->names == out->bundle->count);
    return err != RD_OK || is_simple ? err : counter_fold_elements(out, wall_ms);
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
    enum rd_err err = decode(row, wall_ms, object);
    if (err != RD_OK || (out->winner = object_winner(object, wall_ms)) == NULL) {
        return err == RD_ENOMEM ? err : RD_OK;
    }
    out->wall_ms = wall_ms;
    if (out->winner->kind == KIND_STRING) {
        out->value = (struct resp_slice){out->winner->value->bytes, out->winner->value->len};
        out->expires_ms = out->winner->expires_ms;
    } else if (object->collection != NULL) {
        out->expires_ms = collection_expires_ms(object->collection);
    } else {
        out->expires_ms = lifetime_of_key(object, wall_ms);
        err = row_elements_read(object, out->winner, wall_ms, 0, &out->elements);
    }
    if (object->collection != NULL) {
        shown_read_root(out);
    }
    if (err == RD_OK && object->bundle == NULL && object->count > (object->collection == NULL)) {
        const struct lifetimes lifetimes = lifetimes_of(object);
        struct packed lost;
        for (uint32_t i = 0; i < object->count; i++) {
            out->siblings += has_lost(out, &lifetimes, &object->siblings[i], &lost);
        }
    }
    return err;
}

void shown_free(struct shown *shown) {
    if (shown->winner != NULL && shown->value.data == NULL) {
        elements_free(&shown->elements);
    }
    object_free(&shown->object);
}

/* ---- columns --------------------------------------------------------------------------------- */

/* UTF-8 that a terminal can show, in lines and with tabs. */
static bool is_text(struct resp_slice bytes) {
    if (bytes.data == NULL || show_is_plain(bytes.data, bytes.len)) {
        return true;
    }
    size_t from = 0;
    for (size_t i = 0; i <= bytes.len; i++) {
        if (i == bytes.len || bytes.data[i] == '\n' || bytes.data[i] == '\r' ||
            bytes.data[i] == '\t') {
            if (!show_is_plain(bytes.data + from, i - from)) {
                return false;
            }
            from = i + 1;
        }
    }
    return true;
}

/* The bytes stay as they are. As TEXT they equal a quoted string in a query; but libraries refuse
 * TEXT that is no UTF-8. */
static int bind_bytes(sqlite3_stmt *stmt, int index, struct resp_slice bytes) {
    return is_text(bytes)
               ? sqlite3_bind_text64(stmt, index, bytes.len == 0 ? "" : (const char *)bytes.data,
                                     bytes.len, SQLITE_STATIC, SQLITE_UTF8)
               : sqlite_file_bind(stmt, index, bytes.data, bytes.len);
}

const char *shown_type_name(enum kind kind) {
    static const char *const names[KIND_COUNT] = {
        [KIND_STRING] = "string", [KIND_HASH] = "hash", [KIND_SET] = "set",
        [KIND_ZSET] = "zset",     [KIND_LIST] = "list", [KIND_STREAM] = "stream"};
    return names[kind];
}

static int bind_type(sqlite3_stmt *stmt, int index, const struct sibling *sibling) {
    const char *name = sibling == NULL ? NULL : shown_type_name((enum kind)sibling->kind);
    return sqlite3_bind_text(stmt, index, name, -1, SQLITE_STATIC);
}

int shown_bind(sqlite3_stmt *stmt, int first, const struct store_key *at,
               const struct shown *shown) {
    const struct resp_slice name = {at->key, at->key_len};
    uint32_t db = database_of(name);
    sqlite3_bind_int64(stmt, first, db);
    int rc = db == 0 && is_text(name) ? sqlite3_bind_null(stmt, first + 1)
                                      : bind_bytes(stmt, first + 1, database_shown(name));
    bind_type(stmt, first + 2, shown->winner);
    sqlite_file_bind_time(stmt, first + 3, shown->expires_ms);
    sqlite3_bind_int64(stmt, first + 4, shown->siblings);
    if (rc != SQLITE_OK) {
        return rc;
    }
    return shown->value.data == NULL ? sqlite3_bind_null(stmt, first + 5)
                                     : bind_bytes(stmt, first + 5, shown->value);
}

/* ---- elements and siblings ------------------------------------------------------------------- */

enum rd_err shown_put_part(struct shown_tables *tables, sqlite3_stmt *stmt, enum kind kind,
                           struct resp_slice sort, const struct element *element) {
    struct resp_slice name = element->name;
    struct resp_slice value = element->value;
    if (kind == KIND_STREAM) {
        buf_reset(&tables->id, TEXT_KEPT_BYTES);
        buf_reset(&tables->fields, TEXT_KEPT_BYTES);
        enum rd_err err = entry_text(element, &tables->id, &tables->fields);
        if (err != RD_OK) {
            return err == RD_ENOMEM ? err : RD_OK;
        }
        name = (struct resp_slice){buf_data(&tables->id), buf_len(&tables->id)};
        value = (struct resp_slice){buf_data(&tables->fields), buf_len(&tables->fields)};
    }
    int rc = sqlite_file_bind(stmt, 2, sort.data, sort.len);
    if (rc == SQLITE_OK) {
        rc = kind == KIND_STRING || kind == KIND_LIST ? sqlite3_bind_null(stmt, 5)
                                                      : bind_bytes(stmt, 5, name);
    }
    if (rc == SQLITE_OK && kind == KIND_ZSET && value.len == SCORE_BYTES) {
        rc = sqlite3_bind_double(stmt, 6, score_get(value.data));
    } else if (rc == SQLITE_OK) {
        rc = kind == KIND_SET ? sqlite3_bind_null(stmt, 6) : bind_bytes(stmt, 6, value);
    }
    return sqlite_file_finish(stmt, rc);
}

/* Tells whether the row of an element has to be written again. */
static int64_t checksum_of(const struct elements *elements, const struct element *element) {
    return (int64_t)hash_xxh64(element->value.len == 0 ? "" : (const char *)element->value.data,
                               element->value.len,
                               element->expires_ms * KIND_COUNT + elements->kind);
}

static enum rd_err put_element(struct shown_tables *tables, const struct elements *elements,
                               const struct element *element) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_ELEMENT];
    sqlite3_bind_int64(put, 3, checksum_of(elements, element));
    sqlite_file_bind_time(put, 4, element->expires_ms);
    return shown_put_part(tables, put, elements->kind, element->name, element);
}

enum rd_err shown_step_list(sqlite3_stmt *list, bool *listed) {
    enum rd_err err = sqlite_file_next(list);
    *listed = err == RD_OK;
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* Walks the rows that are there and the elements side by side: both are sorted by name. A row is
 * written only when the walk has passed it, or the walk might meet it again. */
static enum rd_err write_elements(struct shown_tables *tables, const struct elements *elements) {
    sqlite3_stmt *list = tables->stmts[SHOWN_LIST_ELEMENTS];
    sqlite3_stmt *drop = tables->stmts[SHOWN_DROP_ELEMENT];
    uint32_t count = elements_count(elements);
    uint32_t next = 0;
    bool listed = false;
    enum rd_err err = shown_step_list(list, &listed);
    while (err == RD_OK && (listed || next < count)) {
        const struct element *element = next < count ? elements_at(elements, next) : NULL;
        struct resp_slice sort = listed ? sqlite_file_column(list, 0) : (struct resp_slice){0};
        int order = element == NULL ? -1 : !listed ? 1 : resp_slice_compare(sort, element->name);
        if (order < 0) {
            err = sqlite_file_finish(drop,
                                     sqlite3_bind_value(drop, 2, sqlite3_column_value(list, 0)));
            err = err == RD_OK ? shown_step_list(list, &listed) : err;
            continue;
        }
        bool same = order == 0 && sqlite3_column_int64(list, 1) == checksum_of(elements, element);
        err = order == 0 ? shown_step_list(list, &listed) : RD_OK;
        err = err == RD_OK && !same ? put_element(tables, elements, element) : err;
        next++;
    }
    sqlite3_reset(list);
    return err == RD_OK ? elements_error(elements) : err;
}

static enum rd_err write_siblings(struct shown_tables *tables, const struct shown *shown) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_SIBLING];
    const struct lifetimes lifetimes = lifetimes_of(&shown->object);
    enum rd_err err = sqlite_file_finish(tables->stmts[SHOWN_DROP_SIBLINGS], SQLITE_OK);
    for (uint32_t i = 0; shown->siblings > 0 && i < shown->object.count && err == RD_OK; i++) {
        const struct sibling *sibling = &shown->object.siblings[i];
        struct packed lost;
        if (has_lost(shown, &lifetimes, sibling, &lost)) {
            const struct element element = {.name = lost.name, .value = lost.value};
            sqlite3_bind_int64(put, 3, i);
            sqlite_file_bind_time(put, 4, hlc_wall_ms(sibling->stamp));
            bind_type(put, 7, sibling);
            err = shown_put_part(tables, put, (enum kind)sibling->kind, lost.name, &element);
        }
    }
    return err;
}

enum rd_err shown_write_parts(struct shown_tables *tables, int64_t id, const struct shown *shown) {
    for (int i = 0; i < SHOWN_STATEMENTS; i++) {
        sqlite3_bind_int64(tables->stmts[i], 1, id);
    }
    enum rd_err err = write_siblings(tables, shown);
    if (err == RD_OK && elements_count(&shown->elements) > 0) {
        err = sqlite_file_finish(tables->stmts[SHOWN_DROP_BRANCH], SQLITE_OK);
        return err == RD_OK ? write_elements(tables, &shown->elements) : err;
    }
    return err == RD_OK ? shown_write_node(tables, shown) : err;
}
