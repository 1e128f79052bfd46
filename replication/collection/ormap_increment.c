/* How an actor adds an increment to the siblings of a name, and folds its earlier ones
 * (ormap_sibling.h).
 *
 * Two increments may become one only if no replica will ever remove just one of them, or let just
 * one expire. That is so if all home replicas have both, and nothing that the writer lacks
 * (`stable_counter`), and if both go by one EXPIRE that they all have too, or by none and have
 * inherited the same time. */
#include "replication/collection/ormap_private.h"

#include "base/bounds.h"
#include "replication/collection/ormap_bytes.h"

/* The siblings of one name while they are written anew. */
struct counter {
    struct arena *arena;
    const struct ormap_write *write;
    struct ormap_context context; /* of the name */
    struct ormap_sibling *siblings;
    size_t count;
};

static bool is_own_increment(const struct counter *counter, const struct ormap_sibling *sibling) {
    return sibling->increments > 0 &&
           actor_compare(&sibling->dot.actor, &counter->write->dot.actor) == 0;
}

static bool is_stable(const struct counter *counter, const struct dot *dot) {
    const struct ormap_write *write = counter->write;
    if (dot_compare(dot, &write->dot) == 0)
        return false; /* no other replica has this write yet, whatever `stable_counter` is */
    if (write->far != NULL && !version_covers(&write->far->stored, dot))
        return false;
    return write->is_agreed ||
           (write->stable_counter > 0 && (actor_compare(&dot->actor, &write->dot.actor) != 0 ||
                                          dot->counter <= write->stable_counter));
}

static bool may_fold(const struct counter *counter, const struct ormap_sibling *a,
                     const struct ormap_sibling *b) {
    struct ormap_expiry of_a = {.expires_ms = a->key_expires_ms};
    struct ormap_expiry of_b = {.expires_ms = b->key_expires_ms};
    if (!is_own_increment(counter, a) || !is_own_increment(counter, b) ||
        !is_stable(counter, &b->dot))
        return false;
    (void)ormap_expiry_of(&counter->context, &a->dot, &of_a);
    if (ormap_expiry_of(&counter->context, &b->dot, &of_b) && !is_stable(counter, &of_b.dot))
        return false;
    return dot_compare(&of_a.dot, &of_b.dot) == 0 && of_a.expires_ms == of_b.expires_ms &&
           a->expires_ms == b->expires_ms;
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

/* Makes `*siblings` one value with the spare dot. */
static enum rd_err make_value(const struct counter *counter, struct ormap_sibling value,
                              struct resp_slice *siblings) {
    value.dot.counter--;
    return ormap_siblings_encode(counter->arena, &value, 1, siblings);
}

/* The value that the same write has put before it incremented it. */
static enum rd_err make_written_base(const struct counter *counter, const struct amount *step,
                                     struct ormap_sibling put, struct resp_slice *siblings) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    put.value = ormap_value_before(put.value, step, counter->write->kind, room);
    return make_value(counter, put, siblings);
}

static bool runs_far_away(const struct counter *counter, const struct actor *actor) {
    const struct ormap_far *far = counter->write->far;
    for (size_t i = 0; far != NULL && i < far->count; i++)
        if (far->incarnations[i] == actor->incarnation)
            return true;
    return false;
}

static void note_crowding(const struct counter *counter) {
    size_t own = 0, actors = 0;
    for (size_t i = 0; i < counter->count; i++) {
        const struct ormap_sibling *at = &counter->siblings[i];
        own += is_own_increment(counter, at);
        actors +=
            at->increments > 0 && (i == 0 || actor_compare(&at->dot.actor, &at[-1].dot.actor) != 0);
    }
    *counter->write->is_crowded |= own >= ORMAP_CROWDED_INCREMENTS ||
                                   actors > ORMAP_FOREIGN_INCREMENTS + counter->write->far->count;
}

/* Makes one value of `*siblings` if they have many increments of other actors. Its stamp is that of
 * the old value plus the increments: so of two such values the one that includes more wins,
 * whatever the clocks say, and so does a value that a client writes.
 *
 * An actor in another region may go on meanwhile. If it is short of room (fold_overflow) it would
 * fold increments of this value into later ones, and they would count twice. */
