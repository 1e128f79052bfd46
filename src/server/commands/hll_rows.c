/* The commands on HyperLogLogs, as data like those of command_rows.c, with the same invariants. */
#include "server/commands/hll_rows.h"

#include "server/clients/call.h"
#include "server/commands/cmd_value.h"
#include "server/commands/commands.h"
#include "server/commands/row_words.h"
#include "server/commands/script_rows.h"
#include "server/values/hll_values.h"

#define HLLS .acl = COMMAND_ACL_HYPERLOGLOG, .group = "hyperloglog"

/* One key needs no transaction: it is a plain read. */
static enum call_progress cmd_pfcount(struct call *call) {
    return call->argc == 2 ? cmd_value_read(call) : cmd_value_places(call);
}

static enum call_progress cmd_pfselftest(struct call *call) {
    struct value_op op = {.argv = call->argv, .argc = call->argc, .name = call->row->name};
    return cmd_value_run(call, &op);
}

static const struct command rows[] = {
    {"pfadd", cmd_value_change, -2, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of elements given",
     .summary = "Adds elements to a HyperLogLog; replies 1 if that has changed it.",
     .syntax = "key [element...]", .value = value_pfadd},
    {"pfcount", cmd_pfcount, -2, KEYS(1, -1, 1, "RO access"), .flags = READS, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of keys",
     .summary = "Estimates how many distinct elements have been added to HyperLogLogs.",
     .syntax = "key...", .value = value_pfcount, .joint = VALUE_PLACES},
    {"pfdebug", cmd_value_change, 3, KEYS(2, 2, 1, "RW access"),
     .flags = WRITE | OOM | COMMAND_ADMIN, HLLS, .since = "2.8.9", .complexity = "O(1)",
     .summary = "Shows the registers or the encoding of a HyperLogLog, or makes it dense.",
     .syntax = "<subcommand: GETREG|DECODE|ENCODING|TODENSE> key", .value = value_pfdebug},
    {"pfmerge", cmd_value_places, -2, KEYS(1, -1, 1, "RW access insert"), .rest_flags = "RO access",
     .flags = WRITE | OOM, HLLS, .since = "2.8.9",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Adds the elements of HyperLogLogs to another one.",
     .syntax = "destkey [sourcekey...]", .value = value_pfmerge, .joint = VALUE_PLACES},
    {"pfselftest", cmd_pfselftest, 1, .flags = COMMAND_ADMIN, HLLS, .since = "2.8.9",
     .complexity = "O(1)", .summary = "Checks the encodings and the accuracy of HyperLogLogs.",
     .value = value_pfselftest},
};

const struct command_table hll_rows = {.rows = rows, .count = COUNT(rows), .next = &script_rows};
