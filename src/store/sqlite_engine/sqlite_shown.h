/* What the sqlite engine writes for people: a key's type, value and expiry, its elements and its
 * siblings, as a client would see them at the time of the commit. The node reads none of it back,
 * except for the value. */
#ifndef RD_STORE_SQLITE_ENGINE_SQLITE_SHOWN_H
#define RD_STORE_SQLITE_ENGINE_SQLITE_SHOWN_H

#include <sqlite3.h>

#include "replication/values/object.h"
#include "store/common/types.h"

/* The statements that keep element_rows, sibling_rows and branch_rows up to date. */
enum {
    SHOWN_LIST_ELEMENTS,
    SHOWN_PUT_ELEMENT,
    SHOWN_DROP_ELEMENT,
    SHOWN_PUT_SIBLING,
    SHOWN_DROP_SIBLINGS,
    SHOWN_PUT_BRANCH,
    SHOWN_DROP_BRANCH,
    SHOWN_STATEMENTS
};

struct shown_tables {
    sqlite3_stmt *stmts[SHOWN_STATEMENTS]; /* finalized with their connection */
    struct buf id, fields;                 /* owned: of the last entry of a stream */
};

/* One object, or one node, as a reader sees it. Zeroed: there is no key. */
struct shown {
    struct object object;         /* owned */
    const struct sibling *winner; /* NULL: there is no key */
    struct resp_slice value;      /* of a string; data is NULL otherwise */
    uint64_t wall_ms, expires_ms;
    uint32_t siblings;      /* values that lost against those that are shown */
    bool is_node;           /* it is no object */
    struct btree_node node; /* that node, or the root of the elements; borrowed */
    uint64_t tree_id;
};

/* Prepares the statements. Errors as sqlite_file_error. */
enum rd_err shown_prepare(struct shown_tables *tables, sqlite3 *db);

/* Fills the zeroed `*out` from the bytes of a row; bytes that are no object show no key. Free with
 * shown_free, also on error. Error: RD_ENOMEM. */
enum rd_err shown_read(struct blob *row, uint64_t wall_ms, struct shown *out);
void shown_free(struct shown *shown);

/* True if the object has rows in element_rows or sibling_rows. */
static inline bool shown_has_parts(const struct shown *shown) {
    return shown->is_node ||
           (shown->winner != NULL && (shown->value.data == NULL || shown->siblings > 0));
}

/* Binds db, shown_key, type, expires_ms, siblings and value, from parameter `first` on. `at` and
 * `shown` must outlive the step. Returns SQLite's result. */
int shown_bind(sqlite3_stmt *stmt, int first, const struct store_key *at,
               const struct shown *shown);

/* Makes the rows of the object or node `id` in these tables those of `shown`; elements that are
 * unchanged are not written. Errors as sqlite_file_error. */
enum rd_err shown_write_parts(struct shown_tables *tables, int64_t id, const struct shown *shown);

/* ---- nodes ----------------------------------------------------------------------------------- */

/* What is written of one node of a collection's tree.
 *
 * The elements of a leaf are rows of element_rows and sibling_rows. An inner node lists its
 * children in branch_rows, and the views follow these from the root. So they show nothing of a
 * subtree that was dropped and waits to be erased, and a write touches only the rows of its
 * leaf. */

/* Fills the zeroed `*out` from a row of STORE_NODES, which it borrows. Bytes that are no node show
 * nothing. `row` may be NULL. */
void shown_read_node(const struct store_key *at, const struct blob *row, struct shown *out);

/* Fills in the root of out->object's collection, given the winner, and counts what has lost. */
void shown_read_root(struct shown *out);

/* Writes the elements and the siblings of shown->node, and its children. The statements are bound
 * to their object, which has no siblings yet but for strings. Errors as sqlite_file_error. */
enum rd_err shown_write_node(struct shown_tables *tables, const struct shown *shown);

/* ---- for sqlite_node.c ----------------------------------------------------------------------- */

/* Steps `list`; `*listed`: it stands on a row. Errors as sqlite_file_error. */
enum rd_err shown_step_list(sqlite3_stmt *list, bool *listed);

/* Runs SHOWN_PUT_ELEMENT or SHOWN_PUT_SIBLING: binds sort (?2), element (?5) and value (?6). Errors
 * as sqlite_file_error. */
enum rd_err shown_put_part(struct shown_tables *tables, sqlite3_stmt *stmt, enum kind kind,
                           struct resp_slice sort, const struct element *element);

#endif
