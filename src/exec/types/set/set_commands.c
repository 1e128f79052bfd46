/* The commands on sets: their functions, and at the end their rows. value_set_algebra.c has the
 * functions on several sets. */
#include "exec/types/set/set_commands.h"

#include <stdlib.h>

#include "exec/types/collections.h"
#include "exec/types/geo/geo_commands.h"
#include "exec/types/row_words.h"

static void write_member(struct value_op *op, struct resp_slice member) {
    resp_write_bulk(&op->w, member.data, member.len);
}

/* ---- reading --------------------------------------------------------------------------------- */

static void value_scard(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_SET)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

/* SISMEMBER and SMISMEMBER. */
static void value_sismember(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    if (op->name[1] == 'm') {
        resp_write_array(&op->w, op->argc - 2);
    }
    for (size_t i = 2; i < op->argc; i++) {
        resp_write_int(&op->w, elements_find(op->elements, op->argv[i]) != NULL);
    }
}

void value_smembers(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    collection_write_members(op, op->elements, true);
}

static void value_srandmember(struct value_op *op) {
    struct collection_draw draw;
    if (collection_parse_draw(op, NULL, &draw) && !value_checked(op) &&
        collection_is(op, KIND_SET)) {
        collection_reply_draw(op, &draw, NULL);
    }
}

static void value_sscan(struct value_op *op) {
    collection_scan(op, KIND_SET, NULL);
}

/* ---- changing -------------------------------------------------------------------------------- */

