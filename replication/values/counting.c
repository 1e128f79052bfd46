/* Writing counters. See counting.h for the rules. */
#include "replication/values/counting.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/counter.h"

/* ---- floors ---------------------------------------------------------------------------------- */

/* The floors of an object while a write changes them. */
struct ledger {
    const struct object *object;
    struct lifetimes lifetimes;
    struct actor writer;
    uint64_t wall_ms;
    uint64_t kept_ms; /* the deadline of the siblings that rule 6 keeps; or 0 */
    struct floors old, fresh;
    enum rd_err err; /* the first one */
};

static struct ledger ledger_open(const struct object *object, const struct actor *writer,
                                 uint64_t wall_ms, uint64_t kept_ms) {
    struct ledger ledger = {.object = object,
                            .lifetimes = lifetimes_of(object),
                            .writer = *writer,
                            .wall_ms = wall_ms,
                            .kept_ms = kept_ms};
    ledger.err = floors_of(object, wall_ms, kept_ms, &ledger.old);
    return ledger;
}

static void ledger_close(struct ledger *ledger) {
    floors_free(&ledger->old);
    floors_free(&ledger->fresh);
}

static void note(struct ledger *ledger, enum rd_err err) {
    if (ledger->err == RD_OK)
        ledger->err = err;
}

static bool is_own(const struct ledger *ledger, const struct actor *actor) {
    return actor_compare(actor, &ledger->writer) == 0;
}

/* Reads sibling `index`, if that is a part. */
static bool part_at(const struct ledger *ledger, uint32_t index, struct counter_term *term,
                    struct part *part) {
    return term_at(ledger->object, &ledger->lifetimes, index, ledger->wall_ms, term) &&
           term->sibling->part && part_read(term->value, part);
}

/* Adds all that `term` has counted to `floors`, if it is a part. */
static void add_floor(struct ledger *ledger, struct floors *floors,
                      const struct counter_term *term) {
    struct part part;
    if (!term->sibling->part || !part_read(term->value, &part))
        return;
    const struct floor floor = {
        .part = part.id, .writes = part.writes, .sum = part.sum, .actor = term->sibling->dot.actor};
    note(ledger, floors_add(floors, &floor));
}

/* Rule 6. A base that is no number may be long, and no increment would have added to it. */
static bool is_kept(const struct ledger *ledger, const struct sibling *sibling) {
    const struct blob *value = sibling->value;
    struct amount base;
    return ledger->kept_ms != 0 && lifetime_ms(&ledger->lifetimes, sibling) == ledger->kept_ms &&
           (sibling->kind == KIND_TTL || sibling->part || value == NULL ||
            amount_parse((struct resp_slice){value->bytes, value->len}, false, &base));
}

/* The sibling of `term` does not count any more. */
static void drop(struct ledger *ledger, const struct counter_term *term) {
    if (!is_own(ledger, &term->sibling->dot.actor) && !is_kept(ledger, term->sibling))
        add_floor(ledger, &ledger->fresh, term);
}

/* Marks the old floors whose parts somebody may go on with. */
static void mark_open(struct ledger *ledger, bool crowded) {
    for (uint32_t i = 0; i < ledger->old.count; i++) {
        struct floor *floor = &ledger->old.items[i];
        floor->needed = !crowded && !is_own(ledger, &floor->actor) &&
                        version_get(&ledger->object->version, &floor->actor) > 0;
    }
}

static void mark_part(struct ledger *ledger, const struct part *part) {
    struct floor *floor = floors_find(&ledger->old, part->id);
    if (floor != NULL)
        floor->needed = true;
}

/* Makes the value of a sibling with the fresh floors and the marked old ones; NULL if there are
 * none. */
static struct blob *encode_floors(struct ledger *ledger) {
    static const struct version about_nothing;
    struct blob *value = NULL;
    for (uint32_t i = 0; i < ledger->old.count; i++)
        if (ledger->old.items[i].needed)
            note(ledger, floors_add(&ledger->fresh, &ledger->old.items[i]));
    floors_sort(&ledger->fresh);
    if (ledger->err == RD_OK && ledger->fresh.count > 0)
        ledger->err = floors_encode(&about_nothing, &ledger->fresh, &value);
    return value;
}

