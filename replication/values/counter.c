/* Reading counters. See counter.h. */
#include "replication/values/counter.h"

#include <stdlib.h>

#include "replication/version/hlc.h"

/* ---- siblings -------------------------------------------------------------------------------- */

bool term_at(const struct object *object, const struct lifetimes *lifetimes, uint32_t index,
             uint64_t wall_ms, struct counter_term *out) {
    const struct sibling *sibling = &object->siblings[index];
    if (sibling->kind == KIND_TTL || sibling->value == NULL)
        return false;
    *out = (struct counter_term){sibling,
                                 {sibling->value->bytes, sibling->value->len},
                                 !lifetime_is_over(lifetimes, sibling, wall_ms)};
    return true;
}

/* True if the newest string that is no part has expired: older ones do not take its place. */
static bool string_is_over(const struct lifetimes *lifetimes, uint64_t wall_ms) {
    return lifetimes->base != NULL && lifetime_is_over(lifetimes, lifetimes->base, wall_ms);
}

enum rd_err terms_of(const struct object *object, uint64_t wall_ms, struct counter_term **out,
                     uint32_t *count) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    struct counter_term *terms = malloc(((size_t)object->count + 1) * sizeof *terms);
    bool over = string_is_over(&lifetimes, wall_ms);
    uint32_t n = 0;
    if (terms == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < object->count; i++) {
        struct counter_term *term = &terms[n];
        if (!term_at(object, &lifetimes, i, wall_ms, term))
            continue;
        term->alive &= !over || term->sibling->part;
        n++;
    }
    *out = terms;
    *count = n;
    return RD_OK;
}

/* ---- adding up ------------------------------------------------------------------------------- */

static enum counter_role take_base(struct counter *counter, struct resp_slice value) {
    if (counter->has_base || counter->overruled.data != NULL)
        return COUNTER_BEATEN;
    counter->has_base = true;
    counter->based = value;
    if (amount_parse(value, false, &counter->base))
        return COUNTER_BASE;
    counter->hidden = counter->parts == 0;
    return COUNTER_TEXT;
}

enum counter_role counter_take(struct counter *counter, struct resp_slice value, bool is_part) {
    struct part part;
    if (!is_part || !part_read(value, &part))
        return take_base(counter, value);
    const struct floor *floor =
        counter->floors != NULL ? floors_find(counter->floors, part.id) : NULL;
    if (floor != NULL && floor->writes >= part.writes) {
        if (counter->overruled.data == NULL)
            counter->overruled = part.shown;
        return COUNTER_OVERRULED;
    }
    if (floor != NULL)
        amount_subtract(&part.sum, &floor->sum);
    amount_add(&counter->added, &part.sum);
    if (counter->parts++ == 0) {
        counter->shown = part.shown;
        counter->total = part.total;
    }
    return COUNTER_PART;
}

static struct amount total_of(const struct counter *counter) {
    struct amount total = counter->base;
    amount_add(&total, &counter->added);
    return total;
}

uint64_t counter_total(const struct counter *counter) {
    const struct amount total = total_of(counter);
    return amount_hash(&total);
}

struct resp_slice counter_value(const struct counter *counter, uint8_t room[AMOUNT_TEXT_BYTES]) {
    if (!counter_adds(counter))
        return counter->has_base ? counter->based : counter->overruled;
    const struct amount total = total_of(counter);
    if (amount_hash(&total) == counter->total)
        return counter->shown;
    return (struct resp_slice){room, amount_print(&total, false, room)};
}

/* ---- for readers ----------------------------------------------------------------------------- */

/* The siblings that a reader is to see, while they are made. */
struct fold {
    struct object shown; /* without a vector; has room for all */
    const struct object *object;
    struct lifetimes lifetimes;
    struct floors floors;
    uint64_t wall_ms;
    enum rd_err err;
};

/* Adds a sibling like that of `term`, with `value`. Returns it, or NULL after an error. */
static struct sibling *show(struct fold *fold, const struct counter_term *term,
                            struct resp_slice value) {
    struct sibling *sibling = &fold->shown.siblings[fold->shown.count];
    if (fold->err != RD_OK)
        return NULL;
    *sibling = *term->sibling;
    sibling->part = false;
    sibling->key_expires_ms = 0;
    sibling->expires_ms = lifetime_ms(&fold->lifetimes, term->sibling);
    if (value.data == sibling->value->bytes && value.len == sibling->value->len)
        blob_ref(sibling->value);
    else
        fold->err = blob_new(value.data, value.len, &sibling->value);
    if (fold->err != RD_OK)
        return NULL;
    fold->shown.count++;
    return sibling;
}

/* Adds the value of a counter as the newest sibling, with the dot of `term`. */
static void show_value(struct fold *fold, const struct counter *counter,
                       const struct counter_term *term, const struct counter_term *newest) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    struct sibling *sibling = show(fold, term, counter_value(counter, room));
    if (sibling == NULL)
        return;
    if (term != newest)
        sibling->stamp = newest->sibling->stamp + (newest->sibling->stamp < HLC_MAX_STAMP);
    sibling->summed = true;
    if (counter_adds(counter))
        sibling->expires_ms = lifetime_of_key(fold->object, fold->wall_ms);
}

/* Adds what is seen of the siblings: the value; bases that it does not include; and
 * what the newest part showed that it does not include. */
