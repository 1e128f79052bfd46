/* The commands on sorted sets: their functions, and at the end their rows. value_zset_range.c has
 * the functions on ranges, value_zset_algebra.c those on several keys. */
#include "exec/types/zset/zset_commands.h"

#include <math.h>
#include <stdlib.h>

#include "exec/types/collections.h"
#include "exec/types/json/json_commands.h"
#include "exec/types/places.h"
#include "exec/types/row_words.h"
#include "exec/types/waiting.h"
#include "exec/types/zset/zset_range.h"
#include "replication/collection/element/score.h"

static void write_score(struct value_op *op, const struct element *element) {
    resp_write_double(&op->w, zset_score(element));
}

/* ---- reading --------------------------------------------------------------------------------- */

static void value_zcard(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_ZSET)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

/* ZSCORE and ZMSCORE. */
static void value_zscore(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    if (op->name[1] == 'm') {
        resp_write_array(&op->w, op->argc - 2);
    }
    for (size_t i = 2; i < op->argc; i++) {
        const struct element *element = elements_find(op->elements, op->argv[i]);
        if (element == NULL) {
            resp_write_null(&op->w);
        } else {
            write_score(op, element);
        }
    }
}

/* ZRANK and ZREVRANK. */
static void value_zrank(struct value_op *op) {
    bool with_score = op->argc == 4, reverse = op->name[2] == 'e';
    if (op->argc > 4) {
        collection_arity(op);
    } else if (with_score && !value_arg_is(op, 3, "withscore")) {
        value_error(op, "ERR syntax error");
    }
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    const struct element *element = elements_find(op->elements, op->argv[2]);
    if (element == NULL) {
        if (with_score) {
            resp_write_null_array(&op->w);
        } else {
            resp_write_null(&op->w);
        }
        return;
    }
    double score = zset_score(element);
    uint32_t below = zset_rank(op->elements, op->argv[2], score);
    uint32_t total = elements_count(op->elements);
    if (with_score) {
        resp_write_array(&op->w, 2);
    }
    resp_write_int(&op->w, reverse ? total - 1 - below : below);
    if (with_score) {
        resp_write_double(&op->w, score);
    }
}

static void value_zrandmember(struct value_op *op) {
    struct collection_draw draw;
    if (collection_parse_draw(op, "withscores", &draw) && !value_checked(op) &&
        collection_is(op, KIND_ZSET)) {
        collection_reply_draw(op, &draw, write_score);
    }
}

/* A score is a string here, also in RESP3. */
static void write_scanned(struct value_op *op, const struct element *element) {
    int proto = op->w.proto;
    op->w.proto = 2;
    write_score(op, element);
    op->w.proto = proto;
}

static void value_zscan(struct value_op *op) {
    collection_scan(op, KIND_ZSET, write_scanned);
}

/* ---- ZADD, ZINCRBY --------------------------------------------------------------------------- */

struct addition {
    bool nx, xx, gt,
        lt;       /* only new members; only old ones; only to a greater score; to a smaller one */
    bool changed; /* count those as well that got another score */
    bool increment;
    size_t first; /* index of the first score */
};

/* True of most scores, and of no option. */
static bool begins_with_digit(const struct value_op *op, size_t index) {
    return index < op->argc && op->argv[index].len > 0 && op->argv[index].data[0] >= '0' &&
           op->argv[index].data[0] <= '9';
}

static bool parse_addition(struct value_op *op, struct addition *out) {
    *out = (struct addition){.first = 2, .increment = op->name[1] == 'i'};
    for (; !begins_with_digit(op, out->first); out->first++) {
        if (value_arg_is(op, out->first, "nx")) {
            out->nx = true;
        } else if (value_arg_is(op, out->first, "xx")) {
            out->xx = true;
        } else if (value_arg_is(op, out->first, "ch")) {
            out->changed = true;
        } else if (value_arg_is(op, out->first, "incr")) {
            out->increment = true;
        } else if (value_arg_is(op, out->first, "gt")) {
            out->gt = true;
        } else if (value_arg_is(op, out->first, "lt")) {
            out->lt = true;
        } else {
            break;
        }
    }
    size_t rest = op->argc - out->first;
    const char *error = NULL;
    if (rest == 0 || rest % 2 != 0) {
        error = "ERR syntax error";
    } else if (out->nx && out->xx) {
        error = "ERR XX and NX options at the same time are not compatible";
    } else if ((out->gt && out->nx) || (out->lt && out->nx) || (out->gt && out->lt)) {
        error = "ERR GT, LT, and/or NX options at the same time are not compatible";
    } else if (out->increment && rest > 2) {
        error = "ERR INCR option supports a single increment-element pair";
    }
    if (error != NULL) {
        value_error(op, error);
    }
    return error == NULL;
}

