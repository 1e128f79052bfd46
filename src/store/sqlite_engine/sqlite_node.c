/* The elements and children of a node, for people; see sqlite_shown.h. */
#include "store/sqlite_engine/sqlite_shown.h"

#include <inttypes.h>

#include "base/hash.h"
#include "compat/compat.h"
#include "compat/sqlite/old_schema.h"
#include "replication/collection/ormap/json_element.h"
#include "replication/core/store_port.h"
#include "replication/values/stream/stream.h"
#include "replication/version/bytes.h"
#include "replication/version/hlc.h"
#include "store/common/sqlite_file.h"

/* ---- what is shown --------------------------------------------------------------------------- */

/* False of hidden entries, of the notes of a stream, and of the entries of a tree of scores, which
 * have no siblings. */
static bool is_element(struct btree_entry entry) {
    struct stream_id id;
    return entry.value.len > 0 && element_key_is_valid(entry.key) &&
           entry.key.data[0] != KIND_HIDDEN &&
           (entry.key.data[0] != KIND_STREAM || stream_id_of(element_key_name(entry.key), &id));
}

/* Only the root knows the type of its key. Of other leaves the views choose. */
static bool has_shown_type(const struct shown *shown, struct btree_entry entry) {
    return shown->is_node || entry.key.data[0] == shown->winner->kind;
}

static uint32_t leaf_count(const struct shown *shown) {
    return shown->node.height == 0 ? shown->node.count : 0;
}

/* The bits of a filter are all seen, and the labels in a document are no part of a value. */
static bool is_seen(struct btree_entry entry, struct resp_slice value) {
    const enum kind kind = element_key_kind(entry.key);
    const struct resp_slice base = ormap_siblings_base(entry.value, kind).value;
    return kind == KIND_JSON
               ? resp_slice_equal(json_element_read(value).body, json_element_read(base).body)
               : kind == KIND_BLOOM || resp_slice_equal(value, base);
}

/* Finds the next of the siblings in `*rest` that clients do not see. The same value, written twice,
 * is no conflict. */
static bool next_lost(const struct shown *shown, struct btree_entry entry, struct resp_slice *rest,
                      struct ormap_sibling *out) {
    while (is_element(entry) && ormap_sibling_next(rest, out)) {
        if (out->increments == 0 &&
            (!has_shown_type(shown, entry) || !is_seen(entry, out->value))) {
            return true;
        }
    }
    return false;
}

void shown_read_node(const struct store_key *at, const struct blob *row, struct shown *out) {
    out->is_node = true;
    if (row == NULL || at->key_len != TREE_NODE_KEY_BYTES) {
        return;
    }
    const struct resp_slice bytes = {row->bytes, row->len};
    out->tree_id = bytes_get_u64(at->key);
    if ((out->tree_id & TREE_OF_HINT) == 0 && btree_node_is_valid(bytes)) {
        out->node = btree_node_of(bytes);
    }
}

void shown_read_root(struct shown *out) {
    const struct collection *collection = out->object.collection;
    if (collection->form != COLLECTION_COPY || !collection_is_alive(collection, out->wall_ms)) {
        return;
    }
    const struct btree tree = {.root = collection->roots[TREE_ELEMENTS]};
    const struct btree_child top = btree_top(&tree);
    (void)btree_open(&tree, &top, &out->node); /* a root needs no pager */
    out->tree_id = collection->tree_id;
    if (top.height > 0 && out->winner->kind == KIND_STRING) {
        out->siblings += (uint32_t)top.count;
    }
    for (uint32_t i = 0; i < leaf_count(out); i++) {
        const struct btree_entry entry = btree_node_entry(&out->node, i);
        struct ormap_sibling lost;
        for (struct resp_slice rest = entry.value; next_lost(out, entry, &rest, &lost);) {
            out->siblings++;
        }
    }
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* Tells whether the row of an element has to be written again. */
static int64_t checksum_of(struct btree_entry entry) {
    return (int64_t)hash_xxh64(entry.value.data, entry.value.len, 0);
}

static enum rd_err put_element(struct shown_tables *tables, struct btree_entry entry) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_ELEMENT];
    const enum kind kind = element_key_kind(entry.key);
    uint8_t room[AMOUNT_TEXT_BYTES];
    const struct element element = {.name = element_key_name(entry.key),
                                    .value = ormap_siblings_value(entry.value, kind, room)};
    sqlite3_bind_int64(put, 3, checksum_of(entry));
    sqlite_file_bind_time(put, 4, ormap_siblings_own_expiry(entry.value));
    return shown_put_part(tables, put, kind, entry.key, &element);
}

