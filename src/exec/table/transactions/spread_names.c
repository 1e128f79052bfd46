/* Stored names under a record of spread prefixes. See spread_names.h. */
#include "exec/table/transactions/spread_names.h"

#include <string.h>

#include "exec/table/command_table.h"
#include "exec/types/key_prefix.h"
#include "replication/values/ring/database.h"

const struct spread_rule *spread_names_apply(const struct spread_record *record,
                                             struct resp_slice key) {
    const struct spread_rule *rule = record != NULL ? spread_rule_of_key(record, key) : NULL;
    if (spread_rule_is_out(rule) != (database_spread_of(key) != 0)) {
        database_swap_head((uint8_t *)key.data);
    }
    return rule;
}

bool spread_names_hold_prefix(const struct spread_record *record, uint32_t database,
                              struct resp_slice prefix) {
    for (uint32_t i = 0; i < record->count; i++) {
        const struct spread_rule *rule = &record->rules[i];
        if (rule->is_held && rule->database == database &&
            key_prefix_overlaps(spread_rule_prefix(rule), prefix)) {
            return true;
        }
    }
    return false;
}

static bool writes_blindly(const struct command *row) {
    static const char *const names[] = {"set",     "setex",    "psetex",   "mset",
                                        "del",     "unlink",   "expire",   "pexpire",
                                        "persist", "expireat", "pexpireat"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(row->name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

enum batch_role spread_names_batch_role(const struct command_view *command) {
    const struct command *row = command->row;
    const struct command_keys keys = command_keys(row, command->argv, command->argc);
    const bool is_key_by_key =
        row->joint == VALUE_SUMMED || row->joint == VALUE_LISTED || row->joint == VALUE_SAME;
    if (row->value == NULL || row->joint == VALUE_SCRIPT || row->route == ROUTE_SORT ||
        (is_key_by_key ? (command->argc - keys.first) % keys.step != 0 : keys.count != 1)) {
        return BATCH_NEVER;
    }
    if ((row->flags & COMMAND_READONLY) != 0) {
        return BATCH_READS;
    }
    return writes_blindly(row) ? BATCH_WRITES : BATCH_NEVER;
}