static bool parse_scores(struct value_op *op, size_t first, double *out) {
    for (size_t i = first; i < op->argc; i += 2) {
        if (!collection_double(op->argv[i], &out[(i - first) / 2])) {
            value_error(op, "ERR value is not a valid float");
            return false;
        }
    }
    return true;
}

/* What became of one member. */
enum added { PASSED_OVER, KEPT, MOVED, ADDED, NOT_A_NUMBER };

/* Gives a member its score, which `step` has led to if this is an increment. */
static void put(struct value_op *op, const struct addition *how, struct resp_slice member,
                double step, double score) {
    const struct increment increment = increment_real(step, score);
    uint8_t bytes[SCORE_BYTES];
    if (!how->increment) {
        zset_put(op->elements, member, score);
        return;
    }
    score_put(bytes, score + 0.0); /* makes 0 of -0 */
    elements_increment(op->elements, member, elements_keep(op->elements, bytes, sizeof bytes), 0,
                       &increment);
}

static enum added add(struct value_op *op, const struct addition *how, struct resp_slice member,
                      double *score) {
    const struct element *old = elements_find(op->elements, member);
    double step = *score;
    if (old == NULL) {
        if (how->xx) {
            return PASSED_OVER;
        }
        put(op, how, member, step, *score);
        return ADDED;
    }
    double before = zset_score(old);
    if (how->nx) {
        return PASSED_OVER;
    }
    *score += how->increment ? before : 0;
    if (isnan(*score)) {
        return NOT_A_NUMBER;
    }
    if ((how->gt && *score <= before) || (how->lt && *score >= before)) {
        return PASSED_OVER;
    }
    bool moved = *score != before;
    *score = moved ? *score : before; /* -0 does not replace 0 */
    put(op, how, member, step, *score);
    return moved ? MOVED : KEPT;
}

static void add_all(struct value_op *op, const struct addition *how, double *scores) {
    int64_t counted = 0;
    enum added last = PASSED_OVER;
    for (size_t i = how->first; i < op->argc; i += 2) {
        last = add(op, how, op->argv[i + 1], &scores[(i - how->first) / 2]);
        counted += last == ADDED || (last == MOVED && how->changed);
    }
    if (last == NOT_A_NUMBER) { /* only an increment comes to that, and it is alone */
        value_error(op, "ERR resulting score is not a number (NaN)");
    } else if (!how->increment) {
        resp_write_int(&op->w, counted);
    } else if (last == PASSED_OVER) {
        resp_write_null(&op->w);
    } else {
        resp_write_double(&op->w, scores[0]);
    }
}

/* ZADD and ZINCRBY. */
void value_zadd(struct value_op *op) {
    struct addition how;
    if (!parse_addition(op, &how)) {
        return;
    }
    const size_t count = (op->argc - how.first) / 2;
    double one = 0, *scores = count == 1 ? &one : calloc(count, sizeof *scores);
    if (scores == NULL) {
        op->err = RD_ENOMEM;
        return;
    }
    if (parse_scores(op, how.first, scores) && !value_checked(op) && collection_is(op, KIND_ZSET)) {
        add_all(op, &how, scores);
    }
    if (scores != &one) {
        free(scores);
    }
}

/* ---- removing -------------------------------------------------------------------------------- */

static void value_zrem(struct value_op *op) {
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    int64_t removed = 0;
    for (size_t i = 2; i < op->argc; i++) {
        removed += elements_remove(op->elements, op->argv[i]);
    }
    resp_write_int(&op->w, removed);
}

/* ZPOPMIN and ZPOPMAX. */
static void value_zpop(struct value_op *op) {
    int64_t count = 1;
    if (op->argc > 3) {
        value_error(op, "ERR syntax error");
    } else if (op->argc == 3 && !collection_arg_count(op, 2, &count)) {
        return;
    }
    if (value_checked(op) || !collection_is(op, KIND_ZSET)) {
        return;
    }
    struct zset_found popped;
    op->err = zset_pop(op->elements, op->name[5] == 'a', count, &popped);
    if (op->err != RD_OK) {
        return;
    }
    bool nested = op->w.proto == 3 && op->argc == 3;
    resp_write_array(&op->w, nested ? popped.count : 2 * (size_t)popped.count);
    for (uint32_t i = 0; i < popped.count; i++) {
        if (nested) {
            resp_write_array(&op->w, 2);
        }
        resp_write_bulk(&op->w, popped.members[i].name.data, popped.members[i].name.len);
        resp_write_double(&op->w, popped.members[i].score);
    }
    zset_found_free(&popped);
}

