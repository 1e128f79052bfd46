/* The tables and views of the sqlite engine. Users write queries against the views, so these are an
 * interface: doc/reference/sqlite.md describes them. SQLite keeps the comments, and `.schema` shows
 * them. */
#ifndef RD_STORE_SQLITE_ENGINE_SQLITE_SCHEMA_H
#define RD_STORE_SQLITE_ENGINE_SQLITE_SCHEMA_H

#include "compat/sqlite/old_schema.h"

/* clang-format off */

/* One table for each enum store_space. Long columns come last: rows are read from the start. */
#define SCHEMA_SPACE(temp, table, readable)                                                        \
    "CREATE " temp "TABLE " table " (\n"                                                           \
    "  id INTEGER PRIMARY KEY,\n"                                                                  \
    "  place INTEGER, name BLOB, sub BLOB, -- slot and hash, and the key as it is stored\n"        \
    "  digest INTEGER, due_ms INTEGER, live INTEGER, checksum INTEGER,\n"                          \
    "  cut INTEGER, -- where value belongs in replication; NULL: replication is complete\n"        \
    readable                                                                                       \
    "  value, replication BLOB);\n"                                                                \
    "CREATE UNIQUE INDEX " table "_place ON " table " (place, name, sub);\n"

#define SCHEMA_TIME(ms) "strftime('%Y-%m-%d %H:%M:%f', " ms " / 1000.0, 'unixepoch')"
#define SCHEMA_ALIVE(ms) "(" ms " IS NULL OR " ms " >= (julianday('now') - 2440587.5) * 86400000)"

#define SCHEMA_TABLES                                                                              \
    SCHEMA_SPACE("", "objects",                                                                    \
        "  db INTEGER, shown_key, -- NULL: the key is name, as text\n"                             \
        "  type TEXT, -- NULL: deleted or expired, and not yet forgotten\n"                        \
        "  expires_ms INTEGER, siblings INTEGER,\n")                                               \
    SCHEMA_SPACE("", "hints", "") SCHEMA_SPACE("", "meta", "") SCHEMA_SPACE("", "leaves", "")      \
    "CREATE INDEX objects_due ON objects (due_ms, place, name, sub) WHERE due_ms IS NOT NULL;\n"   \
    OLD_SCHEMA_PAGE_INDEX                                                                          \
    "CREATE TABLE element_rows (\n"                                                                \
    "  object INTEGER, sort BLOB, checksum INTEGER, expires_ms INTEGER, element, value,\n"         \
    "  PRIMARY KEY (object, sort)) WITHOUT ROWID;\n"                                               \
    "CREATE TABLE sibling_rows (\n"                                                                \
    "  object INTEGER, number INTEGER, sort BLOB, written_ms INTEGER, type TEXT, element, value,\n"\
    "  PRIMARY KEY (object, number)) WITHOUT ROWID;\n"

/* In element_rows, sibling_rows and branch_rows `object` is the id of an object, or the negative id
 * of a node (sqlite_shown.h). */
#define SCHEMA_TREE_TABLES(temp)                                                                   \
    SCHEMA_SPACE(temp, "nodes", "") SCHEMA_SPACE(temp, "dropped", "")                              \
    "CREATE INDEX nodes_name ON nodes (hex(name));\n"                                              \
    "CREATE " temp "TABLE branch_rows (\n"                                                         \
    "  object INTEGER PRIMARY KEY, tree INTEGER, children TEXT);\n"

/* Defines `below`: the nodes of the objects that meet a condition, and these objects themselves. */
#define SCHEMA_BELOW(condition)                                                                    \
    "WITH RECURSIVE below (root, object) AS (\n"                                                   \
    "  SELECT object, object FROM branch_rows WHERE " condition " UNION ALL\n"                     \
    "  SELECT below.root, -n.id FROM below CROSS JOIN branch_rows b USING (object)\n"              \
    "  CROSS JOIN json_each(b.children) c\n"                                                       \
    "  CROSS JOIN nodes n ON hex(n.name) = printf('%016X%016X', b.tree, c.value))\n"

/* The type of an element in a node (replication/collection/element/element_key.h). */
#define SCHEMA_TYPE(sort)                                                                          \
    "CASE substr(" #sort ", 1, 1) WHEN x'01' THEN 'hash' WHEN x'02' THEN 'set'\n"                  \
    "  WHEN x'03' THEN 'zset' WHEN x'04' THEN 'list' WHEN x'08' THEN 'ReJSON-RL'\n"            \
    "  WHEN x'09' THEN 'MBbloom--' ELSE 'stream' END"

/* Each key, and each element in its nodes. */
#define SCHEMA_NODE_ELEMENTS                                                                       \
    "key_nodes n CROSS JOIN keys k ON k.id = n.root\n"                                             \
    "  CROSS JOIN element_rows e ON e.object = n.object\n"

