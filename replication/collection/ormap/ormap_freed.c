/* Elements that were freed, and not removed. See ormap_freed.h.
 *
 * Encoding (ormap_bytes.h): `deleted` as a string. If anything is freed there follow `cutoff_ms`
 * and 2 * `earlier_ms` + `has_survivors` as numbers, the passed EXPIREs as a string, and of each
 * step its time as a number and its vector as a string.
 *
 * A key that is created at level 6 has one byte at least. That tells a join that it may write
 * more. */
#include "replication/collection/ormap/ormap_freed.h"

#include "base/bounds.h"
#include "replication/collection/ormap/ormap_bytes.h"

struct freed_step {
    uint64_t until_ms;
    struct resp_slice known;
};

static bool take_freed_step(struct resp_slice *rest, struct freed_step *out) {
    return rest->len > 0 && take_number(rest, &out->until_ms) && take_string(rest, &out->known);
}

static enum rd_err append_step(struct arena *arena, struct resp_slice *steps,
                               struct freed_step step) {
    uint8_t *first = arena_alloc(arena, steps->len + 2 * (size_t)VARINT_MAX_BYTES + step.known.len);
    if (first == NULL)
        return RD_ENOMEM;
    uint8_t *at = put_number(put_bytes(first, *steps), step.until_ms);
    *steps = bytes_between(first, put_string(at, step.known));
    return RD_OK;
}

static bool decode_freed(const struct ormap_context *context, struct ormap_freed *out) {
    *out = (struct ormap_freed){.vector = context->vector, .steps = context->freed};
    struct resp_slice *rest = &out->steps;
    if (rest->len > 0 && !take_string(rest, &out->deleted))
        return false;
    uint64_t earlier = 0;
    if (rest->len > 0 && (!take_number(rest, &out->cutoff_ms) || !take_number(rest, &earlier) ||
                          !take_string(rest, &out->passed)))
        return false;
    out->earlier_ms = earlier / 2;
    out->has_survivors = earlier % 2 != 0;
    return true;
}

static enum rd_err encode_freed(struct arena *arena, const struct ormap_freed *freed,
                                struct resp_slice *out) {
    const size_t rest_len = freed->passed.len + freed->steps.len;
    uint8_t *first =
        arena_alloc(arena, 4 * (size_t)VARINT_MAX_BYTES + freed->deleted.len + rest_len);
    if (first == NULL)
        return RD_ENOMEM;
    uint8_t *at = put_string(first, freed->deleted);
    if (rest_len > 0) {
        at = put_number(at, freed->cutoff_ms);
        at = put_number(at, 2 * freed->earlier_ms + freed->has_survivors);
        at = put_bytes(put_string(at, freed->passed), freed->steps);
    }
    *out = bytes_between(first, at);
    return RD_OK;
}

struct ormap_freed ormap_freed_read(const struct ormap_context *context) {
    struct ormap_freed freed;
    (void)decode_freed(context, &freed);
    return freed;
}

static uint64_t find_cutoff_ms(struct resp_slice passed) {
    struct ormap_expiry expiry;
    uint64_t cutoff_ms = 0;
    while (ormap_expiry_next(&passed, &expiry))
        cutoff_ms = most(cutoff_ms, expiry.span.until_ms);
    return cutoff_ms;
}

static bool has_expiry(struct resp_slice list, const struct dot *dot) {
    struct ormap_expiry expiry;
    while (ormap_expiry_next(&list, &expiry))
        if (dot_compare(&expiry.dot, dot) == 0)
            return true;
    return false;
}

/* The time of the last stamp of the EXPIREs of rule 5 in `passed`, but for those in `kept`. */
static uint64_t find_spanless_ms(struct resp_slice passed, struct resp_slice kept) {
    struct ormap_expiry expiry;
    uint64_t last_ms = 0;
    while (passed.len > 0 && ormap_expiry_next(&passed, &expiry))
        if (expiry.span.since_ms == 0 && !has_expiry(kept, &expiry.dot))
            last_ms = most(last_ms, hlc_wall_ms(expiry.stamp));
    return last_ms;
}

static uint64_t find_passed_ms(struct resp_slice passed, uint64_t cutoff_ms) {
    return most(cutoff_ms, find_spanless_ms(passed, (struct resp_slice){0}));
}

