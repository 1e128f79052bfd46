/* The work of joining sets. See joins.h. */
#include "exec/types/joins.h"

#include <stdlib.h>

#include "exec/types/places.h"

/* Looking for one member counts as so many bytes of work: a transaction has 5 million looks. */
#define LOOK_BYTES 107

/* Comparing a long member counts as one more look for each so many of its bytes. */
#define COMPARED_BYTES 4096

/* With a lookup for so many of its members, nearly all leaves of a source are read. */
#define DENSE_LOOKS 16

/* With fewer sources than this, merging them saves nothing. */
#define LEAST_MERGED 5

/* ---- the limit ------------------------------------------------------------------------------- */

static bool pay(struct value_op *op, uint64_t looks) {
    if (op->work_left == NULL || looks * LOOK_BYTES <= *op->work_left)
        return value_may_work(op, looks * LOOK_BYTES);
    value_error(op, "TOOLARGE unions, intersections and differences can look at 5 million members "
                    "in one command, transaction or script. This command has changed nothing: "
                    "combine fewer or smaller sets at a time");
    return false;
}

/* True if a difference merges the source at `index`. */
static bool is_merged(const struct value_op *op, size_t first, size_t index) {
    return op->place_count - first >= LEAST_MERGED &&
           place_count(op, index) < place_count(op, first);
}

size_t join_first_visited(const struct value_op *op, size_t first, char how) {
    size_t from = first;
    for (size_t i = first; how == 'i' && i < op->place_count; i++)
        from = place_count(op, i) < place_count(op, from) ? i : from;
    return from;
}

/* A result of up to `count` members is going to be stored. */
static bool expect_result(struct value_op *op, size_t first, uint64_t count) {
    for (size_t i = first; i < op->place_count && op->err == RD_OK; i++)
        if (place_count(op, i) > 0 && !elements_expect_copies(op->places[i]->elements, count))
            op->err = elements_error(op->places[i]->elements);
    return op->err == RD_OK;
}

/* A source in which so many members are looked up is read whole, in the first attempt. Each lookup
 * would search it for a node that is not there yet. */
static bool load_sources(struct value_op *op, size_t first, uint64_t visited) {
    for (size_t i = first; i < op->place_count; i++) {
        const uint64_t count = place_count(op, i);
        if (count > 0 && count <= DENSE_LOOKS * visited &&
            !elements_have_all(op->places[i]->elements) && op->err == RD_OK)
            op->err = elements_error(op->places[i]->elements);
    }
    return op->err == RD_OK;
}

bool join_pay(struct value_op *op, size_t first, char how, bool may_stop) {
    const size_t from = join_first_visited(op, first, how);
    if (may_stop)
        return true;
    const uint64_t visited = place_count(op, from);
    uint64_t looks = 0;
    for (size_t i = first; i < op->place_count; i++) {
        const uint64_t count = place_count(op, i);
        const bool is_whole = how == 'u' || count == 0 || (how == 'd' && is_merged(op, first, i));
        looks += is_whole ? count : visited;
    }
    if (!pay(op, looks) || (first > 0 && !expect_result(op, first, how == 'u' ? looks : visited)))
        return false;
    return load_sources(op, first, how == 'u' ? looks : visited);
}

bool join_pay_member(struct value_op *op, size_t sources, struct resp_slice member, bool is_paid) {
    const uint64_t each = member.len / COMPARED_BYTES + !is_paid;
    return each == 0 || pay(op, sources * each);
}

/* ---- differences ----------------------------------------------------------------------------- */

static bool merge(struct value_op *op, struct elements *into, const struct elements *from) {
    if (!elements_have_all(from))
        return false;
    for (uint32_t i = 0; i < elements_count(from); i++) {
        const struct resp_slice name = elements_at(from, i)->name;
        if (!join_pay_member(op, 1, name, true))
            return false;
        if (elements_find(into, name) == NULL)
            (void)elements_put(into, name, (struct resp_slice){0}, 0);
    }
    op->err = elements_error(into);
    return op->err == RD_OK;
}

bool difference_open(struct value_op *op, size_t first, struct difference *out) {
    elements_init(&out->merged, KIND_SET, 0);
    out->apart_count = 0;
    out->apart = calloc(op->place_count, sizeof(const struct elements *));
    if (out->apart == NULL) {
        op->err = RD_ENOMEM;
        return false;
    }
    for (size_t i = first + 1; i < op->place_count; i++) {
        if (place_count(op, i) == 0)
            continue;
        if (!is_merged(op, first, i))
            out->apart[out->apart_count++] = op->places[i]->elements;
        else if (!merge(op, &out->merged, op->places[i]->elements))
            return false;
    }
    return true;
}

bool difference_keeps(const struct difference *difference, struct resp_slice member) {
    if (elements_find(&difference->merged, member) != NULL)
        return false;
    for (size_t i = 0; i < difference->apart_count; i++)
        if (elements_find(difference->apart[i], member) != NULL)
            return false;
    return true;
}

void difference_free(struct difference *difference) {
    elements_free(&difference->merged);
    free(difference->apart);
}
