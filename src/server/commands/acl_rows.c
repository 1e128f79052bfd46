/* ACL and its subcommands, as data like those of command_rows.c, with the same invariants. */
#include "server/commands/connection/cmd_acl.h"

#include "exec/types/row_words.h"
#include "server/commands/client_rows.h"

#define SERVER .group = "server"
#define ALL_USERS .complexity = "O(N) where N is the number of users"
#define TO_ALL_NODES .tips = "request_policy:all_nodes response_policy:all_succeeded"

static const struct command subcommands[] = {
    {"acl|cat", cmd_acl_cat, -2, .flags = ALWAYS, SERVER, .since = "6.0.0", .complexity = "O(1)",
     .summary = "Lists the categories of commands, or the commands of one.",
     .syntax = "[category]"},
    {"acl|deluser", cmd_acl_deluser, -3, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Deletes users on all nodes, and closes their connections.",
     .syntax = "username...", TO_ALL_NODES},
    {"acl|dryrun", cmd_acl_dryrun, -4, .flags = ADMIN, SERVER, .since = "7.0.0",
     .complexity = "O(1)", .summary = "Says whether a user may run a command, without running it.",
     .syntax = "username command [arg...]"},
    {"acl|genpass", cmd_acl_genpass, -2, .flags = ALWAYS, SERVER, .since = "6.0.0",
     .complexity = "O(1)", .summary = "Makes a random password, of 256 bits or as many as asked.",
     .syntax = "[bits]"},
    {"acl|getuser", cmd_acl_getuser, 3, .flags = ADMIN, SERVER, .since = "6.0.0",
     .complexity = "O(N) where N is the number of the user's rules",
     .summary = "Shows the rules of a user.", .syntax = "username"},
    {"acl|help", cmd_acl_help, 2, .flags = ANYTIME, SERVER, .since = "6.0.0", HELP_TEXT},
    {"acl|list", cmd_acl_list, 2, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Shows all users, as lines of an ACL file."},
    {"acl|load", cmd_acl_load, 2, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Replaces the users of all nodes with those in this node's ACL file."},
    {"acl|log", cmd_acl_log, -2, .flags = ADMIN, SERVER, .since = "6.0.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Shows the commands and logins that this node has denied, or forgets them.",
     .syntax = "[operation: count|RESET]"},
    {"acl|save", cmd_acl_save, 2, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Writes all users to this node's ACL file.", TO_ALL_NODES},
    {"acl|setuser", cmd_acl_setuser, -3, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Creates or changes a user on all nodes.", .syntax = "username [rule...]",
     TO_ALL_NODES},
    {"acl|users", cmd_acl_users, 2, .flags = ADMIN, SERVER, .since = "6.0.0", ALL_USERS,
     .summary = "Lists the names of all users."},
    {"acl|whoami", cmd_acl_whoami, 2, .flags = ALWAYS, SERVER, .since = "6.0.0",
     .complexity = "O(1)", .summary = "Names the user of this connection."},
};

static const struct command rows[] = {
    {"acl", NULL, -2, SERVER, .since = "6.0.0", .complexity = "Depends on subcommand.",
     .summary = "Holds the commands about users and their rights.", SUBCOMMANDS(subcommands)},
};

const struct command_table acl_rows = {.rows = rows, .count = COUNT(rows), .next = &monitor_rows};