/* ---- commands that may wait ------------------------------------------------------------------ */

static void value_bzmpop(struct value_op *op) {
    waiting_run_as(op, value_zmpop, op->name, 1, op->argc - 1, 1);
}

/* BZPOPMIN and BZPOPMAX. */
static void value_bzpop(struct value_op *op) {
    size_t at;
    struct zset_found popped;
    if (!waiting_begin_reply(op, KIND_ZSET, 3, &at)) {
        return;
    }
    op->err = zset_pop(op->places[at]->elements, op->name[6] == 'a', 1, &popped);
    if (op->err == RD_OK) {
        const struct zset_member unread = {resp_slice_text(""), 0}; /* it is computed again */
        const struct zset_member *member = popped.count > 0 ? popped.members : &unread;
        resp_write_bulk(&op->w, member->name.data, member->name.len);
        resp_write_double(&op->w, member->score);
        zset_found_free(&popped);
        place_note_change(op->places[at]);
    }
}

/* ---- rows ------------------------------------------------------------------------------------ */

static const struct command rows[] = {
    {"bzmpop", ROUTE(BLOCKING), -5, KEYS(0, 0, 0, "RW access delete"), .count_at = 2,
     .flags = WAITS, .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "7.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with the lowest or highest scores from the first sorted set "
                "that has any, and replies them. Waits for some.",
     .syntax = "timeout numkeys key... <where: MIN|MAX> [COUNT count]", .value = value_bzmpop,
     .joint = VALUE_PLACES,
     EVENTS(EVENT("zpopmin", ZSET, IF_SHRANK, .key = EACH_KEY, .options = "min"),
            EVENT("zpopmax", ZSET, IF_SHRANK, .key = EACH_KEY, .options = "max"))},
    {"bzpopmax", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the member with the highest score from the first sorted set that has any, "
                "and replies it. Waits for one.",
     .syntax = "key... timeout", .value = value_bzpop, .joint = VALUE_PLACES,
     EVENTS(EVENT("zpopmax", ZSET, IF_SHRANK, .key = EACH_KEY))},
    {"bzpopmin", ROUTE(BLOCKING), -3, KEYS(1, -2, 1, "RW access delete"), .flags = WAITS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the member with the lowest score from the first sorted set that has any, "
                "and replies it. Waits for one.",
     .syntax = "key... timeout", .value = value_bzpop, .joint = VALUE_PLACES,
     EVENTS(EVENT("zpopmin", ZSET, IF_SHRANK, .key = EACH_KEY))},
    {"zadd", ROUTE(CHANGE), -4, KEYS(1, 1, 1, "RW update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Adds members with scores, or gives them other scores.",
     .syntax = "key [condition: NX|XX] [comparison: GT|LT] [CH] [INCR] <data: score member>...",
     .value = value_zadd, .element_at = 3,
     EVENTS(EVENT("zadd", ZSET, IF_TOUCHED, .options = "!incr", .option_at = -2),
            EVENT("zincr", ZSET, IF_TOUCHED, .options = "incr", .option_at = -2))},
    {"zcard", ROUTE(READ), 2, KEYS(1, 1, 1, "RO"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0", .complexity = "O(1)",
     .summary = "Counts the members of a sorted set.", .syntax = "key", .value = value_zcard},
    {"zcount", ROUTE(READ), 4, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(log(N)) where N is the size of the set",
     .summary = "Counts the members with scores between two.", .syntax = "key min max",
     .value = value_zcount},
    {"zdiff", ROUTE(KEYS_TOGETHER), -3, KEYS(0, 0, 0, "RO access"), .count_at = 1, .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Replies the members of the first sorted set that none of the others has.",
     .syntax = "numkeys key... [WITHSCORES]", .value = value_zset_join, .joint = VALUE_PLACES},
    {"zdiffstore", ROUTE(KEYS_TOGETHER), -4, KEYS(1, 1, 1, "OW update"), .count_at = 2,
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_SORTED_SET,
     .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what ZDIFF replies; replies how many members that are.",
     .syntax = "destination numkeys key...", .value = value_zset_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("zdiffstore", ZSET, IF_POSITIVE))},
    {"zincrby", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW access update"), .flags = WRITE | OOM | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0", .complexity = "O(1)",
     .summary = "Adds to the score of a member.", .syntax = "key increment member",
     .value = value_zadd, .element_at = 3, EVENTS(EVENT("zincr", ZSET, IF_TOUCHED))},
    {"zinter", ROUTE(KEYS_TOGETHER), -3, KEYS(0, 0, 0, "RO access"), .count_at = 1, .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary =
         "Replies the members that all of the sorted sets have, with their scores aggregated.",
     .syntax = "numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM|MIN|MAX|COUNT>] "
               "[WITHSCORES]",
     .value = value_zset_join, .joint = VALUE_PLACES},
    {"zintercard", ROUTE(KEYS_TOGETHER), -3, KEYS(0, 0, 0, "RO access"), .count_at = 1,
     .flags = READS, .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "7.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Counts the members that all of the sorted sets have.",
     .syntax = "numkeys key... [LIMIT limit]", .value = value_zset_join, .joint = VALUE_PLACES},
    {"zinterstore", ROUTE(KEYS_TOGETHER), -4, KEYS(1, 1, 1, "OW update"), .count_at = 2,
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_SORTED_SET,
     .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what ZINTER replies; replies how many members that are.",
     .syntax = "destination numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: "
               "SUM|MIN|MAX|COUNT>]",
     .value = value_zset_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("zinterstore", ZSET, IF_POSITIVE))},
    {"zlexcount", ROUTE(READ), 4, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.8.9",
     .complexity = "O(log(N)) where N is the size of the set",
     .summary = "Counts the members between two names, where all have one score.",
     .syntax = "key min max", .value = value_zcount},
    {"zmpop", ROUTE(KEYS_TOGETHER), -4, KEYS(0, 0, 0, "RW access delete"), .count_at = 1,
     .flags = WRITE, .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "7.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with the smallest or greatest scores from the first sorted "
                "set that has any, and replies them.",
     .syntax = "numkeys key... <where: MIN|MAX> [COUNT count]", .value = value_zmpop,
     .joint = VALUE_PLACES,
     EVENTS(EVENT("zpopmin", ZSET, IF_SHRANK, .key = EACH_KEY, .options = "min"),
            EVENT("zpopmax", ZSET, IF_SHRANK, .key = EACH_KEY, .options = "max"))},
    {"zmscore", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Replies the scores of several members.", .syntax = "key member...",
     .value = value_zscore, .element_at = 2},
    {"zpopmax", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with the greatest scores and replies them.",
     .syntax = "key [count]", .value = value_zpop,
     EVENTS(EVENT("zpopmax", ZSET, IF_SHRANK, .key = EACH_KEY))},
    {"zpopmin", ROUTE(CHANGE), -2, KEYS(1, 1, 1, "RW access delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "5.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with the smallest scores and replies them.",
     .syntax = "key [count]", .value = value_zpop,
     EVENTS(EVENT("zpopmin", ZSET, IF_SHRANK, .key = EACH_KEY))},
    {"zrandmember", ROUTE(READ), -2, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members replied",
     .summary = "Replies one member or more, chosen by chance.",
     .syntax = "key [options: count [WITHSCORES]]", .tips = "nondeterministic_output",
     .value = value_zrandmember},
    {"zrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary = "Replies the members in a range of ranks, scores or names.",
     .syntax = "key start stop [sortby: BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     .value = value_zrange},
    {"zrangebylex", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.8.9",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary = "Replies the members between two names, where all have one score.",
     .syntax = "key min max [LIMIT offset count]", .value = value_zrange},
    {"zrangebyscore", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.0.5",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary = "Replies the members with scores between two.",
     .syntax = "key min max [WITHSCORES] [LIMIT offset count]", .value = value_zrange},
    {"zrangestore", ROUTE(KEYS_TOGETHER), -5, KEYS(1, 2, 1, "OW update"), .rest_flags = "RO access",
     .flags = WRITE | OOM, .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(log(N)+M) for N members, of which M are stored",
     .summary = "Stores what ZRANGE replies; replies how many members that are.",
     .syntax = "dst src min max [sortby: BYSCORE|BYLEX] [REV] [LIMIT offset count]",
     .value = value_zrangestore, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("zrangestore", ZSET, IF_POSITIVE))},
    {"zrank", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(log(N)) where N is the size of the set",
     .summary = "Replies how many members stand before one, by score.",
     .syntax = "key member [WITHSCORE]", .value = value_zrank, .element_at = 2},
    {"zrem", ROUTE(CHANGE), -3, KEYS(1, 1, 1, "RW delete"), .flags = WRITE | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0",
     .complexity = "O(N) where N is the number of members given",
     .summary = "Removes members; replies how many there were.", .syntax = "key member...",
     .value = value_zrem, .element_at = 2, EVENTS(EVENT("zrem", ZSET, IF_POSITIVE))},
    {"zremrangebylex", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.8.9",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members between two names, where all have one score.",
     .syntax = "key min max", .value = value_zremrange,
     EVENTS(EVENT("zremrangebylex", ZSET, IF_POSITIVE))},
    {"zremrangebyrank", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members from one rank to another.", .syntax = "key start stop",
     .value = value_zremrange, EVENTS(EVENT("zremrangebyrank", ZSET, IF_POSITIVE))},
    {"zremrangebyscore", ROUTE(CHANGE), 4, KEYS(1, 1, 1, "RW delete"), .flags = WRITE,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0",
     .complexity = "O(M*log(N)) for N members, of which M are removed",
     .summary = "Removes the members with scores between two.", .syntax = "key min max",
     .value = value_zremrange, EVENTS(EVENT("zremrangebyscore", ZSET, IF_POSITIVE))},
    {"zrevrange", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary = "Replies the members in a range of ranks, the greatest score first.",
     .syntax = "key start stop [WITHSCORES]", .value = value_zrange},
    {"zrevrangebylex", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.8.9",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary =
         "Replies the members between two names, the greatest first, where all have one score.",
     .syntax = "key max min [LIMIT offset count]", .value = value_zrange},
    {"zrevrangebyscore", ROUTE(READ), -4, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.2.0",
     .complexity = "O(log(N)+M) for N members, of which M are replied",
     .summary = "Replies the members with scores between two, the greatest first.",
     .syntax = "key max min [WITHSCORES] [LIMIT offset count]", .value = value_zrange},
    {"zrevrank", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(log(N)) where N is the size of the set",
     .summary = "Replies how many members stand before one, the greatest score first.",
     .syntax = "key member [WITHSCORE]", .value = value_zrank, .element_at = 2},
    {"zscan", ROUTE(READ), -3, KEYS(1, 1, 1, "RO access"), .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "2.8.0",
     .complexity = "O(N) where N is the count",
     .summary = "Goes through the members and their scores in pages.",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
     .tips = "nondeterministic_output", .value = value_zscan},
    {"zscore", ROUTE(READ), 3, KEYS(1, 1, 1, "RO access"), .flags = READS | FAST,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "1.2.0", .complexity = "O(1)",
     .summary = "Replies the score of a member.", .syntax = "key member", .value = value_zscore,
     .element_at = 2},
    {"zunion", ROUTE(KEYS_TOGETHER), -3, KEYS(0, 0, 0, "RO access"), .count_at = 1, .flags = READS,
     .acl = COMMAND_ACL_SORTED_SET, .group = "sorted-set", .since = "6.2.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Replies the members of all the sorted sets, with their scores aggregated.",
     .syntax = "numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: SUM|MIN|MAX|COUNT>] "
               "[WITHSCORES]",
     .value = value_zset_join, .joint = VALUE_PLACES},
    {"zunionstore", ROUTE(KEYS_TOGETHER), -4, KEYS(1, 1, 1, "OW update"), .count_at = 2,
     .rest_flags = "RO access", .flags = WRITE | OOM, .acl = COMMAND_ACL_SORTED_SET,
     .group = "sorted-set", .since = "2.0.0",
     .complexity = "O(N) where N is the number of members in all sets",
     .summary = "Stores what ZUNION replies; replies how many members that are.",
     .syntax = "destination numkeys key... [WEIGHTS weight...] [AGGREGATE <aggregate: "
               "SUM|MIN|MAX|COUNT>]",
     .value = value_zset_join, .joint = VALUE_PLACES,
     EVENTS(OVERWRITES(IF_POSITIVE), EVENT("zunionstore", ZSET, IF_POSITIVE))},
};

const struct command_table zset_rows = {.rows = rows, .count = COUNT(rows), .next = &json_rows};
