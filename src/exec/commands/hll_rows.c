/* The commands on HyperLogLogs, as data like those of exec_rows.c, with the same invariants. */
#include "exec/commands/hll_rows.h"

#include "exec/commands/eval_rows.h"
#include "exec/commands/row_words.h"
#include "exec/types/hll/hll_values.h"

#define HLLS .acl = COMMAND_ACL_HYPERLOGLOG, .group = "hyperloglog"

static const struct command rows[] = {
    {"pfadd", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of elements given",
     .summary = "Adds elements to a HyperLogLog; replies 1 if that has changed it.",
     .syntax = "key [element...]", .value = value_pfadd,
     EVENTS(EVENT("pfadd", STRING, IF_POSITIVE))},
    {"pfcount", ROUTE(PFCOUNT), -2, KEYS(1, -1, 1, "RO access"), .flags = READS, HLLS,
     .since = "2.8.9", .complexity = "O(N) where N is the number of keys",
     .summary = "Estimates how many distinct elements have been added to HyperLogLogs.",
     .syntax = "key...", .value = value_pfcount, .joint = VALUE_PLACES},
    {"pfdebug", ROUTE(CHANGE), 3, KEYS(2, 2, 1, "RW access"), .flags = WRITE | OOM | COMMAND_ADMIN,
     HLLS, .since = "2.8.9", .complexity = "O(1)",
     .summary = "Shows the registers or the encoding of a HyperLogLog, or makes it dense.",
     .syntax = "<subcommand: GETREG|DECODE|ENCODING|TODENSE> key", .value = value_pfdebug},
    {"pfmerge", ROUTE(KEYS_TOGETHER), -2, KEYS(1, -1, 1, "RW access insert"),
     .rest_flags = "RO access", .flags = WRITE | OOM, HLLS, .since = "2.8.9",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Adds the elements of HyperLogLogs to another one.",
     .syntax = "destkey [sourcekey...]", .value = value_pfmerge, .joint = VALUE_PLACES,
     EVENTS(EVENT("pfadd", STRING, IF_POSITIVE))},
    {"pfselftest", ROUTE(PFSELFTEST), 1, .flags = COMMAND_ADMIN, HLLS, .since = "2.8.9",
     .complexity = "O(1)", .summary = "Checks the encodings and the accuracy of HyperLogLogs.",
     .value = value_pfselftest},
};

const struct command_table hll_rows = {.rows = rows, .count = COUNT(rows), .next = &eval_rows};