struct ormap_freed ormap_freed_read_side(const struct ormap_context *context,
                                         struct resp_slice passed) {
    struct ormap_freed freed = ormap_freed_read(context);
    freed.withdrawn_ms = find_spanless_ms(freed.passed, passed);
    return freed;
}

static bool is_vector_within(struct resp_slice bytes, struct resp_slice vector) {
    return vector_is_valid(bytes) && vector_covers(vector, bytes);
}

bool ormap_freed_is_valid(const struct ormap_context *context) {
    struct ormap_freed freed;
    struct freed_step step;
    if (!ormap_context_is_valid(context))
        return false;
    if (context->freed.len == 0)
        return true;
    if (!decode_freed(context, &freed) || !is_vector_within(freed.deleted, freed.vector) ||
        freed.cutoff_ms != find_cutoff_ms(freed.passed))
        return false;
    for (uint64_t last_ms = freed.cutoff_ms; freed.steps.len > 0; last_ms = step.until_ms)
        if (!take_freed_step(&freed.steps, &step) || step.until_ms <= last_ms ||
            !is_vector_within(step.known, freed.vector))
            return false;
    const struct ormap_context passed = {.vector = freed.vector, .expiries = freed.passed};
    return freed.passed.len == 0 || ormap_context_is_valid(&passed);
}

/* ---- what is known --------------------------------------------------------------------------- */

uint64_t ormap_freed_passed_ms(const struct ormap_context *context) {
    const struct ormap_freed freed = ormap_freed_read(context);
    return find_passed_ms(freed.passed, freed.cutoff_ms);
}

uint64_t ormap_freed_until_ms(const struct ormap_context *context) {
    struct ormap_freed freed = ormap_freed_read(context);
    struct freed_step step = {.until_ms = freed.cutoff_ms};
    while (take_freed_step(&freed.steps, &step))
        continue;
    return find_passed_ms(freed.passed, step.until_ms);
}

struct resp_slice ormap_freed_known(const struct ormap_freed *freed, uint64_t ms) {
    struct freed_step step;
    if (freed->cutoff_ms != 0 && ms <= freed->cutoff_ms)
        return freed->deleted;
    if (freed->withdrawn_ms != 0 && ms <= freed->withdrawn_ms)
        return freed->deleted;
    if (freed->earlier_ms != 0 && ms <= freed->earlier_ms)
        return freed->vector;
    for (struct resp_slice rest = freed->steps; take_freed_step(&rest, &step);)
        if (ms <= step.until_ms)
            return step.known;
    return freed->vector;
}

static bool has_expired_without_span(struct resp_slice passed, const struct dot *dot,
                                     uint64_t inherited_ms) {
    struct ormap_expiry expiry;
    while (ormap_expiry_next(&passed, &expiry))
        if (expiry.span.since_ms == 0 && (vector_has(expiry.saw, dot) ||
                                          (inherited_ms != 0 && inherited_ms <= expiry.expires_ms)))
            return true;
    return false;
}

bool ormap_freed_knows(const struct ormap_freed *freed, const struct dot *dot, uint64_t stamp,
                       uint64_t inherited_ms) {
    if (freed->withdrawn_ms == 0 || has_expired_without_span(freed->passed, dot, inherited_ms))
        return vector_has(ormap_freed_known(freed, hlc_wall_ms(stamp)), dot);
    struct ormap_freed before = *freed;
    before.withdrawn_ms = 0;
    return vector_has(ormap_freed_known(&before, hlc_wall_ms(stamp)), dot);
}

enum rd_err ormap_freed_least_known(struct arena *arena, const struct ormap_context *context,
                                    struct resp_slice *out) {
    struct ormap_freed freed = ormap_freed_read(context);
    struct freed_step step;
    enum rd_err err = RD_OK;
    *out = freed.passed.len > 0 ? freed.deleted : freed.vector;
    while (err == RD_OK && take_freed_step(&freed.steps, &step))
        err = vector_meet(arena, *out, step.known, out);
    return err;
}

