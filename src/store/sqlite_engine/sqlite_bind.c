/* Gives statements of the sqlite engine what is shown of keys and elements; see sqlite_shown.h. */
#include "base/show.h"
#include "base/text.h"
#include "replication/collection/element/score.h"
#include "replication/collection/ormap/json_element.h"
#include "replication/values/ring/database.h"
#include "store/common/sqlite_file.h"
#include "store/sqlite_engine/entry_text.h"
#include "store/sqlite_engine/sqlite_shown.h"

#define TEXT_KEPT_BYTES 65536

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

static int bind_type(sqlite3_stmt *stmt, int index, const struct sibling *sibling) {
    const char *name = sibling == NULL ? NULL : kind_name((enum kind)sibling->kind);
    return sqlite3_bind_text(stmt, index, name, -1, SQLITE_STATIC);
}

int shown_bind(sqlite3_stmt *stmt, int first, const struct store_key *at,
               const struct shown *shown) {
    const struct resp_slice name = {at->key, at->key_len};
    uint32_t db = database_selected(name);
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

static enum rd_err put_hex(struct resp_slice bytes, struct buf *out) {
    uint8_t *at;
    const enum rd_err err = buf_reserve(out, 2 * bytes.len + 1, &at);
    if (err == RD_OK) {
        text_hex(bytes.data, bytes.len, (char *)at);
        buf_commit(out, 2 * bytes.len);
    }
    return err;
}

/* The name is "$", or the id of its container, a point, and its own name or position. The value is
 * JSON text, or the id of a container in its brackets. */
static enum rd_err json_text(const struct element *element, struct buf *name, struct buf *value) {
    const struct json_element read = json_element_read(element->value);
    const char *brackets = read.type == JSON_OBJECT ? "{}" : "[]";
    struct resp_slice own = element->name;
    struct resp_slice id = {0};
    const bool is_root = !take_bytes(&own, JSON_ID_BYTES, &id);
    enum rd_err err = put_hex(id, name);
    err = err == RD_OK ? buf_append(name, is_root ? "$" : ".", 1) : err;
    if (err == RD_OK) {
        err = is_text(own) ? buf_append(name, own.data, own.len) : put_hex(own, name);
    }
    if (err != RD_OK || !json_is_container(read.type)) {
        return err == RD_OK ? buf_append(value, read.body.data, read.body.len) : err;
    }
    err = buf_append(value, brackets, 1);
    err = err == RD_OK ? put_hex(read.body, value) : err;
    return err == RD_OK ? buf_append(value, brackets + 1, 1) : err;
}

enum rd_err shown_put_part(struct shown_tables *tables, sqlite3_stmt *stmt, enum kind kind,
                           struct resp_slice sort, const struct element *element) {
    struct resp_slice name = element->name;
    struct resp_slice value = element->value;
    if (kind == KIND_STREAM || kind == KIND_JSON) {
        buf_reset(&tables->id, TEXT_KEPT_BYTES);
        buf_reset(&tables->fields, TEXT_KEPT_BYTES);
        enum rd_err err =
            (kind == KIND_JSON ? json_text : entry_text)(element, &tables->id, &tables->fields);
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

enum rd_err shown_step_list(sqlite3_stmt *list, bool *listed) {
    enum rd_err err = sqlite_file_next(list);
    *listed = err == RD_OK;
    return err == RD_ENOTFOUND ? RD_OK : err;
}
