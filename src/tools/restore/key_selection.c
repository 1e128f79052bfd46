/* Which keys a user has selected; see key_selection.h. */
#include "tools/restore/key_selection.h"

#include "base/text.h"
#include "compat/compat.h"

uint32_t key_selection_parse_database(const char *text) {
    uint64_t number = 0;
    if (text != NULL && strcmp(text, "all") == 0) {
        return KEY_SELECTION_ALL_DATABASES;
    }
    const bool is_number = text == NULL || text_u64(text, strlen(text), &number) == RD_OK;
    return is_number && number < DATABASE_SCRIPTS ? (uint32_t)number : DATABASE_SCRIPTS;
}

const char *key_selection_parse_name(char *text) {
    char *out = text;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '*') {
            return "--only, --prefix and --exclude take no patterns: write --prefix cart: for all "
                   "keys that begin so, and \\* for a * that is part of a name";
        }
        at += at[0] == '\\' && at[1] == '*';
        *out++ = *at;
    }
    *out = '\0';
    return NULL;
}

uint32_t key_selection_database_of(const struct key_selection *keys, struct resp_slice key) {
    const uint32_t database = database_selected(key);
    const bool is_mapped = keys->is_standalone && keys->count > 0;
    return is_mapped && database == DATABASE_STANDALONE ? 0 : database;
}

bool key_selection_has_database(const struct key_selection *keys, uint32_t database) {
    if (keys->count == 0) {
        return true;
    }
    if (keys->database == KEY_SELECTION_ALL_DATABASES) {
        return database != DATABASE_SCRIPTS && (database != 0 || !keys->is_standalone);
    }
    const bool is_mapped = keys->is_standalone && keys->database == 0;
    return database == (is_mapped ? DATABASE_STANDALONE : keys->database);
}

bool key_selection_matches(struct key_pattern pattern, struct resp_slice name) {
    return resp_slice_begins(name, pattern.text) &&
           (pattern.is_prefix || name.len == strlen(pattern.text));
}

bool key_selection_excludes(const struct key_selection *keys, struct resp_slice name) {
    for (size_t i = 0; i < keys->excluded_count; i++) {
        if (resp_slice_begins(name, keys->excluded[i])) {
            return true;
        }
    }
    return false;
}

static bool has_name(const struct key_selection *keys, struct resp_slice name) {
    bool matches = keys->count == 0;
    for (size_t i = 0; i < keys->count && !matches; i++) {
        matches = key_selection_matches(keys->patterns[i], name);
    }
    return matches && !key_selection_excludes(keys, name);
}

bool key_selection_has(const struct key_selection *keys, struct resp_slice key) {
    const struct resp_slice owner = compat_collection_key(key);
    const uint32_t database = database_selected(owner);
    return key_selection_has_database(keys, database) &&
           (database == DATABASE_SCRIPTS || has_name(keys, database_shown(owner)));
}

bool key_selection_has_at_other_port(const struct key_selection *keys, struct resp_slice key) {
    const struct resp_slice owner = compat_collection_key(key);
    const uint32_t database = database_selected(owner);
    return (keys->database == 0 || keys->database == KEY_SELECTION_ALL_DATABASES) &&
           (database == 0 || database == DATABASE_STANDALONE) &&
           !key_selection_has_database(keys, database) && has_name(keys, database_shown(owner));
}

const char *key_selection_port_advice(const struct key_selection *keys) {
    return keys->is_standalone ? "in database 0 of standalone-port, but in the sharded database 0; "
                                 "name the node's port instead"
                               : "in database 0, but in database " DATABASE_STANDALONE_TEXT
                                 ", which is database 0 of standalone-port; name that port, or "
                                 "give --db " DATABASE_STANDALONE_TEXT;
}