static struct sibling floors_sibling(struct blob *value, const struct dot *dot, uint64_t stamp) {
    return (struct sibling){
        .dot = *dot, .stamp = stamp, .value = value, .key_expires_ms = FLOORS_MS, .kind = KIND_TTL};
}

/* ---- strings that replace counters ----------------------------------------------------------- */

enum rd_err counting_floors_after(const struct object *object, const struct context *context,
                                  bool writes, const struct actor *writer, uint64_t wall_ms,
                                  struct blob **floors) {
    struct ledger ledger = ledger_open(object, writer, wall_ms, 0);
    struct counter_term term;
    struct part part;
    mark_open(&ledger, false);
    for (uint32_t i = 0; i < object->count; i++) {
        if (!part_at(&ledger, i, &term, &part))
            continue;
        if (context == NULL || context_covers(context, &term.sibling->dot))
            drop(&ledger, &term);
        else if (writes)
            add_floor(&ledger, &ledger.fresh, &term);
        else
            mark_part(&ledger, &part);
    }
    if (context != NULL && counting_is_behind(object, context))
        note(&ledger, floors_add_encoded(context->floors, &ledger.fresh));
    *floors = encode_floors(&ledger);
    ledger_close(&ledger);
    return ledger.err;
}

enum rd_err counting_floors_seen(const struct object *object, uint64_t wall_ms,
                                 struct blob **floors) {
    static const struct actor nobody;
    *floors = NULL;
    return counter_is_string(object)
               ? counting_floors_after(object, NULL, false, &nobody, wall_ms, floors)
               : RD_OK;
}

enum rd_err counting_leave_floors(struct object *object, struct blob *floors, const struct dot *dot,
                                  uint64_t stamp) {
    const struct sibling sibling = floors_sibling(floors, dot, stamp), *added = &sibling;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < object->count; i++)
        if (sibling_is_floors(&object->siblings[i]))
            blob_unref(object->siblings[i].value);
        else
            object->siblings[kept++] = object->siblings[i];
    object->count = kept;
    return object_add(object, &added, floors != NULL);
}

bool counting_is_crowded(const struct object *object) {
    const size_t least_floor_bytes = 16; /* two of its numbers are random */
    uint32_t parts = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        parts += at->part;
        if (sibling_is_floors(at) && at->value != NULL &&
            at->value->len > COUNTING_FLOORS * least_floor_bytes)
            return true;
    }
    return parts > COUNTING_PARTS;
}

bool counting_is_ahead(const struct object *object, const struct context *context,
                       uint64_t wall_ms) {
    struct ledger ledger = ledger_open(object, &(struct actor){0}, wall_ms, 0);
    struct counter counter = {.floors = &ledger.old};
    struct counter_term term;
    struct part part;
    for (uint32_t i = 0; i < object->count; i++)
        if (part_at(&ledger, i, &term, &part) && term.alive &&
            !context_covers(context, &term.sibling->dot))
            (void)counter_take(&counter, term.value, true);
    ledger_close(&ledger);
    return counter.parts > 0;
}

/* ---- increments and EXPIREs ------------------------------------------------------------------ */

/* What a write adds, in the order of its dots. The sum of rule 5 takes the place of a base. */
enum addition { ADDS_FLOORS, ADDS_BASE, ADDS_PART, ADDS_EXPIRE, ADDITIONS };

struct plan {
    struct ledger ledger;
    const struct counter_change *change;
    uint64_t stamp;
    struct counter_term *terms; /* owned */
    uint32_t term_count;
    bool *stays;                     /* owned: for each sibling */
    bool keeps_strings;              /* a base or a part stays, or a base is added */
    struct part part;                /* the new one; writes 0: there is none */
    struct floors expiring;          /* for a new EXPIRE */
    struct sibling added[ADDITIONS]; /* those that have a value, which they own */
};

static void keep(struct plan *plan, const struct sibling *sibling) {
    plan->stays[sibling - plan->ledger.object->siblings] = true;
    plan->keeps_strings |= sibling->kind == KIND_STRING;
}

