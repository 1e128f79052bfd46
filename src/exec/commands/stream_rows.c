/* The commands on streams, as data like those of exec_rows.c, with the same invariants. */
#include "exec/commands/stream_rows.h"

#include "exec/commands/hll_rows.h"
#include "exec/commands/row_words.h"
#include "exec/types/collection_values.h"

#define REFERENCES "[condition: KEEPREF|DELREF|ACKED]"
#define STREAMS .acl = COMMAND_ACL_STREAM, .group = "stream"

static const struct command group_subcommands[] = {
    {"xgroup|create", ROUTE(CHANGE), -5, KEYS(2, 2, 1, "RW insert"), .flags = WRITE | OOM, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Creates a consumer group that delivers the entries after an id.",
     .syntax = "key group id [MKSTREAM] [ENTRIESREAD entries-read]", .value = value_xgroup_create},
    {"xgroup|createconsumer", ROUTE(CHANGE), 5, KEYS(2, 2, 1, "RW insert"), .flags = WRITE | OOM,
     STREAMS, .since = "6.2.0", .complexity = "O(1)", .summary = "Adds a consumer to a group.",
     .syntax = "key group consumer", .value = value_xgroup_createconsumer},
    {"xgroup|delconsumer", ROUTE(CHANGE), 5, KEYS(2, 2, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of the consumer's pending entries",
     .summary = "Removes a consumer with its pending entries; replies how many these were.",
     .syntax = "key group consumer", .value = value_xgroup_delconsumer},
    {"xgroup|destroy", ROUTE(CHANGE), 4, KEYS(2, 2, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Removes a consumer group.", .syntax = "key group", .value = value_xgroup_destroy},
    {"xgroup|help", ROUTE(XGROUP_HELP), 2, .flags = ANYTIME | AT_ONCE, STREAMS, .since = "5.0.0",
     HELP_TEXT},
    {"xgroup|setid", ROUTE(CHANGE), -5, KEYS(2, 2, 1, "RW update"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Has a consumer group go on with the entries after an id.",
     .syntax = "key group id [ENTRIESREAD entries-read]", .value = value_xgroup_setid},
};

static const struct command info_subcommands[] = {
    {"xinfo|consumers", ROUTE(READ), 4, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of consumers",
     .summary = "Lists the consumers of a group.", .syntax = "key group",
     .tips = "nondeterministic_output", .value = value_xinfo_consumers},
    {"xinfo|groups", ROUTE(READ), 3, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of consumers",
     .summary = "Lists the consumer groups of a stream, and how far each has come.",
     .syntax = "key", .value = value_xinfo_groups},
    {"xinfo|help", ROUTE(XINFO_HELP), 2, .flags = ANYTIME | AT_ONCE, STREAMS, .since = "5.0.0",
     HELP_TEXT},
    {"xinfo|stream", ROUTE(READ), -3, KEYS(2, 2, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(1), with FULL O(N) where N is the number of entries shown",
     .summary = "Shows how long a stream is, its greatest id, and its first and last entry.",
     .syntax = "key [options: FULL [COUNT count]]", .value = value_xinfo_stream},
};

static const struct command rows[] = {
    {"xack", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Acknowledges entries that a group has delivered; replies how many were pending.",
     .syntax = "key group id...", .value = value_xack},
    {"xackdel", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update delete"), .flags = WRITE | FAST,
     STREAMS, .since = "8.2.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Acknowledges entries and removes them from the stream.",
     .syntax = "key group " REFERENCES " <ids: IDS numids id...>", .value = value_xdelex},
    {"xadd", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Adds an entry to a stream, and may trim it; replies the entry's id.",
     .syntax = "key [NOMKSTREAM] " REFERENCES " [trim: <strategy: MAXLEN|MINID> [operator: =|~] "
               "threshold [LIMIT count]] <id-selector: *|id> <data: field value>...",
     .tips = "nondeterministic_output", .value = value_xadd},
    {"xautoclaim", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "6.2.0", .complexity = "O(N) where N is the count",
     .summary = "Gives a consumer the pending entries that have been idle for too long.",
     .syntax = "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     .tips = "nondeterministic_output", .value = value_xautoclaim},
    {"xclaim", ROUTE(CHANGE), -6, KEYS(1, 1, 1, "RW update"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Gives pending entries to another consumer.",
     .syntax = "key group consumer min-idle-time id... [IDLE ms] [TIME unix-time-milliseconds] "
               "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
     .tips = "nondeterministic_output", .value = value_xclaim},
    {"xdel", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Removes entries of a stream; replies how many there were.", .syntax = "key id...",
     .value = value_xdel},
    {"xdelex", ROUTE(CHANGE), -5, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST, STREAMS,
     .since = "8.2.0", .complexity = "O(N) where N is the number of ids given",
     .summary = "Removes entries of a stream, with a choice of what that means for its groups.",
     .syntax = "key " REFERENCES " <ids: IDS numids id...>", .value = value_xdelex},
    {"xgroup", NULL, -2, .group = "stream", .since = "5.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "Holds the commands that manage consumer groups.", SUBCOMMANDS(group_subcommands)},
    {"xinfo", NULL, -2, .group = "stream", .since = "5.0.0", .complexity = "Depends on subcommand.",
     .summary = "Holds the commands that describe streams.", SUBCOMMANDS(info_subcommands)},
    {"xlen", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, STREAMS, .since = "5.0.0",
     .complexity = "O(1)", .summary = "Counts the entries of a stream.", .syntax = "key",
     .value = value_xlen},
    {"xpending", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries or consumers replied",
     .summary = "Shows the entries that a group has delivered and that are not acknowledged.",
     .syntax = "key group [filters: [IDLE min-idle-time] start end count [consumer]]",
     .tips = "nondeterministic_output", .value = value_xpending},
    {"xrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries from one id to another.",
     .syntax = "key start end [COUNT count]", .value = value_xrange},
    {"xread", ROUTE(XREAD), -4, .flags = READS | COMMAND_BLOCKING | COMMAND_STREAMS | COMMAND_WHOLE,
     .key_flags = "RO access", STREAMS, .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries of streams that come after given ids. With BLOCK it waits for "
                "some.",
     .syntax = "[COUNT count] [BLOCK milliseconds] <streams: STREAMS key... id...>",
     .value = value_xread, .joint = VALUE_PLACES},
    {"xreadgroup", ROUTE(XREAD), -7,
     .flags = WRITE | COMMAND_BLOCKING | COMMAND_STREAMS | COMMAND_WHOLE, .key_flags = "RO access",
     STREAMS, .since = "5.0.0", .complexity = "O(N) where N is the number of entries replied",
     .summary = "Delivers entries that no other consumer of the group has got, or its own pending "
                "ones again. With BLOCK it waits for some.",
     .syntax = "<group-block: GROUP group consumer> [COUNT count] [BLOCK milliseconds] [NOACK] "
               "<streams: STREAMS key... id...>",
     .value = value_xreadgroup, .joint = VALUE_PLACES},
    {"xrevrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS, STREAMS,
     .since = "5.0.0", .complexity = "O(N) where N is the number of entries replied",
     .summary = "Replies the entries from one id back to another.",
     .syntax = "key end start [COUNT count]", .value = value_xrange},
    {"xsetid", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST, STREAMS,
     .since = "5.0.0", .complexity = "O(1)",
     .summary = "Sets the greatest id of a stream, behind which new ones begin.",
     .syntax = "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
     .value = value_xsetid},
    {"xtrim", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE, STREAMS,
     .since = "5.0.0", .complexity = "O(log(N)) where N is the length of the stream",
     .summary = "Removes the oldest entries of a stream; replies how many.",
     .syntax =
         "key <trim: <strategy: MAXLEN|MINID> [operator: =|~] threshold [LIMIT count] " REFERENCES
         ">",
     .tips = "nondeterministic_output", .value = value_xtrim},
};

const struct command_table stream_rows = {.rows = rows, .count = COUNT(rows), .next = &hll_rows};
