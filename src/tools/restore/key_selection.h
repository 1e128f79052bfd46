/* Which keys a user has selected with --only, --prefix, --exclude and --db.
 *
 * A *stored key* has its database in front of its name (replication/values/ring/database.h). Users
 * know databases by their numbers at one port, and standalone-port shows another database 0. */
#ifndef RD_TOOLS_RESTORE_KEY_SELECTION_H
#define RD_TOOLS_RESTORE_KEY_SELECTION_H

#include "replication/values/ring/database.h"

#define KEY_SELECTION_ALL_DATABASES UINT32_MAX

/* The name of one key, or what the names of several begin with. */
struct key_pattern {
    const char *text;
    bool is_prefix;
};

/* All pointers are borrowed. */
struct key_selection {
    const struct key_pattern *patterns;
    size_t count;          /* 0: all keys of all databases, also both databases 0 */
    const char **excluded; /* prefixes */
    size_t excluded_count;
    uint32_t database;  /* its number at the port, or KEY_SELECTION_ALL_DATABASES */
    bool is_standalone; /* the port is a standalone-port */
};

/* The value of --db, which may be NULL. DATABASE_SCRIPTS: it names no database. */
uint32_t key_selection_parse_database(const char *text);

/* Turns the value of --only, --prefix or --exclude into the bytes of a name, in place. Returns
 * NULL, or the static sentence that refuses it: a pattern would match nothing, and exclude
 * nothing. */
const char *key_selection_parse_name(char *text);

/* The number by which the user knows the database of a stored key. Without patterns that is the
 * real number. */
uint32_t key_selection_database_of(const struct key_selection *keys, struct resp_slice key);

/* True if the database with this real number is selected. */
bool key_selection_has_database(const struct key_selection *keys, uint32_t database);

/* True if the pattern matches a name. */
bool key_selection_matches(struct key_pattern pattern, struct resp_slice name);

/* True if --exclude names it. */
bool key_selection_excludes(const struct key_selection *keys, struct resp_slice name);

/* True if a stored key is selected. */
bool key_selection_has(const struct key_selection *keys, struct resp_slice key);

/* True if a stored key would be selected at the other port, whose database 0 it is in. */
bool key_selection_has_at_other_port(const struct key_selection *keys, struct resp_slice key);

/* Where such keys are, and how to select them: the end of a sentence, in static storage. */
const char *key_selection_port_advice(const struct key_selection *keys);

#endif