/* Adds a base: what the counter was before the increment. */
static void add_base(struct plan *plan, uint64_t stamp, struct counter *counter) {
    const struct counter_change *change = plan->change;
    struct sibling *sibling = &plan->added[ADDS_BASE];
    uint8_t text[AMOUNT_TEXT_BYTES];
    struct amount base = {0};
    (void)amount_parse(change->value, false, &base);
    amount_subtract(&base, &change->increment.step);
    const struct resp_slice value = {text, amount_print(&base, false, text)};
    (void)amount_parse(value, false, &counter->base); /* as readers will */
    *sibling = (struct sibling){.stamp = stamp, .expires_ms = change->expires_ms};
    if (change->has_origins && !change->is_replaced)
        sibling->origin = lifetime_origin(plan->ledger.object, plan->ledger.wall_ms);
    note(&plan->ledger, blob_new(value.data, value.len, &sibling->value));
    plan->keeps_strings = true;
}

/* What the siblings are to an increment. */
struct summary {
    struct counter counter;
    const struct counter_term *own;  /* the part that the writer goes on with; or NULL */
    const struct counter_term *base; /* that counts; or NULL */
    uint64_t stamp;                  /* for a base that includes all (rule 4) */
};

static struct summary summary_of(const struct plan *plan, uint32_t count) {
    const struct ledger *ledger = &plan->ledger;
    struct summary summary = {.counter.floors = &ledger->old};
    uint64_t since = ledger->object->deleted_stamp, writes = 0;
    struct part part;
    for (const struct counter_term *term = plan->terms; term < plan->terms + count; term++) {
        if (!term->alive)
            continue;
        enum counter_role role = counter_take(&summary.counter, term->value, term->sibling->part);
        if (role == COUNTER_BASE) {
            since = term->sibling->stamp;
            summary.base = term;
        }
        if (role != COUNTER_PART || !part_read(term->value, &part))
            continue;
        const struct floor *floor = floors_find(&ledger->old, part.id);
        writes += part.writes - (floor != NULL ? floor->writes : 0);
        if (summary.own == NULL && is_own(ledger, &term->sibling->dot.actor))
            summary.own = term;
    }
    summary.stamp = since + writes < plan->stamp ? since + writes : plan->stamp - 1;
    return summary;
}

/* Keeps the base and the parts, but for `own`, and drops the rest. `counter` takes in those that
 * stay; NULL: none does. */
static void keep_counted(struct plan *plan, const struct counter_term *own,
                         struct counter *counter) {
    for (const struct counter_term *term = plan->terms; term < plan->terms + plan->term_count;
         term++) {
        enum counter_role role = COUNTER_BEATEN;
        if (counter != NULL && term->alive && term != own)
            role = counter_take(counter, term->value, term->sibling->part);
        if (role == COUNTER_BASE || role == COUNTER_PART)
            keep(plan, term->sibling);
        else
            drop(&plan->ledger, term);
    }
}

/* It is written at `wall_ms`. Error: RD_ENOMEM. */
static enum rd_err make_part(const struct part *part, const struct counter_change *change,
                             const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                             struct sibling *out) {
    *out = (struct sibling){
        .dot = *dot, .stamp = stamp, .expires_ms = change->expires_ms, .part = true};
    if (change->lag_ms != 0)
        sibling_note_lag(out, wall_ms);
    const enum rd_err err = blob_alloc(part->shown.len + PART_MAX_BYTES, &out->value);
    if (err == RD_OK)
        blob_shorten(out->value, part_write(part, out->value->bytes));
    return err;
}

static bool is_newest_part(const struct object *object, const struct sibling *part) {
    for (const struct sibling *at = object->siblings; at < part; at++)
        if (at->part)
            return false;
    return true;
}