/* Moves `*next` to the first entry from there on that gets a row. False: there is none. */
static bool find_element(const struct shown *shown, uint32_t *next, struct btree_entry *out) {
    for (; *next < leaf_count(shown); ++*next) {
        *out = btree_node_entry(&shown->node, *next);
        if (is_element(*out) && has_shown_type(shown, *out)) {
            return true;
        }
    }
    return false;
}

/* Walks the rows that are there and the entries side by side: both are sorted by key. A row is
 * written only when the walk has passed it, or the walk might meet it again. */
static enum rd_err write_elements(struct shown_tables *tables, const struct shown *shown) {
    sqlite3_stmt *list = tables->stmts[SHOWN_LIST_ELEMENTS];
    sqlite3_stmt *drop = tables->stmts[SHOWN_DROP_ELEMENT];
    struct btree_entry entry;
    bool listed = false;
    enum rd_err err = shown_step_list(list, &listed);
    for (uint32_t next = 0; err == RD_OK;) {
        const bool has_entry = find_element(shown, &next, &entry);
        if (!has_entry && !listed) {
            break;
        }
        const int order = !has_entry ? -1
                          : !listed  ? 1
                                     : resp_slice_compare(sqlite_file_column(list, 0), entry.key);
        const bool is_same = order == 0 && sqlite3_column_int64(list, 1) == checksum_of(entry);
        if (order < 0) {
            err = sqlite_file_finish(drop,
                                     sqlite3_bind_value(drop, 2, sqlite3_column_value(list, 0)));
        }
        err = err == RD_OK && order <= 0 ? shown_step_list(list, &listed) : err;
        err = err == RD_OK && order >= 0 && !is_same ? put_element(tables, entry) : err;
        next += order >= 0;
    }
    sqlite3_reset(list);
    return err;
}

static enum rd_err write_siblings(struct shown_tables *tables, const struct shown *shown) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_SIBLING];
    int64_t number = shown->object.count;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < leaf_count(shown) && err == RD_OK; i++) {
        const struct btree_entry entry = btree_node_entry(&shown->node, i);
        struct resp_slice rest = entry.value;
        struct ormap_sibling lost;
        while (err == RD_OK && next_lost(shown, entry, &rest, &lost)) {
            const enum kind kind = element_key_kind(entry.key);
            const struct element element = {.name = element_key_name(entry.key),
                                            .value = lost.value};
            sqlite3_bind_int64(put, 3, number++);
            sqlite_file_bind_time(put, 4, hlc_wall_ms(lost.stamp));
            sqlite3_bind_text(put, 7, kind_name(kind), -1, SQLITE_STATIC);
            err = shown_put_part(tables, put, kind, entry.key, &element);
        }
    }
    return err;
}

/* The children are a JSON array of their numbers. */
static enum rd_err write_branch(struct shown_tables *tables, const struct shown *shown) {
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_BRANCH];
    struct buf *text = &tables->fields;
    if (shown->node.height == 0) {
        return sqlite_file_finish(tables->stmts[SHOWN_DROP_BRANCH], SQLITE_OK);
    }
    buf_truncate(text, 0);
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < shown->node.count && err == RD_OK; i++) {
        err = buf_printf(text, "%c%" PRIu64, i == 0 ? '[' : ',',
                         btree_node_child(&shown->node, i).number);
    }
    if (err != RD_OK || buf_append(text, "]", 1) != RD_OK) {
        return RD_ENOMEM;
    }
    sqlite3_bind_int64(put, 2, (int64_t)shown->tree_id);
    return sqlite_file_finish(put, sqlite3_bind_text64(put, 3, (const char *)buf_data(text),
                                                       buf_len(text), SQLITE_STATIC, SQLITE_UTF8));
}

/* The view `elements` looks for the pages of those keys that have this row. The next
 * write_elements drops it. */
static enum rd_err flag_markers(struct shown_tables *tables) {
    static const uint8_t name[] = OLD_SCHEMA_MARKER;
    sqlite3_stmt *put = tables->stmts[SHOWN_PUT_ELEMENT];
    const struct element element = {.name = {name, sizeof name - 1}};
    sqlite3_bind_null(put, 3);
    sqlite3_bind_null(put, 4);
    return shown_put_part(tables, put, KIND_SET, element.name, &element);
}

enum rd_err shown_write_node(struct shown_tables *tables, const struct shown *shown) {
    enum rd_err err = write_elements(tables, shown);
    if (err == RD_OK && shown->node.count > 0 && compat_has_pages(shown->object.collection)) {
        err = flag_markers(tables);
    }
    err = err == RD_OK ? write_siblings(tables, shown) : err;
    return err == RD_OK ? write_branch(tables, shown) : err;
}