/* The first time behind `ms` after which one of the two knows by another vector; 0: none. */
static uint64_t next_bound_ms(const struct ormap_freed sides[2], uint64_t ms) {
    struct freed_step step;
    uint64_t next_ms = 0;
    for (const struct ormap_freed *side = sides; side < sides + 2; side++) {
        next_ms = lifetime_earlier(next_ms, side->cutoff_ms > ms ? side->cutoff_ms : 0);
        next_ms = lifetime_earlier(next_ms, side->earlier_ms > ms ? side->earlier_ms : 0);
        next_ms = lifetime_earlier(next_ms, side->withdrawn_ms > ms ? side->withdrawn_ms : 0);
        for (struct resp_slice rest = side->steps; take_freed_step(&rest, &step);)
            next_ms = lifetime_earlier(next_ms, step.until_ms > ms ? step.until_ms : 0);
    }
    return next_ms;
}

/* ---- lists of EXPIREs ------------------------------------------------------------------------ */

static enum rd_err unite(struct arena *arena, struct resp_slice a, struct resp_slice b,
                         struct resp_slice *out) {
    struct ormap_context both = {.expiries = a};
    const enum rd_err err =
        ormap_context_join(arena, &both, &(const struct ormap_context){.expiries = b}, &both);
    *out = both.expiries;
    return err;
}

/* What an EXPIRE is compared with. */
struct expiry_test {
    bool (*holds)(const struct expiry_test *test, const struct ormap_expiry *expiry);
    struct resp_slice others;
    uint64_t now_ms;
};

/* Moves those for which the test holds from one list to another. */
static enum rd_err move_expiries(struct arena *arena, struct expiry_test test,
                                 struct resp_slice *from, struct resp_slice *to) {
    struct resp_slice rest = *from;
    struct resp_slice kept = {0};
    struct ormap_expiry expiry;
    enum rd_err err = RD_OK;
    for (const uint8_t *first = rest.data; err == RD_OK && ormap_expiry_next(&rest, &expiry);
         first = rest.data) {
        struct resp_slice *list = test.holds(&test, &expiry) ? to : &kept;
        err = unite(arena, *list, bytes_between(first, rest.data), list);
    }
    *from = kept;
    return err;
}

static bool has_passed(const struct expiry_test *test, const struct ormap_expiry *expiry) {
    return expiry->span.since_ms != 0 &&
           expiry_passed(ormap_expiries_prolong(test->others, expiry->expires_ms), test->now_ms);
}

static bool is_seen_by_other(const struct expiry_test *test, const struct ormap_expiry *expiry) {
    struct ormap_expiry other;
    return ormap_expiry_of(&(const struct ormap_context){.expiries = test->others}, &expiry->dot,
                           &other);
}

static bool is_among_others(const struct expiry_test *test, const struct ormap_expiry *expiry) {
    return has_expiry(test->others, &expiry->dot);
}

/* One that has seen it and left it there has found it passed, whatever its own clock said. */
static bool is_prolonged_by_other(const struct expiry_test *test,
                                  const struct ormap_expiry *expiry) {
    struct ormap_expiry other;
    for (struct resp_slice rest = test->others; ormap_expiry_next(&rest, &other);)
        if (!vector_has(other.saw, &expiry->dot) &&
            expiry_prolongs(other.span.since_ms, other.expires_ms, expiry->expires_ms))
            return true;
    return false;
}

static bool is_withdrawn(const struct expiry_test *test, const struct ormap_expiry *expiry) {
    return expiry->span.since_ms == 0 && is_prolonged_by_other(test, expiry);
}

/* ---- joins ----------------------------------------------------------------------------------- */

/* Makes all of `*out` but its `freed`, and `*passed` (empty so far). */
static enum rd_err join_passed(struct arena *arena, struct ormap_context a, struct ormap_context b,
                               struct ormap_context *out, struct resp_slice *passed) {
    const struct resp_slice of_a = ormap_freed_read(&a).passed;
    const struct resp_slice of_b = ormap_freed_read(&b).passed;
    struct expiry_test test = {.holds = is_among_others};
    if (unite(arena, a.expiries, of_a, &a.expiries) != RD_OK ||
        unite(arena, b.expiries, of_b, &b.expiries) != RD_OK ||
        unite(arena, of_a, of_b, &test.others) != RD_OK ||
        ormap_context_join(arena, &a, &b, out) != RD_OK)
        return RD_ENOMEM;
    enum rd_err err = move_expiries(arena, test, &out->expiries, passed);
    for (size_t len = 0; err == RD_OK && len != passed->len;) {
        len = passed->len;
        test = (struct expiry_test){.holds = is_withdrawn, .others = out->expiries};
        if (move_expiries(arena, test, passed, &(struct resp_slice){0}) != RD_OK)
            return RD_ENOMEM;
        test.holds = is_prolonged_by_other;
        err = move_expiries(arena, test, passed, &out->expiries);
    }
    return err;
}