/* Adds the sum of all parts (rule 5), and keeps only the base. `counter` takes in both. */
static void add_sum(struct plan *plan, const struct summary *summary, struct counter *counter) {
    struct sibling *sibling = &plan->added[ADDS_BASE];
    struct part sum = {0};
    (void)part_read(summary->own->value, &sum);
    const struct floor *floor = floors_find(&plan->ledger.old, sum.id);
    sum.total = 0;
    sum.sum = summary->counter.added;
    if (floor != NULL)
        amount_add(&sum.sum, &floor->sum);
    note(&plan->ledger, make_part(&sum, plan->change, &(struct dot){.counter = 0},
                                  summary->own->sibling->stamp, plan->ledger.wall_ms, sibling));
    if (plan->ledger.err != RD_OK)
        return;
    (void)counter_take(counter, (struct resp_slice){sibling->value->bytes, sibling->value->len},
                       true);
    plan->keeps_strings = true;
    for (const struct counter_term *term = plan->terms; term < plan->terms + plan->term_count;
         term++)
        if (term == summary->base && counter_take(counter, term->value, false) == COUNTER_BASE)
            keep(plan, term->sibling);
        else
            drop(&plan->ledger, term);
}

static void plan_increment(struct plan *plan) {
    const struct increment *increment = &plan->change->increment;
    const bool goes_on = increment->from == INCREMENT_FROM_READ;
    const struct summary summary = summary_of(plan, goes_on ? plan->term_count : 0);
    const struct counter *was = &summary.counter;
    bool shrinks = plan->change->is_agreed && plan->ledger.kept_ms == 0 &&
                   was->parts + (summary.own == NULL) > COUNTING_PARTS;
    bool gathers = shrinks && !plan->change->has_far;
    bool sums = shrinks && !gathers && summary.own != NULL &&
                is_newest_part(plan->ledger.object, summary.own->sibling);
    bool revives = was->parts == 0 && !was->has_base && was->overruled.data != NULL;
    bool based = gathers || revives || increment->from == INCREMENT_FROM_WRITTEN;
    struct counter counter = {.floors = &plan->ledger.old};
    struct part *part = &plan->part;
    uint8_t bytes[PART_MAX_BYTES];
    if (based || sums || summary.own == NULL || !part_read(summary.own->value, part))
        *part = (struct part){.id = 0}; /* it is named when it has its dot */
    part->shown = (struct resp_slice){0};
    part->writes++;
    amount_add(&part->sum, &increment->step);
    (void)counter_take(&counter, (struct resp_slice){bytes, part_write(part, bytes)}, true);
    if (sums)
        add_sum(plan, &summary, &counter);
    else
        keep_counted(plan, summary.own, goes_on && !based ? &counter : NULL);
    if (based)
        add_base(plan, gathers ? summary.stamp : plan->stamp, &counter);
    part->shown = plan->change->value;
    part->total = counter_total(&counter);
}

/* Where only the expiry changes: what cannot be read any more goes. */
static void keep_living(struct plan *plan) {
    for (const struct counter_term *term = plan->terms; term < plan->terms + plan->term_count;
         term++)
        if (term->alive)
            keep(plan, term->sibling);
        else
            drop(&plan->ledger, term);
}

/* The sibling that has all floors, if it can stay as it is. */
static const struct sibling *floors_as_they_are(const struct ledger *ledger) {
    const struct sibling *found = NULL;
    for (uint32_t i = 0; i < ledger->old.count; i++)
        if (!ledger->old.items[i].needed)
            return NULL;
    if (ledger->fresh.count > 0 || ledger->lifetimes.count == LIFETIME_MOST)
        return NULL;
    for (uint32_t i = 0; i < ledger->lifetimes.count; i++) {
        const struct sibling *ttl = ledger->lifetimes.ttls[i];
        if (!lifetime_is_over(&ledger->lifetimes, ttl, ledger->wall_ms) || is_kept(ledger, ttl))
            continue;
        if (found != NULL || !sibling_is_floors(ttl))
            return NULL;
        found = ttl;
    }
    return found;
}

/* Decides on the floors that stay, and on those of a new EXPIRE. */
static void plan_floors(struct plan *plan) {
    const struct counter_change *change = plan->change;
    struct ledger *ledger = &plan->ledger;
    const bool expires = change->expires_ms != change->was_ms && change->expires_ms != 0;
    struct part part;
    mark_open(ledger, ledger->old.count > COUNTING_FLOORS && change->is_agreed);
    for (const struct counter_term *term = plan->terms; term < plan->terms + plan->term_count;
         term++) {
        if (!term->sibling->part || !part_read(term->value, &part))
            continue;
        mark_part(ledger, &part);
        if (expires && !is_own(ledger, &term->sibling->dot.actor))
            add_floor(ledger, &plan->expiring, term);
    }
    const struct sibling *old = floors_as_they_are(ledger);
    if (old != NULL)
        keep(plan, old);
    else
        plan->added[ADDS_FLOORS] =
            floors_sibling(encode_floors(ledger), &(struct dot){.counter = 0}, plan->stamp);
}

