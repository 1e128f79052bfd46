/* Several sorted sets: ZUNION, ZINTER, ZDIFF and what stores them, ZINTERCARD, ZRANGESTORE, ZMPOP.
 * Plain sets take part as if all scores were 1. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/joins.h"
#include "exec/types/places.h"
#include "exec/types/value_kind.h"
#include "exec/types/zset/zset_commands.h"
#include "exec/types/zset/zset_range.h"
#include "replication/collection/element/score.h"
#include "replication/values/ring/database.h"

enum aggregate { SUM, MIN, MAX, COUNT /* a sum, in which each score is 1 */ };

struct source {
    size_t number;  /* among the sources, as the command names them */
    uint32_t count; /* of its members */
};

struct join {
    size_t target;        /* keys before the first source: 1 if the result is stored */
    char how;             /* 'u', 'i', 'd' */
    bool counts;          /* ZINTERCARD */
    bool scores;          /* WITHSCORES */
    int64_t limit;        /* 0: none */
    double *weights;      /* owned; NULL: all are 1 */
    struct source *order; /* owned: as they are joined. It decides how sums are rounded */
    enum aggregate aggregate;
};

/* ---- arguments ------------------------------------------------------------------------------- */

static bool parse_weights(struct value_op *op, size_t first, size_t count, struct join *join) {
    free(join->weights);
    join->weights = calloc(count, sizeof *join->weights);
    if (join->weights == NULL) {
        op->err = RD_ENOMEM;
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (!collection_double(op->argv[first + i], &join->weights[i])) {
            value_error(op, "ERR weight value is not a float");
            return false;
        }
    }
    return true;
}

static bool parse_aggregate(struct value_op *op, size_t index, enum aggregate *out) {
    static const char *const names[] = {"sum", "min", "max", "count"};
    for (size_t i = 0; i <= COUNT; i++) {
        if (value_arg_is(op, index, names[i])) {
            *out = (enum aggregate)i;
            return true;
        }
    }
    return false;
}

static bool parse_limit(struct value_op *op, size_t index, int64_t *out) {
    if (!value_arg_i64(op, index, "ERR LIMIT can't be negative", out)) {
        return false;
    }
    if (*out < 0) {
        value_error(op, "ERR LIMIT can't be negative");
    }
    return *out >= 0;
}

