/* The parts of the sqlite engine's schema (sqlite_schema.h) that serve data of release 0.2.0: the
 * views show a large collection before its pages are converted. */
#ifndef RD_COMPAT_SQLITE_OLD_SCHEMA_H
#define RD_COMPAT_SQLITE_OLD_SCHEMA_H

/* clang-format off */

/* A key that has pages has a row in element_rows whose name begins so. */
#define OLD_SCHEMA_MARKER "\xff\xff\0redynamo\0\xfe\x01\xfd\x02"
#define OLD_SCHEMA_IS_MARKER(sort)                                                                 \
    #sort " BETWEEN x'ffff00726564796e616d6f00fe01fd02' AND x'ffff00726564796e616d6f00fe01fd02ff'"

/* The stored key that a page belongs to (page_key.h). */
#define OLD_SCHEMA_PAGE_OF(name) "substr(" #name ", 28)"

#define OLD_SCHEMA_PAGE_INDEX                                                                      \
    "CREATE INDEX objects_pages ON objects (" OLD_SCHEMA_PAGE_OF(name) ") WHERE db = 16383;\n"

/* Continues a SELECT of the view `elements` with those in pages. */
#define OLD_SCHEMA_PAGE_ELEMENTS                                                                   \
    "  UNION ALL SELECT k.db, key, k.type, e.sort, element, e.value, NULL\n"                       \
    "  FROM keys k CROSS JOIN objects o ON o.id = k.id\n"                                          \
    "  CROSS JOIN objects p ON p.db = 16383 AND " OLD_SCHEMA_PAGE_OF(p.name) " = +o.name\n"        \
    "  CROSS JOIN element_rows e ON e.object = p.id\n"                                             \
    "  WHERE p.type = k.type AND NOT " OLD_SCHEMA_IS_MARKER(e.sort) " AND EXISTS (\n"              \
    "    SELECT 1 FROM element_rows a WHERE a.object = k.id AND " OLD_SCHEMA_IS_MARKER(a.sort) ")"

/* Counts 0 in a database without the tables of trees. Each connection gives such a one empty
 * temporary tables, so that its statements can be prepared. */
#define OLD_SCHEMA_COUNT_TREES "SELECT count(*) FROM main.sqlite_master WHERE name = 'branch_rows'"

/* What such a database drops before it gets today's tables and views. */
#define OLD_SCHEMA_DROP                                                                            \
    "DROP TABLE temp.nodes; DROP TABLE temp.dropped; DROP TABLE temp.branch_rows;\n"               \
    "DROP VIEW IF EXISTS expiring; DROP VIEW IF EXISTS conflicts;\n"                               \
    "DROP VIEW IF EXISTS elements; DROP VIEW IF EXISTS keys;\n"

/* clang-format on */

#endif
