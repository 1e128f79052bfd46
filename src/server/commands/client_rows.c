/* The subcommands of CLIENT, and MONITOR and LOLWUT, as data like those of command_rows.c, with the
 * same invariants. */
#include "server/commands/client_rows.h"

#include "exec/types/row_words.h"
#include "server/commands/common/commands.h"
#include "server/commands/script_rows.h"

#define TYPES "NORMAL|MASTER|PRIMARY|SLAVE|REPLICA|PUBSUB"
#define NEGATABLE(prefix)                                                                          \
    "[" prefix "ID client-id...] [" prefix "TYPE <client-type: " TYPES ">] [" prefix               \
    "USER username] [" prefix "ADDR address] [" prefix "LADDR address] [" prefix "IP ip] [" prefix \
    "NAME name] [" prefix "FLAGS flags] [" prefix "LIB-NAME libname] [" prefix                     \
    "LIB-VER libver] [" prefix "DB db:integer] [" prefix "CAPA capa] "
#define FILTERS                                                                                    \
    NEGATABLE("") NEGATABLE("NOT-") "[SKIPME <skipme: YES|NO>] [MAXAGE seconds] [IDLE seconds]"

const struct command client_subcommands[CLIENT_SUBCOMMANDS] = {
    {"client|caching", cmd_client_caching, 3, .flags = ALWAYS, .acl = CONNECTION,
     .group = "connection", .since = "6.0.0", .complexity = "O(1)",
     .summary = "With OPTIN or OPTOUT: says whether the keys of the next command are tracked.",
     .syntax = "<mode: YES|NO>"},
    {"client|capa", cmd_client_capa, -3, .flags = ALWAYS | COMMAND_ALLOW_BUSY | AT_ONCE,
     .acl = CONNECTION, .group = "connection", .since = "8.0.0", .complexity = "O(1)",
     .summary = "Notes what the client library can handle.", .syntax = "capability..."},
    {"client|getname", cmd_client_getname, 2, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "2.6.9", .complexity = "O(1)",
     .summary = "Shows the name of this connection."},
    {"client|getredir", cmd_client_getredir, 2, .flags = ALWAYS, .acl = CONNECTION,
     .group = "connection", .since = "6.0.0", .complexity = "O(1)",
     .summary =
         "Shows the connection that gets the invalidations of this one; 0: itself; -1: none."},
    {"client|help", cmd_client_help, 2, .flags = ANYTIME | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "5.0.0", HELP_TEXT},
    {"client|id", cmd_client_id, 2, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "5.0.0", .complexity = "O(1)",
     .summary = "Shows the id of this connection, which is unique in the cluster."},
    {"client|info", cmd_client_info, 2, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "6.2.0", .complexity = "O(1)",
     .summary = "Describes this connection in one line.", .tips = "nondeterministic_output"},
    {"client|kill", cmd_client_kill, -3, .flags = ADMIN, .acl = CONNECTION, .group = "connection",
     .since = "2.4.0", .complexity = "O(N) where N is the number of connections",
     .summary = "Closes the connection with this address, or all that pass all filters.",
     .syntax = "[address] " FILTERS},
    {"client|list", cmd_client_list, -2, .flags = ADMIN, .acl = CONNECTION, .group = "connection",
     .since = "2.4.0", .complexity = "O(N) where N is the number of connections",
     .summary = "Describes the connections that pass all filters, one per line.", .syntax = FILTERS,
     .tips = "nondeterministic_output"},
    {"client|no-evict", cmd_client_no_evict, 3, .flags = ADMIN, .acl = CONNECTION,
     .group = "connection", .since = "7.0.0", .complexity = "O(1)",
     .summary = "Keeps this connection when maxmemory-clients has others closed.",
     .syntax = "<enabled: ON|OFF>"},
    {"client|no-touch", cmd_client_no_touch, 3, .flags = ALWAYS, .acl = CONNECTION,
     .group = "connection", .since = "7.2.0", .complexity = "O(1)",
     .summary = "Keeps this connection's reads, except TOUCH, from counting for eviction.",
     .syntax = "<enabled: ON|OFF>"},
    {"client|pause", cmd_client_pause, -3, .flags = ADMIN, .acl = CONNECTION, .group = "connection",
     .since = "3.0.0", .complexity = "O(1)",
     .summary = "Has the commands of clients wait for some milliseconds.",
     .syntax = "timeout [mode: WRITE|ALL]"},
    {"client|reply", cmd_client_reply, 3, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "3.2.0", .complexity = "O(1)",
     .summary = "Turns the replies to this connection on or off.",
     .syntax = "<action: ON|OFF|SKIP>"},
    {"client|setinfo", cmd_client_setinfo, 4, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "7.2.0", .complexity = "O(1)",
     .summary = "Notes the name or version of the client library.",
     .syntax = "<attr: LIB-NAME libname|LIB-VER libver>"},
    {"client|setname", cmd_client_setname, 3, .flags = ALWAYS | AT_ONCE, .acl = CONNECTION,
     .group = "connection", .since = "2.6.9", .complexity = "O(1)",
     .summary = "Gives this connection a name.", .syntax = "connection-name"},
    {"client|tracking", cmd_client_tracking, -3, .flags = ALWAYS, .acl = CONNECTION,
     .group = "connection", .since = "6.0.0", .complexity = "O(1)",
     .summary =
         "Has this connection told when keys that it has read, or keys with some prefixes, change.",
     .syntax = "<status: ON|OFF> [REDIRECT client-id] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] "
               "[NOLOOP]"},
    {"client|trackinginfo", cmd_client_trackinginfo, 2, .flags = ALWAYS, .acl = CONNECTION,
     .group = "connection", .since = "6.2.0", .complexity = "O(1)",
     .summary = "Shows the options of CLIENT TRACKING on this connection."},
    {"client|unblock", cmd_client_unblock, -3, .flags = ADMIN, .acl = CONNECTION,
     .group = "connection", .since = "5.0.0",
     .complexity = "O(N) where N is the number of "
                   "connections",
     .summary =
         "Ends a command that waits on another connection, as if its time were up or with an "
         "error; replies whether there was one.",
     .syntax = "client-id [unblock-type: TIMEOUT|ERROR]"},
    {"client|unpause", cmd_client_unpause, 2, .flags = ADMIN, .acl = CONNECTION,
     .group = "connection", .since = "6.2.0",
     .complexity = "O(N) where N is the number of commands that wait",
     .summary = "Ends what CLIENT PAUSE has begun."},
};

static const struct command rows[] = {
    {"lolwut", cmd_lolwut, -1, .flags = READS | FAST | AT_ONCE, .group = "server", .since = "5.0.0",
     .complexity = "O(1)", .summary = "Shows the version of the server.",
     .syntax = "[VERSION version]"},
    {"monitor", cmd_monitor, 1, .flags = ADMIN, .group = "server", .since = "1.0.0",
     .complexity = "O(1)", .summary = "Shows each command of this node's clients from now on."},
};

const struct command_table monitor_rows = {
    .rows = rows, .count = COUNT(rows), .next = &script_rows};
