/* How an actor adds an increment to the siblings of a name, and folds its earlier ones
 * (ormap_sibling.h).
 *
 * Two increments may become one only if no replica will ever remove just one of them, or let just
 * one expire. That is so if all home replicas have both, and nothing that the writer lacks
 * (`stable_counter`), and if both go by one EXPIRE that they all have too, or by none and have
 * inherited the same time.
 *
 * Increments of several actors are *gathered* in the same way, into the dot of one of them: so a
 * removal that is made meanwhile takes the sum. That needs all home replicas to have had just this
 * copy (`is_agreed`). Another writer that gathers meanwhile then has the same copy, and makes the
 * same of it. tests/models/surveys.py checks this. */
#include "replication/collection/ormap/ormap_private.h"

#include "base/bounds.h"
#include "replication/collection/ormap/ormap_bytes.h"

/* The siblings of one name while they are written anew. */
struct element_counter {
    struct arena *arena;
    const struct ormap_write *write;
    struct ormap_context context; /* of the name */
    struct ormap_sibling *siblings;
    size_t count;
};

static bool is_own_increment(const struct element_counter *counter,
                             const struct ormap_sibling *sibling) {
    return sibling->increments > 0 &&
           actor_compare(&sibling->dot.actor, &counter->write->dot.actor) == 0;
}

static bool is_stable(const struct element_counter *counter, const struct dot *dot) {
    const struct ormap_write *write = counter->write;
    if (dot_compare(dot, &write->dot) == 0)
        return false; /* no other replica has this write yet, whatever `stable_counter` is */
    if (write->far != NULL && !version_covers(&write->far->stored, dot))
        return false;
    return write->is_agreed ||
           (write->stable_counter > 0 && (actor_compare(&dot->actor, &write->dot.actor) != 0 ||
                                          dot->counter <= write->stable_counter));
}

/* The EXPIRE that it goes by; without a dot if none has seen it. */
static struct ormap_expiry expiry_of(const struct element_counter *counter,
                                     const struct ormap_sibling *sibling) {
    struct ormap_expiry expiry = {.expires_ms = sibling->key_expires_ms};
    (void)ormap_expiry_of(&counter->context, &sibling->dot, &expiry);
    return expiry;
}

/* True of two increments that expire together. */
static bool are_alike(const struct element_counter *counter, const struct ormap_sibling *a,
                      const struct ormap_sibling *b) {
    if (a->increments == 0 || b->increments == 0 || a->expires_ms != b->expires_ms)
        return false;
    const struct ormap_expiry of_a = expiry_of(counter, a), of_b = expiry_of(counter, b);
    return dot_compare(&of_a.dot, &of_b.dot) == 0 && of_a.expires_ms == of_b.expires_ms;
}

static bool may_fold(const struct element_counter *counter, const struct ormap_sibling *a,
                     const struct ormap_sibling *b) {
    if (!is_own_increment(counter, a) || !is_own_increment(counter, b) ||
        !is_stable(counter, &b->dot))
        return false;
    const struct ormap_expiry of_b = expiry_of(counter, b);
    return (of_b.dot.counter == 0 || is_stable(counter, &of_b.dot)) && are_alike(counter, a, b);
}

/* Error: RD_ENOMEM. */
static enum rd_err set_step(struct arena *arena, struct ormap_sibling *sibling,
                            const struct amount *step) {
    uint8_t *bytes = arena_alloc(arena, AMOUNT_MAX_BYTES);
    if (bytes == NULL)
        return RD_ENOMEM;
    sibling->value = (struct resp_slice){bytes, amount_write(step, bytes)};
    return RD_OK;
}

/* Folds the sibling at `index` into the next one. */
static enum rd_err fold(struct element_counter *counter, size_t index) {
    struct ormap_sibling *first = &counter->siblings[index], *second = first + 1;
    const struct amount step = ormap_sibling_step(second);
    struct amount sum = ormap_sibling_step(first);
    amount_add(&sum, &step);
    second->increments = least(second->increments + first->increments, second->dot.counter);
    const enum rd_err err = set_step(counter->arena, second, &sum);
    memmove(first, second, (--counter->count - index) * sizeof *first);
    return err;
}

