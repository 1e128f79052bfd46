/* Members of sorted sets: added, removed, looked up, drawn. Not here: ranges
 * (value_zset_range.c), what joins several (value_zset_algebra.c). */
#include <math.h>
#include <stdlib.h>

#include "exec/types/collection_values.h"
#include "exec/types/collections.h"
#include "exec/types/zset/zset_range.h"
#include "replication/collection/score.h"

static void write_score(struct value_op *op, const struct element *element) {
    resp_write_double(&op->w, zset_score(element));
}

/* ---- reading --------------------------------------------------------------------------------- */

void value_zcard(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_ZSET)) {
        resp_write_int(&op->w, elements_count(op->elements));
    }
}

/* ZSCORE and ZMSCORE. */
void value_zscore(struct value_op *op) {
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
void value_zrank(struct value_op *op) {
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

void value_zrandmember(struct value_op *op) {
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

void value_zscan(struct value_op *op) {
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

void value_zrem(struct value_op *op) {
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
void value_zpop(struct value_op *op) {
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
