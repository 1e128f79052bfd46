/* SORT and SORT_RO, as data like those of exec_rows.c, with the same invariants. */
#include "exec/commands/sort_rows.h"

#include "exec/commands/row_words.h"
#include "exec/commands/stream_rows.h"
#include "exec/types/collection_values.h"

static const struct command rows[] = {
    {"sort", ROUTE(SORT), -2, KEYS(1, 1, 1, "RO access"),
     .flags = WRITE | OOM | COMMAND_STORES | COMMAND_WHOLE,
     .acl = COMMAND_ACL_SET | COMMAND_ACL_SORTED_SET | COMMAND_ACL_LIST | COMMAND_ACL_DANGEROUS,
     .group = "generic", .since = "1.0.0",
     .complexity = "O(N*log(N)) where N is the number of elements",
     .summary =
         "Replies the elements of a list, set or sorted set in order, or stores them as a list.",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern]... [order: ASC|DESC] [ALPHA] "
               "[STORE destination]",
     .value = value_sort, .joint = VALUE_PLACES, EVENTS(EVENT("sortstore", LIST, IF_POSITIVE))},
    {"sort_ro", ROUTE(SORT), -2, KEYS(1, 1, 1, "RO access"), .flags = READS | COMMAND_WHOLE,
     .acl = COMMAND_ACL_SET | COMMAND_ACL_SORTED_SET | COMMAND_ACL_LIST | COMMAND_ACL_DANGEROUS,
     .group = "generic", .since = "7.0.0",
     .complexity = "O(N*log(N)) where N is the number of elements",
     .summary = "Replies the elements of a list, set or sorted set in order.",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern]... [order: ASC|DESC] [ALPHA]",
     .value = value_sort, .joint = VALUE_PLACES},
};

const struct command_table sort_rows = {.rows = rows, .count = COUNT(rows), .next = &stream_rows};
