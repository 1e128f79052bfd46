/* Which commands reset the idle time of their keys. */
#ifndef RD_EXEC_TABLE_KEY_USES_H
#define RD_EXEC_TABLE_KEY_USES_H

#include <string.h>

#include "exec/table/command_table.h"

/* As in Redis, all do but those that only ask about a key: EXISTS, TYPE, TTL, OBJECT, WATCH, MEMORY
 * USAGE. Of a script its calls count. Each read passes here, so names are compared last. */
static inline bool key_uses_include(const struct command *row) {
    if ((row->acl & (COMMAND_ACL_STRING | COMMAND_ACL_COLLECTIONS)) != 0 || command_writes(row)) {
        return row->joint != VALUE_SCRIPT;
    }
    if ((row->acl & COMMAND_ACL_KEYSPACE) != 0) {
        return strcmp(row->name, "touch") == 0 || strcmp(row->name, "dump") == 0;
    }
    return (row->flags & COMMAND_PUBSUB) == 0 && (row->acl & COMMAND_ACL_TRANSACTION) == 0 &&
           row->joint != VALUE_SCRIPT && strcmp(row->name, "memory|usage") != 0;
}

#endif