static enum rd_err compact(const struct counter *counter, struct ormap_sibling put,
                           struct resp_slice *siblings) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    struct ormap_sibling sibling;
    uint64_t foreign = 0, increments = 0, base_stamp = 0, far = 0;
    for (struct resp_slice rest = *siblings; ormap_sibling_next(&rest, &sibling);) {
        const bool is_far = runs_far_away(counter, &sibling.dot.actor);
        foreign += sibling.increments > 0 && !is_own_increment(counter, &sibling) && !is_far;
        far += is_far;
        increments += sibling.increments;
        base_stamp = most(base_stamp, sibling.increments == 0 ? sibling.stamp : 0);
        if (ormap_sibling_expires_ms(&sibling, &counter->context) !=
            ormap_sibling_expires_ms(&put, &counter->context))
            return RD_OK;
    }
    if (foreign <= ORMAP_FOREIGN_INCREMENTS || far > ORMAP_KEPT_INCREMENTS)
        return RD_OK;
    put.stamp = least(base_stamp + increments, put.stamp);
    put.value = ormap_siblings_compact(*siblings, counter->write->kind, room);
    return make_value(counter, put, siblings);
}

/* The siblings that stay beside the new increment. */
static enum rd_err find_old(const struct counter *counter, const struct ormap *map,
                            const struct ormap_change *change, const struct ormap_sibling *put,
                            struct resp_slice *out) {
    const struct increment *increment = change->increment;
    if (increment->from == INCREMENT_FROM_WRITTEN)
        return make_written_base(counter, &increment->step, *put, out);
    if (increment->from == INCREMENT_FROM_NOTHING || counter->write->clears)
        return RD_OK;
    const enum rd_err err = btree_find(&map->tree, change->name, out);
    if (err != RD_OK)
        return err == RD_ENOTFOUND ? RD_OK : err;
    return counter->write->is_agreed ? compact(counter, *put, out) : RD_OK;
}

/* Encodes the siblings, so that they show `shown`. `increment`: the new one among them. */
static enum rd_err encode_showing(const struct counter *counter, struct ormap_sibling *increment,
                                  struct resp_slice shown, struct resp_slice *out) {
    const enum kind kind = counter->write->kind;
    uint8_t room[AMOUNT_TEXT_BYTES];
    struct amount sum;
    const enum rd_err err =
        ormap_siblings_encode(counter->arena, counter->siblings, counter->count, out);
    if (err != RD_OK || resp_slice_equal(ormap_siblings_value(*out, kind, room), shown) ||
        !ormap_siblings_sum(*out, kind, &sum))
        return err;
    uint8_t *first = arena_alloc(counter->arena, increment->value.len + sizeof sum + shown.len);
    if (first == NULL)
        return RD_ENOMEM;
    uint8_t *at = put_word(put_bytes(first, increment->value), amount_hash(&sum));
    increment->value = bytes_between(first, put_bytes(at, shown));
    return ormap_siblings_encode(counter->arena, counter->siblings, counter->count, out);
}

enum rd_err ormap_increment_add(struct arena *arena, const struct ormap *map,
                                const struct ormap_write *write, const struct ormap_change *change,
                                const struct ormap_sibling *put, struct resp_slice *out) {
    struct counter counter = {.arena = arena,
                              .write = write,
                              .context = ormap_slices_at(&map->clock, change->name).context};
    struct ormap_sibling increment = *put;
    struct resp_slice old = {0};
    uint8_t step[AMOUNT_MAX_BYTES];
    increment.increments = 1;
    increment.value = (struct resp_slice){step, amount_write(&change->increment->step, step)};
    enum rd_err err = find_old(&counter, map, change, put, &old);
    if (err == RD_OK)
        err = append_old(&counter, &old, &increment.dot);
    if (err == RD_OK)
        err = append(&counter, &increment); /* it is not stable, so it is not folded */
    if (err == RD_OK)
        err = fold_overflow(&counter);
    const size_t behind = counter.count;
    if (err == RD_OK)
        err = append_old(&counter, &old, NULL);
    if (err == RD_OK && write->far != NULL)
        note_crowding(&counter);
    return err == RD_OK ? encode_showing(&counter, &counter.siblings[behind - 1], put->value, out)
                        : err;
}