/* Parses what follows the keys. As in Redis, that comes behind a look at what the keys hold. */
static bool parse_options(struct value_op *op, size_t first, size_t keys, struct join *join) {
    bool weighs = join->how != 'd' && !join->counts;
    for (size_t i = first; i < op->argc; i++) {
        size_t left = op->argc - i - 1;
        if (weighs && left >= keys && value_arg_is(op, i, "weights")) {
            if (!parse_weights(op, i + 1, keys, join)) {
                return false;
            }
            i += keys;
        } else if (weighs && left >= 1 && value_arg_is(op, i, "aggregate") &&
                   parse_aggregate(op, i + 1, &join->aggregate)) {
            i++;
        } else if (join->target == 0 && !join->counts && value_arg_is(op, i, "withscores")) {
            join->scores = true;
        } else if (join->counts && left >= 1 && value_arg_is(op, i, "limit")) {
            if (!parse_limit(op, ++i, &join->limit)) {
                return false;
            }
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

static bool all_have_members(struct value_op *op, size_t first) {
    for (size_t i = first; i < op->place_count; i++) {
        const struct elements *elements = op->places[i]->elements;
        bool set = value_collects(elements) && elements->kind == KIND_SET;
        if (!place_is(op, i, set ? KIND_SET : KIND_ZSET)) {
            return false;
        }
    }
    return true;
}

/* ---- joining --------------------------------------------------------------------------------- */

/* The weighted score of an element of that source. Infinity times 0 is no number. */
static double weigh(const struct value_op *op, const struct join *join, size_t source,
                    const struct element *element) {
    const bool is_one =
        join->aggregate == COUNT || op->places[join->target + source]->elements->kind == KIND_SET;
    return (is_one ? 1 : zset_score(element)) * (join->weights != NULL ? join->weights[source] : 1);
}

/* The same of a member; false: it is not there. */
static bool score_in(const struct value_op *op, const struct join *join, size_t source,
                     struct resp_slice member, double *out) {
    const struct elements *elements = op->places[join->target + source]->elements;
    const struct element *element =
        value_collects(elements) ? elements_find(elements, member) : NULL;
    if (element != NULL) {
        *out = weigh(op, join, source, element);
    }
    return element != NULL;
}

static double aggregate(enum aggregate how, double a, double b) {
    double sum = a + b;
    switch (how) {
    case MIN:
        return b < a ? b : a;
    case MAX:
        return b > a ? b : a;
    default:
        return isnan(sum) ? 0 : sum; /* inf and -inf */
    }
}

static int smallest_first(const void *left, const void *right) {
    const struct source *a = left, *b = right;
    if (a->count != b->count) {
        return a->count < b->count ? -1 : 1;
    }
    return (a->number > b->number) - (a->number < b->number);
}

/* As Redis does: the smallest first, but where all are taken from the first. Error: RD_ENOMEM. */
static enum rd_err order_sources(const struct value_op *op, struct join *join) {
    size_t sources = op->place_count - join->target;
    join->order = calloc(sources + 1, sizeof *join->order);
    if (join->order == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < sources; i++) {
        join->order[i] = (struct source){i, place_count(op, join->target + i)};
    }
    if (join->how != 'd') {
        qsort(join->order, sources, sizeof *join->order, smallest_first);
    }
    return RD_OK;
}

/* A join under way. */
struct joining {
    struct value_op *op;
    const struct join *join;
    size_t source; /* the one that is being visited */
    bool may_stop, is_refused;
    struct difference difference;
    struct elements *out;
};

/* Aggregates `*score` with those in all later sources. False: one of them lacks the member. */
static bool intersect(const struct joining *j, struct resp_slice member, double *score) {
    for (size_t i = 1; i < j->op->place_count - j->join->target; i++) {
        double other;
        if (!score_in(j->op, j->join, j->join->order[i].number, member, &other)) {
            return false;
        }
        *score = aggregate(j->join->aggregate, *score, other);
    }
    return true;
}

/* Takes in a member of the source that is being visited. False: no more are wanted. */
static bool take_member(struct joining *j, struct resp_slice member, double score) {
    const char how = j->join->how;
    const size_t sources = how == 'u' ? 1 : j->op->place_count - j->join->target;
    if (!join_pay_member(j->op, sources, member, !j->may_stop)) {
        j->is_refused = true;
        return false;
    }
    score = isnan(score) ? 0 : score; /* as in Redis, not in the later sources of `intersect` */
    const struct element *known = how == 'u' ? elements_find(j->out, member) : NULL;
    if (known != NULL) { /* its score is in bytes that `out` keeps, so it changes where it is */
        score = aggregate(j->join->aggregate, zset_score(known), score);
        score_put((uint8_t *)known->value.data, score);
    } else if (how == 'u' || (how == 'i' ? intersect(j, member, &score)
                                         : difference_keeps(&j->difference, member))) {
        uint8_t bytes[SCORE_BYTES];
        score_put(bytes, score); /* shown as it is: -0 too */
        elements_put(j->out, member, elements_keep(j->out, bytes, sizeof bytes), 0);
    }
    return elements_error(j->out) == RD_OK &&
           (j->join->limit == 0 || elements_count(j->out) < j->join->limit);
}

/* ZINTERCARD needs no scores. */
static bool count_member(void *arg, struct resp_slice member) {
    return take_member(arg, member, 0);
}

static void visit_source(struct joining *j) {
    struct elements *elements = j->op->places[j->join->target + j->source]->elements;
    if (j->join->counts) {
        collection_visit(elements, j->may_stop, count_member, j);
        return;
    }
    if (!elements_have_all(elements)) {
        return;
    }
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        const struct element *at = elements_at(elements, i);
        if (!take_member(j, at->name, weigh(j->op, j->join, j->source, at))) {
            return;
        }
    }
}

/* False: an error is written, or is op->err. */
static bool join_all(struct value_op *op, struct join *join, struct elements *out) {
    const size_t visited = join->how == 'u' ? op->place_count - join->target : 1;
    struct joining j = {.op = op,
                        .join = join,
                        .may_stop = join->limit > 0 && join->limit < JOIN_SMALL_LIMIT,
                        .out = out};
    if (!join_pay(op, join->target, join->how, j.may_stop)) {
        return false;
    }
    op->err = order_sources(op, join);
    j.is_refused =
        op->err != RD_OK || (join->how == 'd' && !difference_open(op, join->target, &j.difference));
    for (size_t i = 0; i < visited && !j.is_refused && op->err == RD_OK; i++) {
        j.source = join->order[i].number;
        if (place_count(op, join->target + j.source) > 0) {
            visit_source(&j);
        }
        op->err = elements_error(out);
    }
    difference_free(&j.difference);
    return op->err == RD_OK && !j.is_refused;
}

/* Writes all members by their scores. */
static void write_members(struct value_op *op, const struct elements *found, bool scores) {
    const struct zset_range all = {.by = ZSET_BY_RANK, .end = -1, .limit = -1};
    struct zset_found order;
    op->err = zset_find(found, &all, &order);
    if (op->err == RD_OK) {
        zset_write(op, &order, scores);
        zset_found_free(&order);
    }
}

/* ZUNION, ZINTER, ZDIFF, ZUNIONSTORE, ZINTERSTORE, ZDIFFSTORE, ZINTERCARD. */
void value_zset_join(struct value_op *op) {
    bool stores = strstr(op->name, "store") != NULL;
    struct join join = {
        .target = stores, .how = op->name[1], .counts = strstr(op->name, "card") != NULL};
    struct elements found;
    size_t keys;
    char few[80];
    snprintf(few, sizeof few, "ERR at least 1 input key is needed for '%s' command", op->name);
    if (!place_numkeys(op, 1 + stores, NULL, few, "ERR syntax error", &keys)) {
        return;
    }
    if (value_checked(op) || !all_have_members(op, stores) ||
        !parse_options(op, 2 + stores + keys, keys, &join)) {
        free(join.weights);
        return;
    }
    if (join.counts && op->place_count == 1) {
        const uint32_t count = place_count(op, 0);
        resp_write_int(&op->w, join.limit > 0 && join.limit < count ? join.limit : count);
        return;
    }
    elements_init(&found, KIND_ZSET, 0);
    bool is_whole = join_all(op, &join, &found);
    if (is_whole && stores) {
        op->err = place_store(op->places[0], &found);
        is_whole = op->err == RD_OK;
    }
    if (is_whole && (stores || join.counts)) {
        resp_write_int(&op->w, elements_count(&found));
    } else if (is_whole) {
        write_members(op, &found, join.scores);
    }
    elements_free(&found);
    free(join.weights);
    free(join.order);
}

/* ---- a part of one --------------------------------------------------------------------------- */

struct found_part {
    struct zset_found found;
    uint8_t score[SCORE_BYTES];
};

static struct element found_member(void *arg, uint32_t index) {
    struct found_part *part = arg;
    const struct zset_member *member = &part->found.members[index];
    return place_member(member->name, member->score, part->score);
}

/* The names stay where they are, also if the source is the place that is cleared. */
void value_zrangestore(struct value_op *op) {
    struct zset_range range = {0};
    struct found_part part = {0};
    bool scores = false;
    if (!zset_parse_range(op, 3, &range, &scores) || value_checked(op) ||
        !place_is(op, 1, KIND_ZSET)) {
        return;
    }
    const struct elements *from = op->places[1]->elements;
    uint32_t count = 0;
    if (place_count(op, 1) > 0) {
        if (zset_count(from, &range, &count) == RD_OK && elements_expect_copies(from, count)) {
            op->err = zset_find(from, &range, &part.found);
        }
        op->err = op->err != RD_OK ? op->err : elements_error(from);
    }
    if (op->err == RD_OK) {
        op->err = place_fill(op->places[0], KIND_ZSET, part.found.count, found_member, &part);
    }
    resp_write_int(&op->w, part.found.count);
    zset_found_free(&part.found);
}

void value_zmpop(struct value_op *op) {
    size_t keys, first;
    int64_t count;
    struct zset_found popped;
    if (!place_numkeys(op, 1, PLACE_FEW_KEYS, PLACE_FEW_KEYS, "ERR syntax error", &keys)) {
        return;
    }
    bool greatest = value_arg_is(op, 2 + keys, "max");
    if (!greatest && !value_arg_is(op, 2 + keys, "min")) {
        value_error(op, "ERR syntax error");
        return;
    }
    if (!place_parse_count(op, 3 + keys, &count) || value_checked(op) ||
        !place_find(op, KIND_ZSET, &first)) {
        return;
    }
    if (first == op->place_count) {
        resp_write_null_array(&op->w);
        return;
    }
    op->err = zset_pop(op->places[first]->elements, greatest, count, &popped);
    if (op->err != RD_OK) {
        return;
    }
    resp_write_array(&op->w, 2);
    const struct resp_slice key = database_shown(op->argv[2 + first]);
    resp_write_bulk(&op->w, key.data, key.len);
    resp_write_array(&op->w, popped.count);
    for (uint32_t i = 0; i < popped.count; i++) {
        resp_write_array(&op->w, 2);
        resp_write_bulk(&op->w, popped.members[i].name.data, popped.members[i].name.len);
        resp_write_double(&op->w, popped.members[i].score);
    }
    zset_found_free(&popped);
    place_note_change(op->places[first]);
}