static void value_sadd(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    uint32_t before = elements_count(op->elements);
    for (size_t i = 2; i < op->argc; i++) {
        elements_put_member(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, elements_count(op->elements) - before);
}

static void value_srem(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    int64_t removed = 0;
    for (size_t i = 2; i < op->argc; i++) {
        removed += elements_remove(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, removed);
}

/* Removes members by chance and writes them as a set. */
static void pop(struct value_op *op, struct prng *prng, uint32_t count) {
    uint32_t *drawn = collection_draw(prng, elements_count(op->elements), false, count);
    struct resp_slice *members = calloc(count, sizeof *members);
    if (drawn == NULL || members == NULL) {
        free(drawn);
        free(members);
        op->err = RD_ENOMEM;
        return;
    }
    for (uint32_t i = 0; i < count; i++) { /* each removal moves the others */
        members[i] = elements_at(op->elements, drawn[i])->name;
    }
    resp_write_set(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_member(op, members[i]);
        elements_remove(op->elements, members[i]);
    }
    free(drawn);
    free(members);
}

static void value_spop(struct value_op *op) {
    int64_t count = 1;
    if (op->argc > 3) {
        value_error(op, "ERR syntax error");
    } else if (op->argc == 3 && !collection_arg_count(op, 2, &count)) {
        return;
    }
    if (value_checked(op) || !collection_is(op, KIND_SET)) {
        return;
    }
    struct prng prng;
    collection_chance(op, &prng);
    uint32_t total = elements_count(op->elements);
    count = count < total ? count : total;
    if (op->argc == 3) {
        if (count == total) {
            collection_write_members(op, op->elements, false);
            elements_remove_range(op->elements, 0, elements_count(op->elements));
        } else if (count > 0) {
            pop(op, &prng, (uint32_t)count);
        } else {
            resp_write_set(&op->w, 0);
        }
    } else if (total == 0) {
        resp_write_null(&op->w);
    } else {
        struct resp_slice member = collection_draw_one(op);
        write_member(op, member);
        elements_remove(op->elements, member);
    }
}

/* ---- rows ------------------------------------------------------------------------------------ */

static const struct command rows[] = {
    {"sadd", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW insert"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Adds members to a set; replies how many are new.", .syntax = "key member...",
     .value = value_sadd, .element_at = 2, EVENTS(EVENT("sadd", SET, IF_POSITIVE))},
    {"scard", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST, .acl = COMMAND_ACL_SET,
     .group = "set", .since = "1.0.0", .complexity = "O(1)",
     .summary = "Counts the members of a set.", .syntax = "key", .value = value_scard},
    {"sdiff", ROUTE(KEYS_TOGETHER), -2, KEYS(1, -1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Replies the members of the first set that none of the others has.",
     .syntax = "key...", .tips = "nondeterministic_output_order", .value = value_set_join,
     .joint = VALUE_PLACES},
    {"sdiffstore", ROUTE(KEYS_TOGETHER), -3, KEYS(1, -1, 1, "OW update"), .rest_flags = "RO access",
     .flags = WRITE | OOM, .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what SDIFF replies; replies how many members that are.",
     .syntax = "destination key...", .value = value_set_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("sdiffstore", SET, IF_POSITIVE))},
    {"sinter", ROUTE(KEYS_TOGETHER), -2, KEYS(1, -1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Replies the members that all of the sets have.", .syntax = "key...",
     .tips = "nondeterministic_output_order", .value = value_set_join, .joint = VALUE_PLACES},
    {"sintercard", ROUTE(KEYS_TOGETHER), -3, KEYS(0, 0, 0, "RO access"), .count_at = 1,
     .flags = READS, .acl = COMMAND_ACL_SET, .group = "set", .since = "7.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Counts the members that all of the sets have.",
     .syntax = "numkeys key... [LIMIT limit]", .value = value_sintercard, .joint = VALUE_PLACES},
    {"sinterstore", ROUTE(KEYS_TOGETHER), -3, KEYS(1, -1, 1, "OW update"),
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_SET, .group = "set",
     .since = "1.0.0", .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what SINTER replies; replies how many members that are.",
     .syntax = "destination key...", .value = value_set_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("sinterstore", SET, IF_POSITIVE))},
    {"sismember", ROUTE(READ), 3, KEYS(1, 1, 1, "RO"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0", .complexity = "O(1)",
     .summary = "Says whether a set has a member.", .syntax = "key member",
     .value = value_sismember, .element_at = 2},
    {"smembers", ROUTE(READ), 2, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_SET,
     .group = "set", .since = "1.0.0", .complexity = "O(N) where N is the size of the set",
     .summary = "Replies all members.", .syntax = "key", .tips = "nondeterministic_output_order",
     .value = value_smembers},
    {"smismember", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Says of each member whether the set has it.", .syntax = "key member...",
     .value = value_sismember, .element_at = 2},
    {"smove", ROUTE(KEYS_TOGETHER), 4, KEYS(1, 2, 1, "RW access delete"), .rest_flags = "RW insert",
     .flags = WRITE | FAST, .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(1)", .summary = "Moves a member from one set to another.",
     .syntax = "source destination member", .value = value_smove, .joint = VALUE_PLACES,
     EVENTS(EVENT("srem", SET, IF_SHRANK), EVENT("del", GENERIC, IF_GONE),
            EVENT("sadd", SET, IF_GREW, .key = 1))},
    {"spop", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes one member or more, chosen by chance, and replies them.",
     .syntax = "key [count]", .tips = "nondeterministic_output", .value = value_spop,
     EVENTS(EVENT("spop", SET, IF_SHRANK))},
    {"srandmember", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members replied",
     .summary = "Replies one member or more, chosen by chance.", .syntax = "key [count]",
     .tips = "nondeterministic_output", .value = value_srandmember},
    {"srem", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Removes members; replies how many there were.", .syntax = "key member...",
     .value = value_srem, .element_at = 2, EVENTS(EVENT("srem", SET, IF_POSITIVE))},
    {"sscan", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS, .acl = COMMAND_ACL_SET,
     .group = "set", .since = "2.8.0", .complexity = "O(N) where N is the count",
     .summary = "Goes through the members in pages.",
     .syntax = "key cursor [MATCH pattern] [COUNT count]", .tips = "nondeterministic_output",
     .value = value_sscan},
    {"sunion", ROUTE(KEYS_TOGETHER), -2, KEYS(1, -1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SET, .group = "set", .since = "1.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Replies the members that any of the sets has.", .syntax = "key...",
     .tips = "nondeterministic_output_order", .value = value_set_join, .joint = VALUE_PLACES},
    {"sunionstore", ROUTE(KEYS_TOGETHER), -3, KEYS(1, -1, 1, "OW update"),
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_SET, .group = "set",
     .since = "1.0.0", .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what SUNION replies; replies how many members that are.",
     .syntax = "destination key...", .value = value_set_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("sunionstore", SET, IF_POSITIVE))},
};

const struct command_table set_rows = {.rows = rows, .count = COUNT(rows), .next = &geo_rows};