bool ormap_freed_lacks(const struct ormap_context *mine, const struct ormap_context *theirs,
                       struct resp_slice mark) {
    if (resp_slice_equal(mine->freed, theirs->freed))
        return false;
    const uint64_t until_ms = ormap_freed_until_ms(mine);
    if (until_ms == 0)
        return false;
    struct arena_room room;
    struct arena arena = arena_in(&room);
    struct ormap_context joined;
    struct resp_slice passed = {0};
    bool lacks = join_passed(&arena, *mine, *theirs, &joined, &passed) != RD_OK;
    const struct ormap_freed sides[] = {ormap_freed_read_side(mine, passed),
                                        ormap_freed_read_side(theirs, passed)};
    uint64_t ms = find_cutoff_ms(passed);
    while (!lacks && ms < until_ms && (ms = next_bound_ms(sides, ms)) != 0) {
        lacks = !vector_covers_meet(ormap_freed_known(&sides[0], ms),
                                    ormap_freed_known(&sides[1], ms), mark);
    }
    arena_free(&arena);
    return lacks;
}

/* The last steps are left out if they know all. */
static enum rd_err join_steps(struct arena *arena, const struct ormap_freed sides[2],
                              struct ormap_freed *joined) {
    struct resp_slice steps = {0};
    struct freed_step step = {.until_ms = most(joined->cutoff_ms, joined->earlier_ms)};
    while ((step.until_ms = next_bound_ms(sides, step.until_ms)) != 0) {
        if (vector_join(arena, ormap_freed_known(&sides[0], step.until_ms),
                        ormap_freed_known(&sides[1], step.until_ms), &step.known) != RD_OK ||
            append_step(arena, &steps, step) != RD_OK)
            return RD_ENOMEM;
        if (!vector_covers(step.known, joined->vector))
            joined->steps = steps;
    }
    return RD_OK;
}

/* Rule 6, for a side that meets the vector `other`, after which `passed` stay. */
static bool gets_survivors(const struct ormap_freed *side, struct resp_slice other,
                           struct resp_slice passed) {
    struct ormap_expiry expiry;
    while (passed.len > 0 && ormap_expiry_next(&passed, &expiry))
        if (expiry.span.since_ms == 0 && !vector_has(other, &expiry.dot) &&
            !vector_covers(side->vector, other))
            return true;
    return side->has_survivors;
}

enum rd_err ormap_freed_join(struct arena *arena, const struct ormap_context *a,
                             const struct ormap_context *b, struct ormap_context *out) {
    if (resp_slice_equal(a->freed, b->freed))
        return ormap_context_join(arena, a, b, out);
    struct ormap_freed freed = {0};
    struct ormap_context joined;
    if (join_passed(arena, *a, *b, &joined, &freed.passed) != RD_OK)
        return RD_ENOMEM;
    struct ormap_freed sides[] = {ormap_freed_read_side(a, freed.passed),
                                  ormap_freed_read_side(b, freed.passed)};
    for (unsigned i = 0; i < 2; i++) {
        freed.earlier_ms = most(freed.earlier_ms, sides[i].earlier_ms);
        freed.has_survivors |= gets_survivors(&sides[i], sides[1 - i].vector, freed.passed);
        if (sides[i].has_survivors)
            sides[i].withdrawn_ms = 0;
    }
    freed.vector = joined.vector;
    freed.cutoff_ms = find_cutoff_ms(freed.passed);
    if (vector_join(arena, sides[0].deleted, sides[1].deleted, &freed.deleted) != RD_OK ||
        join_steps(arena, sides, &freed) != RD_OK ||
        encode_freed(arena, &freed, &joined.freed) != RD_OK)
        return RD_ENOMEM;
    *out = joined;
    return RD_OK;
}

/* ---- freeing and deleting -------------------------------------------------------------------- */

/* Drops the steps up to the cutoff, and makes one of those up to `newest_ms`. */
static enum rd_err free_steps(struct arena *arena, struct ormap_freed *freed, uint64_t newest_ms) {
    struct resp_slice rest = freed->steps;
    struct freed_step step = {newest_ms, freed->deleted};
    freed->steps = (struct resp_slice){0};
    enum rd_err err =
        newest_ms > freed->cutoff_ms ? append_step(arena, &freed->steps, step) : RD_OK;
    while (err == RD_OK && take_freed_step(&rest, &step))
        if (step.until_ms > most(freed->cutoff_ms, newest_ms))
            err = append_step(arena, &freed->steps, step);
    return err;
}