/* True of an EXPIRE that is about something else than what stays. A string shows its own expiry,
 * but a counter would show that one, and take it over. */
static bool is_foreign(const struct plan *plan, const struct sibling *ttl) {
    const struct object *object = plan->ledger.object;
    for (uint32_t i = 0; i < object->count; i++)
        if (plan->stays[i] && object->siblings[i].kind == KIND_STRING &&
            lifetime_covers(ttl, &object->siblings[i].dot))
            return false;
    return ttl->key_expires_ms != plan->change->was_ms;
}

/* True of an EXPIRE that has not seen the SET of a value that still counts. */
static bool is_outdated(const struct ledger *ledger, const struct sibling *ttl) {
    return lifetime_is_superseded(&ledger->lifetimes, ttl) &&
           !lifetime_is_over(&ledger->lifetimes, ledger->lifetimes.base, ledger->wall_ms);
}

/* An EXPIRE stays until there is a newer one, and only while it may be about a string. One with a
 * span is about the parts that have not arrived yet, too. */
static void keep_expires(struct plan *plan) {
    const struct ledger *ledger = &plan->ledger;
    if (plan->change->expires_ms != plan->change->was_ms)
        return;
    const bool goes_on = plan->change->increment.from == INCREMENT_FROM_READ &&
                         object_winner(ledger->object, ledger->wall_ms) != NULL;
    for (uint32_t i = 0; i < ledger->object->count; i++) {
        const struct sibling *ttl = &ledger->object->siblings[i];
        if (ttl->kind != KIND_TTL || lifetime_is_over(&ledger->lifetimes, ttl, ledger->wall_ms))
            continue;
        if (lifetime_has_span(ttl) ? goes_on && !is_outdated(ledger, ttl)
                                   : plan->keeps_strings && !is_foreign(plan, ttl))
            keep(plan, ttl);
    }
}

/* Rule 6, and the husks whose values are still to come. */
static void keep_expired(struct plan *plan) {
    const struct object *object = plan->ledger.object;
    if (plan->change->increment.from != INCREMENT_FROM_READ)
        return;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        plan->stays[i] |=
            is_kept(&plan->ledger, at) ||
            (object_lacks_value(object, at) &&
             !expiry_passed(lifetime_ms(&plan->ledger.lifetimes, at), plan->ledger.wall_ms));
    }
}

/* Now, but behind the deadline of what is kept if the clock is not. */
static uint64_t write_time_ms(const struct ledger *ledger) {
    return most(ledger->wall_ms, ledger->kept_ms + 1);
}

/* When the span of a new EXPIRE begins: early enough for all that stays, and for all that the
 * EXPIREs which it replaces have covered. */
static uint64_t find_since_ms(const struct plan *plan) {
    const struct ledger *ledger = &plan->ledger;
    uint64_t since_ms = write_time_ms(ledger);
    for (uint32_t i = 0; i < ledger->object->count; i++) {
        const struct sibling *at = &ledger->object->siblings[i];
        if (!lifetime_is_over(&ledger->lifetimes, at, ledger->wall_ms))
            since_ms = lifetime_earlier(since_ms, at->expires_ms);
    }
    return since_ms;
}

/* The origin of the value that the key has after the write. */
static uint64_t find_origin(const struct plan *plan) {
    if (plan->added[ADDS_BASE].value != NULL && !plan->added[ADDS_BASE].part)
        return sibling_origin(&plan->added[ADDS_BASE]);
    return plan->change->is_replaced ? ORIGIN_NONE
                                     : lifetime_origin(plan->ledger.object, plan->ledger.wall_ms);
}

/* Lists the values that `ttl` sees, but would not cover: those of other SETs, and those that a
 * clock which is ahead has written after its deadline. */
