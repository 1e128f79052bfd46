/* The commands that wait for elements, as data like those of exec_rows.c, with the same
 * invariants. */
#include "exec/commands/blocking_rows.h"

#include "exec/commands/row_words.h"
#include "exec/commands/stream_rows.h"
#include "exec/types/collection_values.h"

#define WAITS (WRITE | COMMAND_BLOCKING | COMMAND_WHOLE)
#define LISTS .acl = COMMAND_ACL_LIST, .group = "list"
#define SORTED_SETS .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set"

static const struct command rows[] = {
    {"blmove", ROUTE(BLOCKING), 6, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WAITS | OOM, LISTS, .since = "6.2.0", .complexity = "O(1)",
     .summary = "Moves an element from an end of one list to an end of another, and replies it. "
                "Waits for one.",
     .syntax = "source destination <wherefrom: LEFT|RIGHT> <whereto: LEFT|RIGHT> timeout",
     .value = value_blmove, .joint = VALUE_PLACES},
    {"blmpop", ROUTE(BLOCKING), -5, KEYS(0, 0, 0, "RW access delete"), .count_at = 2,
     .flags = WAITS, LISTS, .since = "7.0.0",
     .complexity = "O(N) where N is the number of elements replied",
     .summary = "Removes elements from an end of the first list that has any, and replies them. "
                "Waits for some.",
     .syntax = "timeout numkeys key... <where: LEFT|RIGHT> [COUNT count]", .value = value_blmpop,
     .joint = VALUE_PLACES},
    {"blpop", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS, LISTS,
     .since = "2.0.0", .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the first element of the first list that has any, and replies it. Waits "
                "for one.",
     .syntax = "key... timeout", .value = value_bpop, .joint = VALUE_PLACES},
    {"brpop", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS, LISTS,
     .since = "2.0.0", .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the last element of the first list that has any, and replies it. Waits "
                "for one.",
     .syntax = "key... timeout", .value = value_bpop, .joint = VALUE_PLACES},
    {"brpoplpush", ROUTE(BLOCKING), 4, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WAITS | OOM, LISTS, .since = "2.2.0", .complexity = "O(1)",
     .summary = "Moves the last element of one list to the front of another, and replies it. Waits "
                "for one.",
     .syntax = "source destination timeout", .value = value_blmove, .joint = VALUE_PLACES},
    {"bzmpop", ROUTE(BLOCKING), -5, KEYS(0, 0, 0, "RW access delete"), .count_at = 2,
     .flags = WAITS, SORTED_SETS, .since = "7.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with the lowest or highest scores from the first sorted set "
                "that has any, and replies them. Waits for some.",
     .syntax = "timeout numkeys key... <where: MIN|MAX> [COUNT count]", .value = value_bzmpop,
     .joint = VALUE_PLACES},
    {"bzpopmax", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS | FAST,
     SORTED_SETS, .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the member with the highest score from the first sorted set that has any, "
                "and replies it. Waits for one.",
     .syntax = "key... timeout", .value = value_bzpop, .joint = VALUE_PLACES},
    {"bzpopmin", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS | FAST,
     SORTED_SETS, .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the member with the lowest score from the first sorted set that has any, "
                "and replies it. Waits for one.",
     .syntax = "key... timeout", .value = value_bzpop, .joint = VALUE_PLACES},
};

const struct command_table blocking_rows = {
    .rows = rows, .count = COUNT(rows), .next = &stream_rows};
