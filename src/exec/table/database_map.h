/* The numbers of databases as the clients of standalone-port know them.
 *
 * Such a client is *mapped*: its database 0 is DATABASE_STANDALONE, and it cannot reach the sharded
 * one. Numbers are translated where they enter and leave. In between all of them are the real ones.
 */
#ifndef RD_EXEC_TABLE_DATABASE_MAP_H
#define RD_EXEC_TABLE_DATABASE_MAP_H

#include "exec/types/command.h"
#include "replication/values/ring/database.h"

/* From a client's number to the real one. */
static inline uint32_t database_map_in(bool is_mapped, uint32_t number) {
    return is_mapped && number == 0 ? DATABASE_STANDALONE : number;
}

/* From a real number to the client's. */
static inline uint32_t database_map_out(bool is_mapped, uint32_t database) {
    return is_mapped && database == DATABASE_STANDALONE ? 0 : database;
}

/* The same two for an argument. They return it, or static text. */
struct resp_slice database_map_text_in(bool is_mapped, struct resp_slice number);
struct resp_slice database_map_text_out(bool is_mapped, struct resp_slice database);

/* From a client's slot in the real `database` to the real slot, or to one without keys of it.
 * CLUSTER KEYSLOT tells a mapped client that all keys are in slot 0. */
static inline uint16_t database_map_slot_in(bool is_mapped, uint32_t database, uint16_t slot) {
    if (!is_mapped || database != DATABASE_STANDALONE) {
        return slot;
    }
    return slot == 0 ? database_slot(DATABASE_STANDALONE) : 0;
}

/* True if argument `index` is the database of SELECT or COPY. These two are computed at other
 * nodes, so their arguments have to be translated. */
bool database_map_is_number(const struct command *row, const struct resp_slice *argv, size_t index);

/* Translates the database in a mapped client's COPY, in place. Leaves other commands alone. */
void database_map_copy(const struct command *row, struct resp_slice *argv, size_t argc);

/* For two stored keys of one slot: true if they cannot be in one transaction all the same. The
 * sharded keys in the slot of DATABASE_STANDALONE have another log (owner/sharing.h). A spread
 * key that happens to lie in the slot of whole ones is kept apart like any other. */
static inline bool database_map_keeps_apart(struct resp_slice a, struct resp_slice b) {
    return (database_of(a) == DATABASE_STANDALONE) != (database_of(b) == DATABASE_STANDALONE) ||
           (database_spread_of(a) != 0) != (database_spread_of(b) != 0);
}

#endif
