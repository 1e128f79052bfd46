/* What logs, errors and tools call a database. Users of standalone-port know theirs as 0. */
#ifndef RD_REPLICATION_VALUES_RING_DATABASE_NAME_H
#define RD_REPLICATION_VALUES_RING_DATABASE_NAME_H

#include <stdio.h>

#include "replication/values/ring/database.h"
#include "replication/values/ring/database_set.h"

/* Stands for DATABASE_STANDALONE where a single word is needed: in settings, labels and JSON. */
#define DATABASE_STANDALONE_WORD "standalone"

struct database_name {
    char text[sizeof "0 of standalone-port"];
};

/* The text that follows the word "database" in a sentence. */
static inline struct database_name database_name(uint32_t number) {
    struct database_name name = {"0 of standalone-port"};
    if (number != DATABASE_STANDALONE) {
        (void)snprintf(name.text, sizeof name.text, "%u", (unsigned)number);
    }
    return name;
}

/* The same as one word. `is_sharded`: database 0 of `port` is. */
static inline struct database_name database_word(uint32_t number, bool is_sharded) {
    if (number == DATABASE_STANDALONE) {
        return (struct database_name){DATABASE_STANDALONE_WORD};
    }
    return number == 0 && is_sharded ? (struct database_name){"sharded"} : database_name(number);
}

/* Writes a set as database_set_show does, but DATABASE_STANDALONE first, as `standalone_name`. */
static inline void database_list(const struct database_set *set, const char *standalone_name,
                                 char separator, char *out, size_t size) {
    struct database_set others = *set;
    int len = 0;
    if (database_set_has(set, DATABASE_STANDALONE) && size > 2 * sizeof(struct database_name)) {
        database_set_remove(&others, DATABASE_STANDALONE);
        len = snprintf(out, size, "%s%.*s", standalone_name, others.count > 0, &separator);
    }
    database_set_show(&others, separator, out + len, size - (size_t)len);
}

/* Writes the numbers of a set for a sentence, as database_set_show does with commas. */
static inline void database_names(const struct database_set *set, char *out, size_t size) {
    struct database_set others = *set;
    int len = 0;
    database_set_remove(&others, DATABASE_STANDALONE);
    if (others.count < set->count && size > 2 * sizeof(struct database_name)) {
        len = snprintf(out, size, "%s%s", database_name(DATABASE_STANDALONE).text,
                       others.count > 0 ? ", and " : "");
    }
    database_set_show(&others, ',', out + len, size - (size_t)len);
}

#endif