static void fold_terms(struct fold *fold, const struct counter_term *terms, uint32_t count) {
    const struct counter none = {.floors = &fold->floors};
    struct counter all = none, again = none;
    bool has_value = false, has_part = false;
    for (uint32_t i = 0; i < count; i++)
        if (terms[i].alive)
            (void)counter_take(&all, terms[i].value, terms[i].sibling->part);
    for (uint32_t i = 0; i < count; i++) {
        const struct counter_term *term = &terms[i];
        struct part part;
        if (!term->alive)
            continue;
        enum counter_role role = counter_take(&again, term->value, term->sibling->part);
        bool included = counter_adds(&all) ? role == COUNTER_BASE || role == COUNTER_PART
                        : all.has_base     ? role == COUNTER_BASE || role == COUNTER_TEXT
                                           : true;
        if (included && !has_value)
            show_value(fold, &all, term, &terms[0]);
        has_value |= included;
        if (included)
            continue;
        if (role == COUNTER_BEATEN && again.overruled.data != NULL)
            continue; /* it is included in what the overruled part shows */
        if (role == COUNTER_TEXT || role == COUNTER_BEATEN) {
            (void)show(fold, term, term->value);
        } else if (!has_part && part_read(term->value, &part) && part.total != 0) {
            (void)show(fold, term, part.shown);
            has_part = true;
        }
    }
}

static int by_order(const void *a, const void *b) {
    return sibling_compare(a, b);
}

/* Puts what is seen in the place of all siblings. */
static enum rd_err fold_all(struct object *object, uint64_t wall_ms) {
    struct fold fold = {.object = object, .lifetimes = lifetimes_of(object), .wall_ms = wall_ms};
    struct object *shown = &fold.shown;
    struct counter_term *terms = NULL;
    uint32_t count = 0;
    shown->siblings = malloc(object->count * sizeof *shown->siblings);
    if (shown->siblings == NULL)
        return RD_ENOMEM;
    shown->cap = object->count;
    fold.err = floors_of(object, wall_ms, 0, &fold.floors);
    if (fold.err == RD_OK)
        fold.err = terms_of(object, wall_ms, &terms, &count);
    fold_terms(&fold, terms, count);
    if (fold.err == RD_OK) {
        const struct object old = {
            .siblings = object->siblings, .count = object->count, .cap = object->cap};
        qsort(shown->siblings, shown->count, sizeof *shown->siblings, by_order);
        object->siblings = shown->siblings;
        object->count = shown->count;
        object->cap = shown->cap;
        *shown = old;
    }
    free(terms);
    floors_free(&fold.floors);
    object_free(shown);
    return fold.err;
}

bool counter_hides(const struct object *object, const struct sibling *base) {
    struct amount number;
    for (const struct sibling *at = object->siblings; at < base && base->value != NULL; at++)
        if (at->part && at->kind == KIND_STRING)
            return !amount_parse((struct resp_slice){base->value->bytes, base->value->len}, false,
                                 &number);
    return false;
}

bool counter_is_string(const struct object *object) {
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].kind == KIND_TTL || object->siblings[i].part)
            return true;
    return false;
}

bool counter_take_simple(struct counter *counter, const struct object *object,
                         const struct sibling *but, uint64_t wall_ms) {
    if (object->count == 0 || !object->siblings[0].part)
        return false;
    for (const struct sibling *at = object->siblings; at < object->siblings + object->count; at++) {
        if (lifetime_has_span(at) && !expiry_passed(at->key_expires_ms, wall_ms))
            continue;
        if (at->kind != KIND_STRING || sibling_expired(at, wall_ms) || at->key_expires_ms != 0)
            return false;
        const struct resp_slice value = {at->value->bytes, at->value->len};
        if (at != but &&
            counter_take(counter, value, at->part) != (at->part ? COUNTER_PART : COUNTER_BASE))
            return false;
    }
    return true;
}

enum rd_err counter_fold_simple(const struct object *object, uint64_t wall_ms,
                                struct sibling *out) {
    struct counter counter = {.floors = NULL};
    uint8_t room[AMOUNT_TEXT_BYTES];
    if (!counter_take_simple(&counter, object, NULL, wall_ms))
        return RD_EAGAIN;
    const struct resp_slice value = counter_value(&counter, room);
    *out = object->siblings[0];
    out->part = false;
    out->summed = true;
    if (object->count > counter.parts)
        out->expires_ms = lifetime_of_key(object, wall_ms);
    return blob_new(value.data, value.len, &out->value);
}

enum rd_err counter_fold_string(struct object *object, uint64_t wall_ms) {
    struct sibling sum;
    const enum rd_err err = counter_fold_simple(object, wall_ms, &sum);
    if (err == RD_OK) {
        while (object->count > 0)
            blob_unref(object->siblings[--object->count].value);
        object->siblings[object->count++] = sum;
    }
    if (err != RD_EAGAIN)
        return err;
    if (!counter_is_string(object))
        return RD_OK;
    const struct sibling *winner = object_winner(object, wall_ms);
    if (winner == NULL && object->collection != NULL &&
        collection_is_alive(object->collection, wall_ms)) { /* what hides it is left out */
        collection_unref(object->collection);
        object->collection = NULL;
    }
    return winner != NULL && winner->kind != KIND_STRING ? RD_OK : fold_all(object, wall_ms);
}
