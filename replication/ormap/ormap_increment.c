/* Adding and folding increments. See ormap_increment.h. */
#include "replication/ormap/ormap_increment.h"

#include "replication/ormap/ormap_bytes.h"

/* The siblings of one name while they are written anew. */
struct counter {
    struct arena *arena;
    const struct ormap_write *write;
    struct ormap_context *contexts; /* the reported ones, and last the writer's own */
    bool are_current;               /* all reports differ from that only by the actor's writes */
    struct ormap_sibling *siblings;
    size_t count;
};

static enum rd_err look_up_contexts(struct counter *counter, const struct ormap *map,
                                    struct resp_slice name, const struct dot *dot) {
    const size_t count = counter->write->report_count;
    const struct ormap_context own = ormap_slices_at(&map->clock, name).context;
    counter->contexts = arena_alloc(counter->arena, (count + 1) * sizeof own);
    if (counter->contexts == NULL)
        return RD_ENOMEM;
    counter->contexts[count] = own;
    counter->are_current = true;
    for (size_t i = 0; i < count; i++) {
        struct resp_slice raised;
        counter->contexts[i] = ormap_slices_at(&counter->write->reports[i], name).context;
        if (vector_raise(counter->arena, counter->contexts[i].vector, dot, &raised) != RD_OK)
            return RD_ENOMEM;
        counter->are_current &= vector_covers(own.vector, counter->contexts[i].vector) &&
                                vector_covers(raised, own.vector);
    }
    return RD_OK;
}

static bool is_own_increment(const struct counter *counter, const struct ormap_sibling *sibling) {
    return sibling->increments > 0 &&
           actor_compare(&sibling->dot.actor, &counter->write->actor) == 0;
}

static bool expire_together(const struct ormap_context *context, const struct ormap_sibling *a,
                            const struct ormap_sibling *b) {
    struct ormap_expiry of_a = {.expires_ms = a->key_expires_ms};
    struct ormap_expiry of_b = {.expires_ms = b->key_expires_ms};
    (void)ormap_expiry_of(context, &a->dot, &of_a);
    (void)ormap_expiry_of(context, &b->dot, &of_b);
    return dot_compare(&of_a.dot, &of_b.dot) == 0 && of_a.expires_ms == of_b.expires_ms &&
           a->expires_ms == b->expires_ms;
}

static bool may_fold(const struct counter *counter, const struct ormap_sibling *a,
                     const struct ormap_sibling *b) {
    bool may = counter->are_current && is_own_increment(counter, a) && is_own_increment(counter, b);
    for (size_t i = 0; may && i <= counter->write->report_count; i++)
        may = vector_has(counter->contexts[i].vector, &b->dot) &&
              expire_together(&counter->contexts[i], a, b);
    return may;
}

/* Folds the sibling at `index` into the next one. */
static enum rd_err fold(struct counter *counter, size_t index) {
    struct ormap_sibling *first = &counter->siblings[index], *second = first + 1;
    const struct amount step = ormap_sibling_step(second);
    struct amount sum = ormap_sibling_step(first);
    uint8_t *bytes = arena_alloc(counter->arena, AMOUNT_MAX_BYTES);
    if (bytes == NULL)
        return RD_ENOMEM;
    amount_add(&sum, &step);
    second->value = (struct resp_slice){bytes, amount_write(&sum, bytes)};
    second->increments += first->increments;
    memmove(first, second, (--counter->count - index) * sizeof *first);
    return RD_OK;
}

static enum rd_err append(struct counter *counter, const struct ormap_sibling *sibling) {
    counter->siblings =
        array_with_room(counter->arena, counter->siblings, counter->count, sizeof *sibling);
    if (counter->siblings == NULL)
        return RD_ENOMEM;
    counter->siblings[counter->count++] = *sibling;
    const struct ormap_sibling *last = &counter->siblings[counter->count - 1];
    return counter->count > 1 && may_fold(counter, last - 1, last)
               ? fold(counter, counter->count - 2)
               : RD_OK;
}

/* The actor's increments are the last of the siblings so far. */
static enum rd_err fold_overflow(struct counter *counter) {
    size_t own = 0;
    while (own < counter->count &&
           is_own_increment(counter, &counter->siblings[counter->count - 1 - own]))
        own++;
    return own > 2 * ORMAP_KEPT_INCREMENTS + 1
               ? fold(counter, counter->count - own + ORMAP_KEPT_INCREMENTS)
               : RD_OK;
}

/* Appends those of `*rest` that are below `limit`; NULL: all. */
static enum rd_err append_old(struct counter *counter, struct resp_slice *rest,
                              const struct dot *limit) {
    struct resp_slice ahead = *rest;
    struct ormap_sibling sibling;
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_sibling_next(&ahead, &sibling) &&
           (limit == NULL || dot_compare(&sibling.dot, limit) < 0)) {
        err = append(counter, &sibling);
        *rest = ahead;
    }
    return err;
}

enum rd_err ormap_increment_add(struct arena *arena, const struct ormap *map,
                                const struct ormap_write *write, struct resp_slice name,
                                const struct ormap_sibling *increment, struct resp_slice *out) {
    struct counter counter = {.arena = arena, .write = write};
    struct resp_slice old = {0};
    enum rd_err err = write->clears ? RD_OK : btree_find(&map->tree, name, &old);
    if (err == RD_OK || err == RD_ENOTFOUND)
        err = look_up_contexts(&counter, map, name, &increment->dot);
    if (err == RD_OK)
        err = append_old(&counter, &old, &increment->dot);
    if (err == RD_OK)
        err = append(&counter, increment); /* no context covers it, so it is not folded */
    if (err == RD_OK)
        err = fold_overflow(&counter);
    if (err == RD_OK)
        err = append_old(&counter, &old, NULL);
    return err == RD_OK ? ormap_siblings_encode(arena, counter.siblings, counter.count, out) : err;
}
