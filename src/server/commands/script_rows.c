/* The commands about scripts, as data like those of command_rows.c, with the same invariants. */
#include "server/commands/script_rows.h"

#include "server/commands/cmd_eval.h"
#include "server/commands/cmd_function.h"
#include "server/commands/commands.h"
#include "server/commands/row_words.h"
#include "server/table/transaction.h"

#define SCRIPTING COMMAND_ACL_SCRIPTING
#define RUNS (COMMAND_NOSCRIPT | COMMAND_STALE | COMMAND_WHOLE)
#define ANY_KEY .key_note = "A script may do with its keys what it likes."
#define ITS_TIME .complexity = "Depends on the script that is executed."
#define SCRIPT_SYNTAX(what) .syntax = what " numkeys [key...] [arg...]"

static const struct command script_subcommands[] = {
    {"script|exists", cmd_script_exists, -3, .flags = COMMAND_NOSCRIPT, .acl = SCRIPTING,
     .group = "scripting", .since = "2.6.0",
     .complexity = "O(N) where N is the number of scripts asked for",
     .summary = "Says which scripts EVALSHA knows.", .syntax = "sha1...",
     .tips = "request_policy:all_shards response_policy:agg_logical_and"},
    {"script|flush", cmd_script_flush, -2, .flags = COMMAND_NOSCRIPT, .acl = SCRIPTING,
     .group = "scripting", .since = "2.6.0",
     .complexity = "O(N) where N is the number of scripts known", .summary = "Forgets all scripts.",
     .syntax = "[flush-type: ASYNC|SYNC]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {"script|help", cmd_script_help, 2, .flags = ANYTIME, .acl = SCRIPTING, .group = "scripting",
     .since = "5.0.0", HELP_TEXT},
    {"script|kill", cmd_script_kill, 2, .flags = COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY,
     .acl = SCRIPTING, .group = "scripting", .since = "2.6.0", .complexity = "O(1)",
     .summary = "Ends the long script that a client of this node is running.",
     .tips = "request_policy:all_shards response_policy:one_succeeded"},
    {"script|load", cmd_script_load, 3, .flags = COMMAND_NOSCRIPT | COMMAND_STALE, .acl = SCRIPTING,
     .group = "scripting", .since = "2.6.0",
     .complexity = "O(N) where N is the length of the script",
     .summary = "Keeps a script for EVALSHA; replies its SHA-1.", .syntax = "script",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
};

/* Redis tells cluster-aware clients to send these to every shard. Here one node is enough. */
#define FUNCTIONS .acl = SCRIPTING, .group = "scripting", .since = "7.0.0"
#define PER_FUNCTION .complexity = "O(N) where N is the number of functions"

static const struct command function_subcommands[] = {
    {"function|delete", cmd_function_delete, 3, .flags = WRITE | COMMAND_NOSCRIPT, FUNCTIONS,
     PER_FUNCTION, .summary = "Deletes a library with its functions.", .syntax = "library-name"},
    {"function|dump", cmd_function_dump, 2, .flags = COMMAND_NOSCRIPT, FUNCTIONS, PER_FUNCTION,
     .summary = "Replies all libraries as one payload for FUNCTION RESTORE."},
    {"function|flush", cmd_function_flush, -2, .flags = WRITE | COMMAND_NOSCRIPT, FUNCTIONS,
     PER_FUNCTION, .summary = "Deletes all libraries.", .syntax = "[flush-type: ASYNC|SYNC]"},
    {"function|help", cmd_function_help, 2, .flags = ANYTIME, FUNCTIONS, HELP_TEXT},
    {"function|kill", cmd_script_kill, 2, .flags = COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, FUNCTIONS,
     .complexity = "O(1)",
     .summary = "Ends the long function that a client of this node is running."},
    {"function|list", cmd_function_list, -2, .flags = COMMAND_NOSCRIPT, FUNCTIONS, PER_FUNCTION,
     .summary = "Lists the libraries and their functions.",
     .syntax = "[LIBRARYNAME library-name-pattern] [WITHCODE]",
     .tips = "nondeterministic_output_order"},
    {"function|load", cmd_function_load, -3, .flags = WRITE | OOM | COMMAND_NOSCRIPT, FUNCTIONS,
     PER_FUNCTION, .summary = "Stores a library of Lua functions for all nodes; replies its name.",
     .syntax = "[REPLACE] function-code"},
    {"function|restore", cmd_function_restore, -3, .flags = WRITE | OOM | COMMAND_NOSCRIPT,
     FUNCTIONS, PER_FUNCTION, .summary = "Stores the libraries of a payload of FUNCTION DUMP.",
     .syntax = "serialized-value [policy: FLUSH|APPEND|REPLACE]"},
    {"function|stats", cmd_function_stats, 2, .flags = COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY,
     FUNCTIONS, .complexity = "O(1)", .summary = "Counts the libraries and their functions.",
     .tips = "nondeterministic_output"},
};

static const struct command rows[] = {
    {"eval", cmd_eval, -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2, ANY_KEY,
     .flags = RUNS | COMMAND_MAY_WRITE, .acl = SCRIPTING, .group = "scripting", .since = "2.6.0",
     ITS_TIME, .summary = "Runs a Lua script.", SCRIPT_SYNTAX("script"), .value = value_script,
     .joint = VALUE_SCRIPT},
    {"eval_ro", cmd_eval, -3, KEYS(0, 0, 0, "RO access"), .count_at = 2, ANY_KEY,
     .flags = RUNS | READS, .acl = SCRIPTING, .group = "scripting", .since = "7.0.0", ITS_TIME,
     .summary = "Runs a Lua script that only reads.", SCRIPT_SYNTAX("script"),
     .value = value_script, .joint = VALUE_SCRIPT},
    {"evalsha", cmd_evalsha, -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2,
     .flags = RUNS | COMMAND_MAY_WRITE | COMMAND_BY_SLOT, .acl = SCRIPTING, .group = "scripting",
     .since = "2.6.0", ITS_TIME, .summary = "Runs a Lua script by its SHA-1.",
     SCRIPT_SYNTAX("sha1"), .value = value_script, .joint = VALUE_SCRIPT},
    {"evalsha_ro", cmd_evalsha, -3, KEYS(0, 0, 0, "RO access"), .count_at = 2,
     .flags = RUNS | READS | COMMAND_BY_SLOT, .acl = SCRIPTING, .group = "scripting",
     .since = "7.0.0", ITS_TIME, .summary = "Runs a Lua script that only reads by its SHA-1.",
     SCRIPT_SYNTAX("sha1"), .value = value_script, .joint = VALUE_SCRIPT},
    {"fcall", cmd_fcall, -3, KEYS(0, 0, 0, "RW access update"), .count_at = 2, ANY_KEY,
     .flags = RUNS | COMMAND_MAY_WRITE, FUNCTIONS, ITS_TIME,
     .summary = "Calls a function of a library.", SCRIPT_SYNTAX("function"), .value = value_script,
     .joint = VALUE_SCRIPT},
    {"fcall_ro", cmd_fcall, -3, KEYS(0, 0, 0, "RO access"), .count_at = 2, ANY_KEY,
     .flags = RUNS | READS, FUNCTIONS, ITS_TIME,
     .summary = "Calls a function that has the flag no-writes.", SCRIPT_SYNTAX("function"),
     .value = value_script, .joint = VALUE_SCRIPT},
    {"function", NULL, -2, .group = "scripting", .since = "7.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "Holds the commands about libraries of functions.",
     SUBCOMMANDS(function_subcommands)},
    {"script", NULL, -2, .group = "scripting", .since = "2.6.0",
     .complexity = "Depends on subcommand.", .summary = "Holds the commands about scripts.",
     SUBCOMMANDS(script_subcommands)},
};

const struct command_table script_rows = {.rows = rows, .count = COUNT(rows)};