static enum rd_err push(struct element_counter *counter, const struct ormap_sibling *sibling) {
    counter->siblings =
        array_with_room(counter->arena, counter->siblings, counter->count, sizeof *sibling);
    if (counter->siblings == NULL)
        return RD_ENOMEM;
    counter->siblings[counter->count++] = *sibling;
    return RD_OK;
}

static enum rd_err append(struct element_counter *counter, const struct ormap_sibling *sibling) {
    if (push(counter, sibling) != RD_OK)
        return RD_ENOMEM;
    const struct ormap_sibling *last = &counter->siblings[counter->count - 1];
    return counter->count > 1 && may_fold(counter, last - 1, last)
               ? fold(counter, counter->count - 2)
               : RD_OK;
}

/* The actor's increments are the last of the siblings so far. */
static enum rd_err fold_overflow(struct element_counter *counter) {
    size_t own = 0;
    while (own < counter->count &&
           is_own_increment(counter, &counter->siblings[counter->count - 1 - own]))
        own++;
    return own > 2 * ORMAP_KEPT_INCREMENTS + 1
               ? fold(counter, counter->count - own + ORMAP_KEPT_INCREMENTS)
               : RD_OK;
}

/* Appends those of `*rest` that are below `limit`; NULL: all. */
static enum rd_err append_old(struct element_counter *counter, struct resp_slice *rest,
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

/* The value that the same write has put before it incremented it. It takes the spare dot. */
static enum rd_err make_written_base(const struct element_counter *counter,
                                     const struct amount *step, struct ormap_sibling put,
                                     struct resp_slice *siblings) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    put.value = ormap_value_before(put.value, step, counter->write->kind, room);
    put.dot.counter--;
    return ormap_siblings_encode(counter->arena, &put, 1, siblings);
}

static bool runs_far_away(const struct element_counter *counter, const struct actor *actor) {
    const struct ormap_far *far = counter->write->far;
    for (size_t i = 0; far != NULL && i < far->count; i++)
        if (far->incarnations[i] == actor->incarnation)
            return true;
    return false;
}