static enum rd_err list_uncovered(const struct object *object, const struct sibling *ttl,
                                  struct version *out) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; err == RD_OK && i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        if (sibling_is_value(at) &&
            ((ttl->origin != 0 && sibling_origin(at) != ttl->origin) ||
             (at->lag_ms != 0 && expiry_passed(ttl->key_expires_ms, sibling_written_ms(at)))))
            err = version_advance(out, &at->dot);
    }
    return err;
}

static enum rd_err make_expire(struct plan *plan, const struct dot *dot) {
    struct sibling *ttl = &plan->added[ADDS_EXPIRE];
    const struct lifetimes *old = &plan->ledger.lifetimes;
    const bool renews = plan->change->renews && old->count > 0;
    struct version seen = {0};
    enum rd_err err = RD_OK;
    *ttl = (struct sibling){.dot = *dot,
                            .stamp = renews ? old->ttls[0]->stamp : plan->stamp,
                            .key_expires_ms = plan->change->expires_ms,
                            .lag_ms = plan->change->lag_ms,
                            .kind = KIND_TTL};
    if (ttl->lag_ms != 0) {
        ttl->expires_ms = find_since_ms(plan);
        ttl->origin = plan->change->has_origins ? find_origin(plan) : 0;
        err = list_uncovered(plan->ledger.object, ttl, &seen);
    } else if ((err = version_copy(&plan->ledger.object->version, &seen)) == RD_OK) {
        err = version_advance(&seen, dot);
    }
    if (err == RD_OK)
        err = floors_encode(&seen, &plan->expiring, &ttl->value);
    version_free(&seen);
    return err;
}

/* Gives what is added its dots, from `next` on. A new part carries the expiry of its key; whatever
 * stays or may still arrive needs an EXPIRE if that is another one now. */
static void name_additions(struct plan *plan, struct dot next) {
    for (enum addition i = ADDS_FLOORS; i <= ADDS_BASE; i++) {
        plan->added[i].dot = next;
        next.counter += plan->added[i].value != NULL;
    }
    if (plan->part.writes == 1)
        plan->part.id = dot_name(&next);
    if (plan->part.writes > 0) {
        note(&plan->ledger, make_part(&plan->part, plan->change, &next, plan->stamp,
                                      write_time_ms(&plan->ledger), &plan->added[ADDS_PART]));
        plan->added[ADDS_PART].key_expires_ms = plan->ledger.kept_ms;
        next.counter++;
    }
    if ((plan->keeps_strings || plan->change->lag_ms != 0) &&
        plan->change->expires_ms != plan->change->was_ms)
        note(&plan->ledger, make_expire(plan, &next));
}

/* Makes `*out` (zeroed) the new object. `*last`: as the dot of counting_write. */
static enum rd_err assemble(const struct plan *plan, struct object *out, struct dot *last) {
    const struct sibling *added[ADDITIONS];
    uint32_t count = 0;
    const enum rd_err err = object_copy(plan->ledger.object, out);
    if (err != RD_OK)
        return err;
    out->count = 0;
    for (uint32_t i = 0; i < plan->ledger.object->count; i++)
        if (plan->stays[i])
            out->siblings[out->count++] = out->siblings[i];
        else
            blob_unref(out->siblings[i].value);
    *last = (struct dot){0};
    for (enum addition i = ADDS_FLOORS; i < ADDITIONS; i++) {
        if (plan->added[i].value == NULL)
            continue;
        added[count++] = &plan->added[i];
        *last = i >= ADDS_PART ? plan->added[i].dot : *last;
    }
    const bool removes = plan->change->increment.from != INCREMENT_FROM_READ ||
                         (last->counter == 0 && !plan->keeps_strings);
    if (removes && out->deleted_stamp < plan->stamp)
        out->deleted_stamp = plan->stamp;
    return object_add(out, added, count);
}

static void plan_write(struct plan *plan, const struct dot *dot) {
    struct ledger *ledger = &plan->ledger;
    plan->stays = calloc((size_t)ledger->object->count + 1, sizeof *plan->stays);
    note(ledger, plan->stays == NULL
                     ? RD_ENOMEM
                     : terms_of(ledger->object, ledger->wall_ms, &plan->terms, &plan->term_count));
    if (ledger->err != RD_OK)
        return;
    if (plan->change->increment.adds)
        plan_increment(plan);
    else
        keep_living(plan);
    plan_floors(plan);
    keep_expires(plan);
    keep_expired(plan);
    name_additions(plan, *dot);
}