static enum rd_err add_deleted(struct arena *arena, struct ormap_freed *freed,
                               struct resp_slice deleted) {
    const enum rd_err err = vector_meet(arena, deleted, freed->vector, &deleted);
    return err == RD_OK ? vector_join(arena, freed->deleted, deleted, &freed->deleted) : err;
}

enum rd_err ormap_freed_expire(struct arena *arena, struct ormap_context *context, uint64_t now_ms,
                               struct resp_slice deleted, uint64_t newest_ms) {
    struct ormap_freed freed = ormap_freed_read(context);
    struct resp_slice fresh = {0};
    struct resp_slice replaced = {0};
    const struct expiry_test passes = {has_passed, context->expiries, now_ms};
    const enum rd_err err = move_expiries(arena, passes, &context->expiries, &fresh);
    if (err != RD_OK || (fresh.len == 0 && newest_ms == 0))
        return err;
    const struct expiry_test is_replaced = {.holds = is_seen_by_other, .others = fresh};
    if (move_expiries(arena, is_replaced, &freed.passed, &replaced) != RD_OK ||
        unite(arena, freed.passed, fresh, &freed.passed) != RD_OK ||
        add_deleted(arena, &freed, deleted) != RD_OK)
        return RD_ENOMEM;
    freed.earlier_ms = most(freed.earlier_ms, find_passed_ms(replaced, find_cutoff_ms(replaced)));
    freed.cutoff_ms = find_cutoff_ms(freed.passed);
    if (free_steps(arena, &freed, newest_ms) != RD_OK)
        return RD_ENOMEM;
    return encode_freed(arena, &freed, &context->freed);
}

void ormap_expired_add(struct ormap_expired *expired, const struct ormap_context *context,
                       uint64_t stamp, uint64_t ms) {
    struct ormap_expiry expiry;
    if (!expired->frees_spanless || !expiry_passed(ms, expired->now_ms))
        return;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
        if (expiry_covers(expiry.span, stamp, 0))
            return;
    expired->newest_stamp = most(expired->newest_stamp, stamp);
    expired->last_ms = most(expired->last_ms, ms);
}

/* Rule 5. An EXPIRE that stays and prolongs it would withdraw it in the first join. */
static enum rd_err add_spanless(struct arena *arena, struct ormap_context *context,
                                const struct dot *dot, const struct ormap_expired *expired) {
    struct ormap_expiry added = {
        .dot = *dot, .stamp = expired->newest_stamp, .expires_ms = expired->last_ms};
    struct ormap_freed freed = ormap_freed_read(context);
    struct ormap_expiry old;
    struct resp_slice encoded;
    if (ormap_expiries_prolong(context->expiries, added.expires_ms) != added.expires_ms)
        return RD_OK;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &old);)
        if (old.span.since_ms == 0 && expiry_passed(old.expires_ms, expired->now_ms) &&
            vector_join(arena, added.saw, old.saw, &added.saw) != RD_OK)
            return RD_ENOMEM;
    freed.has_survivors |= expired->has_survivors;
    if (ormap_expiry_encode(arena, &added, &encoded) != RD_OK ||
        unite(arena, freed.passed, encoded, &freed.passed) != RD_OK ||
        add_deleted(arena, &freed, expired->deleted) != RD_OK)
        return RD_ENOMEM;
    return encode_freed(arena, &freed, &context->freed);
}

enum rd_err ormap_freed_purge(struct arena *arena, struct ormap_context *context,
                              const struct dot *dot, const struct ormap_expired *expired) {
    if (ormap_freed_expire(arena, context, expired->now_ms, expired->deleted, 0) != RD_OK ||
        (expired->last_ms != 0 && add_spanless(arena, context, dot, expired) != RD_OK))
        return RD_ENOMEM;
    return ormap_expiries_alive(arena, context->expiries, expired->now_ms, &context->expiries);
}

enum rd_err ormap_freed_after_deletion(struct arena *arena, struct resp_slice vector,
                                       struct resp_slice *out) {
    return encode_freed(arena, &(const struct ormap_freed){.deleted = vector}, out);
}