/* Database 16383 is DATABASE_SCRIPTS, whose keys no client sees. */
#define SCHEMA_VIEWS                                                                               \
    "CREATE VIEW key_nodes AS " SCHEMA_BELOW("object > 0")                                         \
    "  SELECT * FROM below WHERE object < 0;\n"                                                    \
    "CREATE VIEW keys AS SELECT\n"                                                                 \
    "  db, coalesce(shown_key, CAST(name AS TEXT)) AS key, type, value,\n"                         \
    "  " SCHEMA_TIME("expires_ms") " AS expires,\n"                                                \
    "  siblings + iif(type = 'string', 0, (" SCHEMA_BELOW("object = objects.id")                   \
    "  SELECT count(*) FROM below CROSS JOIN sibling_rows USING (object) WHERE object < 0))\n"     \
    "  AS siblings, place >> 49 AS slot, id, replication\n"                                        \
    "  FROM objects WHERE type IS NOT NULL AND db < 16383\n"                                       \
    "  AND " SCHEMA_ALIVE("expires_ms") ";\n"                                                      \
    "CREATE VIEW elements AS SELECT\n"                                                             \
    "  db, key, type, iif(type = 'list',\n"                                                        \
    "    row_number() OVER (PARTITION BY db, key, type ORDER BY sort) - 1, element) AS element,\n" \
    "  value, expires FROM (\n"                                                                    \
    "  SELECT db, key, type, sort, element, e.value AS value,\n"                                   \
    "  " SCHEMA_TIME("expires_ms") " AS expires\n"                                                 \
    "  FROM keys CROSS JOIN element_rows e ON object = id\n"                                       \
    "  WHERE " SCHEMA_ALIVE("expires_ms") " AND NOT " OLD_SCHEMA_IS_MARKER(sort) "\n"              \
    "  UNION ALL SELECT db, key, type, sort, element, e.value,\n"                                  \
    "  " SCHEMA_TIME("expires_ms") " FROM " SCHEMA_NODE_ELEMENTS                                   \
    "  WHERE " SCHEMA_ALIVE("expires_ms") " AND type = " SCHEMA_TYPE(sort) "\n"                    \
    OLD_SCHEMA_PAGE_ELEMENTS ");\n"                                                                \
    "CREATE VIEW conflicts AS SELECT\n"                                                            \
    "  db, key, s.element AS element, coalesce(k.value, e.value) AS value,\n"                      \
    "  s.type AS sibling_type, s.value AS sibling,\n"                                              \
    "  " SCHEMA_TIME("written_ms") " AS written\n"                                                 \
    "  FROM (SELECT object AS root, * FROM sibling_rows WHERE object > 0 UNION ALL\n"              \
    "    SELECT root, sibling_rows.* FROM key_nodes CROSS JOIN sibling_rows USING (object)) s\n"   \
    "  CROSS JOIN keys k ON id = root\n"                                                           \
    "  LEFT JOIN element_rows e ON e.object = s.object AND e.sort = s.sort AND s.type = k.type\n"  \
    "  UNION ALL SELECT db, key, element, k.value, " SCHEMA_TYPE(sort) ",\n"                       \
    "  e.value, NULL FROM " SCHEMA_NODE_ELEMENTS                                                   \
    "  WHERE type <> " SCHEMA_TYPE(sort) ";\n"                                                     \
    "CREATE VIEW expiring AS SELECT *,\n"                                                          \
    "  round((julianday(expires) - julianday('now')) * 86400, 3) AS seconds FROM (\n"              \
    "    SELECT db, key, NULL AS element, expires FROM keys WHERE expires IS NOT NULL UNION ALL\n" \
    "    SELECT db, key, element, expires FROM elements\n"                                         \
    "    WHERE type = 'hash' AND expires IS NOT NULL)\n"                                           \
    "  ORDER BY expires;\n"

/* What a database of a release without trees gets when it comes to LEVEL_TREES. */
#define SCHEMA_UPGRADE OLD_SCHEMA_DROP SCHEMA_TREE_TABLES("") SCHEMA_VIEWS

/* Views that were made below LEVEL_VOTERS take documents and filters for streams. */
#define SCHEMA_COUNT_NEW_VIEWS "SELECT count(*) FROM sqlite_master WHERE sql LIKE '%ReJSON%'"
#define SCHEMA_RENEW_VIEWS                                                                         \
    "DROP VIEW IF EXISTS expiring; DROP VIEW IF EXISTS conflicts; DROP VIEW IF EXISTS elements;"   \
    "DROP VIEW IF EXISTS keys; DROP VIEW IF EXISTS key_nodes;\n" SCHEMA_VIEWS

/* clang-format on */

#endif
