/* The commands on bitmaps: their rows. values.h declares the functions that stand in other files.
 * */
#include "exec/types/bitmap/bitmap_commands.h"

#include "exec/types/hll/hll_commands.h"
#include "exec/types/row_words.h"
#include "exec/types/values.h"

static const struct command rows[] = {
    {"bitcount", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "2.6.0",
     .complexity = "O(N) where N is the length of the range",
     .summary = "Counts the bits that are set.",
     .syntax = "key [range: start [end-unit-block: end [unit: BYTE|BIT]]]",
     .value = value_bitcount},
    {"bitfield", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access update variable_flags"),
     .key_note = "A call with GET only reads.", .flags = WRITE | OOM, .acl = COMMAND_ACL_BITMAP,
     .group = "bitmap", .since = "3.2.0",
     .complexity = "O(1) for each subcommand; a call that writes adds O(N), where N is the length "
                   "of the string",
     .summary = "Reads and writes integers of any width at any bit.",
     .syntax = "key [operation: <get-block: GET encoding offset>|<write: [OVERFLOW "
               "<overflow-block: WRAP|SAT|FAIL>] <write-operation: <set-block: SET encoding offset "
               "value>|<incrby-block: INCRBY encoding offset increment>>>]...",
     .value = value_bitfield, EVENTS(EVENT("setbit", STRING, IF_DIFFERS))},
    {"bitfield_ro", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "6.0.0",
     .complexity = "O(1) for each subcommand", .summary = "Reads integers of any width at any bit.",
     .syntax = "key [get-block: GET encoding offset]...", .value = value_bitfield},
    {"bitop", ROUTE(ANY_SLOTS), -4, KEYS(2, -1, 1, "OW update"), .rest_flags = "RO access",
     .flags = WRITE | OOM, .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "2.6.0",
     .complexity = "O(N) where N is the length of the longest value",
     .summary = "Combines the bits of keys into another key; replies its length.",
     .syntax = "<operation: AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE> destkey key...",
     .value = value_bitop, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("set", STRING, IF_POSITIVE))},
    {"bitpos", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "2.8.7",
     .complexity = "O(N) where N is the length of the range",
     .summary = "Finds the first bit that is 0, or 1.",
     .syntax = "key bit [range: start [end-unit-block: end [unit: BYTE|BIT]]]",
     .value = value_bitpos},
    {"getbit", ROUTE(READ), 3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "2.2.0", .complexity = "O(1)",
     .summary = "Replies one bit.", .syntax = "key offset", .value = value_getbit},
    {"setbit", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW access update"), .flags = WRITE | OOM,
     .acl = COMMAND_ACL_BITMAP, .group = "bitmap", .since = "2.2.0",
     .complexity = "O(N) where N is the length of the string",
     .summary = "Sets one bit; replies what it was.", .syntax = "key offset value",
     .value = value_setbit, EVENTS(EVENT("setbit", STRING, IF_DIFFERS))},
};

const struct command_table bitmap_rows = {.rows = rows, .count = COUNT(rows), .next = &hll_rows};
