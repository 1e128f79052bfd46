/* The commands that run scripts, as data like those of exec_rows.c, with the same invariants. */
#include "exec/commands/eval_rows.h"

#include "exec/table/transactions/transaction.h"
#include "exec/table/transactions/transaction_script.h"
#include "exec/types/row_words.h"
#include "exec/types/string/string_commands.h"

#define SCRIPTING COMMAND_ACL_SCRIPTING
#define FUNCTIONS .acl = SCRIPTING, .group = "scripting", .since = "7.0.0"
#define RUNS (COMMAND_NOSCRIPT | COMMAND_STALE)
#define ANY_KEY .key_note = "A script may do with its keys what it likes."
#define ITS_TIME .complexity = "Depends on the script that is executed."
#define SCRIPT_SYNTAX(what) .syntax = what " numkeys [key...] [arg...]"

static const struct command rows[] = {
    {"eval", ROUTE(EVAL), -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2, ANY_KEY,
     .flags = RUNS | COMMAND_MAY_WRITE, .acl = SCRIPTING, .group = "scripting", .since = "2.6.0",
     ITS_TIME, .summary = "Runs a Lua script.", SCRIPT_SYNTAX("script"), .value = value_script,
     .joint = VALUE_SCRIPT},
    {"eval_ro", ROUTE(EVAL), -3, KEYS(0, 0, 0, "RO access"), .count_at = 2, ANY_KEY,
     .flags = RUNS | READS, .acl = SCRIPTING, .group = "scripting", .since = "7.0.0", ITS_TIME,
     .summary = "Runs a Lua script that only reads.", SCRIPT_SYNTAX("script"),
     .value = value_script, .joint = VALUE_SCRIPT},
    {"evalsha", ROUTE(EVALSHA), -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2,
     .flags = RUNS | COMMAND_MAY_WRITE, .acl = SCRIPTING, .group = "scripting", .since = "2.6.0",
     ITS_TIME, .summary = "Runs a Lua script by its SHA-1.", SCRIPT_SYNTAX("sha1"),
     .value = value_script, .joint = VALUE_SCRIPT},
    {"evalsha_ro", ROUTE(EVALSHA), -3, KEYS(0, 0, 0, "RO access"), .count_at = 2,
     .flags = RUNS | READS, .acl = SCRIPTING, .group = "scripting", .since = "7.0.0", ITS_TIME,
     .summary = "Runs a Lua script that only reads by its SHA-1.", SCRIPT_SYNTAX("sha1"),
     .value = value_script, .joint = VALUE_SCRIPT},
    {"fcall", ROUTE(FCALL), -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2, ANY_KEY,
     .flags = RUNS | COMMAND_MAY_WRITE, FUNCTIONS, ITS_TIME,
     .summary = "Calls a function of a library.", SCRIPT_SYNTAX("function"), .value = value_script,
     .joint = VALUE_SCRIPT},
    {"fcall_ro", ROUTE(FCALL), -3, KEYS(0, 0, 0, "RO access"), .count_at = 2, ANY_KEY,
     .flags = RUNS | READS, FUNCTIONS, ITS_TIME,
     .summary = "Calls a function that has the flag no-writes.", SCRIPT_SYNTAX("function"),
     .value = value_script, .joint = VALUE_SCRIPT},
};

const struct command_table eval_rows = {.rows = rows, .count = COUNT(rows), .next = &string_rows};
