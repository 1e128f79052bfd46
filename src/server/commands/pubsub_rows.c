/* The subcommands of PUBSUB, as data like those of command_rows.c, with the same invariants. */
#include "server/commands/pubsub_rows.h"

#include "exec/types/row_words.h"
#include "server/commands/common/commands.h"

const struct command pubsub_subcommands[PUBSUB_SUBCOMMANDS] = {
    {"pubsub|channels", cmd_pubsub_facts, -2, .flags = MESSAGES, .group = "pubsub",
     .since = "2.8.0", .complexity = "O(N) where N is the number of channels",
     .summary = "Lists the channels that clients are subscribed to.", .syntax = "[pattern]"},
    {"pubsub|help", cmd_pubsub_help, 2, .flags = ANYTIME, .group = "pubsub", .since = "6.2.0",
     .complexity = "O(1)", .summary = "Lists the subcommands."},
    {"pubsub|numpat", cmd_pubsub_facts, 2, .flags = MESSAGES, .group = "pubsub", .since = "2.8.0",
     .complexity = "O(1)", .summary = "Counts the patterns that clients are subscribed to."},
    {"pubsub|numsub", cmd_pubsub_facts, -2, .flags = MESSAGES, .group = "pubsub", .since = "2.8.0",
     .complexity = "O(N) where N is the number of channels given",
     .summary = "Counts the clients that are subscribed to channels.", .syntax = "[channel...]"},
    {"pubsub|shardchannels", cmd_pubsub_facts, -2, .flags = MESSAGES, .group = "pubsub",
     .since = "7.0.0", .complexity = "O(N) where N is the number of shard channels",
     .summary = "Lists the shard channels that clients are subscribed to.", .syntax = "[pattern]"},
    {"pubsub|shardnumsub", cmd_pubsub_facts, -2, .flags = MESSAGES, .group = "pubsub",
     .since = "7.0.0", .complexity = "O(N) where N is the number of shard channels given",
     .summary = "Counts the clients that are subscribed to shard channels.",
     .syntax = "[shardchannel...]"},
};
