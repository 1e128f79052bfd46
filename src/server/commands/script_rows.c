/* The commands about scripts, as data like those of command_rows.c, with the same invariants. */
#include "server/commands/script_rows.h"

#include "exec/commands/exec_rows.h"
#include "exec/types/row_words.h"
#include "server/commands/common/commands.h"
#include "server/commands/transactions/cmd_eval.h"
#include "server/commands/transactions/cmd_function.h"

#define SCRIPTING COMMAND_ACL_SCRIPTING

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
     .summary = "Ends the long scripts that are running, at any node.",
     .tips = "request_policy:all_shards response_policy:one_succeeded"},
    {"script|load", cmd_script_load, 3, .flags = COMMAND_NOSCRIPT | COMMAND_STALE, .acl = SCRIPTING,
     .group = "scripting", .since = "2.6.0",
     .complexity = "O(N) where N is the length of the script",
     .summary = "Keeps a script for EVALSHA; replies its SHA-1.", .syntax = "script",
     .tips = "request_policy:all_nodes response_policy:all_succeeded"},
    {"script|show", cmd_script_show, 3, .flags = COMMAND_NOSCRIPT | COMMAND_STALE, .acl = SCRIPTING,
     .group = "scripting", .since = "8.0.0",
     .complexity = "O(N) where N is the length of the script",
     .summary = "Replies the text of a script that EVALSHA knows.", .syntax = "sha1"},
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
     .complexity = "O(1)", .summary = "Ends the long functions that are running, at any node."},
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
    {"function", NULL, -2, .group = "scripting", .since = "7.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "Holds the commands about libraries of functions.",
     SUBCOMMANDS(function_subcommands)},
    {"script", NULL, -2, .group = "scripting", .since = "2.6.0",
     .complexity = "Depends on subcommand.", .summary = "Holds the commands about scripts.",
     SUBCOMMANDS(script_subcommands)},
};

const struct command_table script_rows = {.rows = rows, .count = COUNT(rows), .next = &exec_rows};