/* The newest part of `actor`, which `*part` gets; or NULL. */
static struct sibling *own_part(const struct object *object, const struct actor *actor,
                                struct part *part) {
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *at = &object->siblings[i];
        if (at->part && at->value != NULL && actor_compare(&at->dot.actor, actor) == 0)
            return part_read((struct resp_slice){at->value->bytes, at->value->len}, part) ? at
                                                                                          : NULL;
    }
    return NULL;
}

/* Rule 6: the deadline of the siblings to keep; 0: none are. */
static uint64_t find_kept_ms(const struct object *object, const struct counter_change *change,
                             const struct actor *writer, uint64_t wall_ms) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    uint64_t kept_ms = 0;
    struct part part;
    if (change->lag_ms == 0 || change->increment.from != INCREMENT_FROM_READ)
        return 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const uint64_t ms = lifetime_ms(&lifetimes, &object->siblings[i]);
        if (ms > FLOORS_MS && (ms < wall_ms || ms == lifetimes.expired_ms))
            kept_ms = most(kept_ms, ms);
    }
    const struct sibling *own = own_part(object, writer, &part);
    if (own == NULL || own->key_expires_ms != kept_ms ||
        (change->expires_ms == 0 && !counting_is_crowded(object)))
        return kept_ms;
    const bool have_all =
        change->is_agreed || change->stable_counter + part.writes > own->dot.counter;
    return have_all ? 0 : kept_ms;
}

/* The usual increment needs no plan: the writer goes on with its own part of a simple counter
 * (counter.h). RD_EAGAIN: it is another change, and nothing was done. */
static enum rd_err go_on(struct object *object, const struct counter_change *change,
                         const struct dot *dot, uint64_t stamp, uint64_t wall_ms) {
    const struct increment *increment = &change->increment;
    const bool only_adds = increment->adds && increment->from == INCREMENT_FROM_READ &&
                           change->expires_ms == change->was_ms;
    struct part part;
    struct sibling *own = only_adds ? own_part(object, &dot->actor, &part) : NULL, next;
    if (own == NULL || object->siblings[0].stamp >= stamp)
        return RD_EAGAIN;
    struct counter counter = {.parts = 1};
    amount_add(&part.sum, &increment->step);
    amount_add(&counter.added, &part.sum);
    if (!counter_take_simple(&counter, object, own, wall_ms) || counter.parts > COUNTING_PARTS)
        return RD_EAGAIN;
    part.writes++;
    part.shown = change->value;
    part.total = counter_total(&counter);
    const enum rd_err err = make_part(&part, change, dot, stamp, wall_ms, &next);
    if (err != RD_OK)
        return err;
    blob_unref(own->value);
    for (; own > object->siblings; own--) /* it becomes the newest */
        *own = own[-1];
    *own = next;
    return version_advance(&object->version, dot); /* it has that actor, so this cannot fail */
}

enum rd_err counting_write(struct object *object, const struct counter_change *change,
                           uint64_t stamp, uint64_t wall_ms, struct dot *dot) {
    enum rd_err err = go_on(object, change, dot, stamp, wall_ms);
    if (err != RD_EAGAIN)
        return err;
    struct plan plan = {.ledger = ledger_open(object, &dot->actor, wall_ms,
                                              find_kept_ms(object, change, &dot->actor, wall_ms)),
                        .change = change,
                        .stamp = stamp};
    struct object other = {0};
    plan_write(&plan, dot);
    err = plan.ledger.err != RD_OK ? plan.ledger.err : assemble(&plan, &other, dot);
    if (err == RD_OK) {
        const struct object old = *object;
        *object = other;
        other = old;
    }
    object_free(&other);
    for (enum addition i = ADDS_FLOORS; i < ADDITIONS; i++)
        blob_unref(plan.added[i].value);
    floors_free(&plan.expiring);
    free(plan.stays);
    free(plan.terms);
    ledger_close(&plan.ledger);
    return err;
}