static void note_crowding(const struct element_counter *counter) {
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

/* An actor in another region may go on meanwhile. If it is short of room (fold_overflow) it would
 * fold increments that are gathered here into later ones, and they would count twice. */
static bool is_worth_gathering(const struct element_counter *counter, struct resp_slice siblings) {
    struct ormap_sibling sibling;
    size_t foreign = 0, far = 0;
    while (ormap_sibling_next(&siblings, &sibling)) {
        const bool is_far = runs_far_away(counter, &sibling.dot.actor);
        foreign += sibling.increments > 0 && !is_own_increment(counter, &sibling) && !is_far;
        far += is_far;
    }
    return foreign > ORMAP_FOREIGN_INCREMENTS && far <= ORMAP_KEPT_INCREMENTS;
}

/* The width of the sibling at `index` when it has taken in all that are alike; 0: it is not to.
 *
 * It must be the newest of them. Its actor may fold meanwhile, so it must also be one that keeps
 * its dot then, and become wider than that actor can make it. */
static uint64_t gathered_width(const struct element_counter *counter, size_t index) {
    const struct ormap_sibling *target = &counter->siblings[index];
    uint64_t width = 1;
    size_t before = 0;
    bool has_others = false;
    for (size_t i = counter->count; i-- > 0;) {
        const struct ormap_sibling *at = &counter->siblings[i];
        const bool is_same_actor = actor_compare(&at->dot.actor, &target->dot.actor) == 0;
        before += is_same_actor && i < index;
        if (!are_alike(counter, at, target))
            continue;
        if (at->stamp > target->stamp ||
            (i > index && (is_same_actor || at->stamp == target->stamp)))
            return 0;
        width += is_same_actor ? at->increments : 0;
        has_others |= !is_same_actor;
    }
    return has_others && before < ORMAP_KEPT_INCREMENTS && width <= target->dot.counter ? width : 0;
}

/* Puts `target` in the place of all that are alike, with their sum. */
static enum rd_err gather_into(struct element_counter *counter, struct ormap_sibling target) {
    struct amount sum = {0};
    size_t kept = 0, target_at = 0;
    for (size_t i = 0; i < counter->count; i++) {
        const struct ormap_sibling at = counter->siblings[i];
        const bool is_alike = are_alike(counter, &at, &target);
        const bool is_target = dot_compare(&at.dot, &target.dot) == 0;
        const struct amount step = is_alike ? ormap_sibling_step(&at) : (struct amount){0};
        amount_add(&sum, &step);
        target_at = is_target ? kept : target_at;
        if (is_target || !is_alike)
            counter->siblings[kept++] = at;
    }
    counter->count = kept;
    counter->siblings[target_at] = target;
    return set_step(counter->arena, &counter->siblings[target_at], &sum);
}

/* Makes one of each set of increments in `*siblings` that are alike. */
static enum rd_err gather(struct element_counter counter, struct resp_slice *siblings) {
    struct ormap_sibling sibling;
    enum rd_err err = RD_OK;
    for (struct resp_slice rest = *siblings; err == RD_OK && ormap_sibling_next(&rest, &sibling);)
        err = push(&counter, &sibling);
    for (size_t i = 0; err == RD_OK && i < counter.count;) {
        sibling = counter.siblings[i];
        sibling.increments = gathered_width(&counter, i);
        err = sibling.increments > 0 ? gather_into(&counter, sibling) : RD_OK;
        i = sibling.increments > 0 ? 0 : i + 1;
    }
    return err == RD_OK
               ? ormap_siblings_encode(counter.arena, counter.siblings, counter.count, siblings)
               : err;
}

/* Gives `*siblings` that expiry of their own (ormap_sibling.h). */
static enum rd_err set_expiry(struct element_counter counter, uint64_t expires_ms,
                              struct resp_slice *siblings) {
    struct ormap_sibling sibling;
    bool differs = false;
    for (struct resp_slice rest = *siblings; !differs && ormap_sibling_next(&rest, &sibling);)
        differs = sibling.expires_ms != expires_ms;
    if (!differs)
        return RD_OK;
    for (struct resp_slice rest = *siblings; ormap_sibling_next(&rest, &sibling);) {
        sibling.expires_ms = expires_ms;
        sibling.lag_ms = expires_ms != 0 ? counter.write->lag_ms : 0;
        sibling.stamp += sibling.stamp < HLC_MAX_STAMP; /* all of them, so their order stays */
        if (push(&counter, &sibling) != RD_OK)
            return RD_ENOMEM;
    }
    return ormap_siblings_encode(counter.arena, counter.siblings, counter.count, siblings);
}

/* The siblings that stay beside the new increment. */
static enum rd_err find_old(const struct element_counter *counter, const struct ormap *map,
                            const struct ormap_change *change, const struct ormap_sibling *put,
                            struct resp_slice *out) {
    const struct increment *increment = change->increment;
    if (increment->from == INCREMENT_FROM_WRITTEN)
        return make_written_base(counter, &increment->step, *put, out);
    if (increment->from == INCREMENT_FROM_NOTHING || counter->write->clears)
        return RD_OK;
    enum rd_err err = btree_find(&map->tree, change->name, out);
    if (err == RD_OK && counter->write->lag_ms != 0)
        err = set_expiry(*counter, change->expires_ms, out);
    if (err != RD_OK || !increment->adds)
        return err == RD_ENOTFOUND ? RD_OK : err;
    return counter->write->is_agreed && is_worth_gathering(counter, *out) ? gather(*counter, out)
                                                                          : RD_OK;
}

/* Encodes the siblings, so that they show `shown`. `increment`: the new one among them. */
static enum rd_err encode_showing(const struct element_counter *counter,
                                  struct ormap_sibling *increment, struct resp_slice shown,
                                  struct resp_slice *out) {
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
    struct element_counter counter = {.arena = arena,
                                      .write = write,
                                      .context =
                                          ormap_slices_at(&map->clock, change->name).context};
    struct ormap_sibling increment = *put;
    struct resp_slice old = {0};
    uint8_t step[AMOUNT_MAX_BYTES];
    increment.increments = 1;
    increment.value = (struct resp_slice){step, amount_write(&change->increment->step, step)};
    enum rd_err err = find_old(&counter, map, change, put, &old);
    if (err == RD_OK && !change->increment->adds) {
        *out = old;
        return RD_OK;
    }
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
