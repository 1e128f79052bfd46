/* Writing counters. See counting.h for the rules. */
#include "replication/values/counting.h"

#include <stdlib.h>

#include "replication/values/anchors.h"
#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/lapse.h"
#include "replication/values/packed.h"

/* ---- floors ---------------------------------------------------------------------------------- */

/* The floors of an object while a write changes them. */
struct ledger {
    const struct object *object;
    struct lifetimes lifetimes;
    struct actor writer;
    uint64_t wall_ms;
    struct floors old, fresh;
    enum rd_err err; /* the first one */
};

static struct ledger ledger_open(const struct object *object, const struct actor *writer,
                                 uint64_t wall_ms) {
    struct ledger ledger = {
        .object = object, .lifetimes = lifetimes_of(object), .writer = *writer, .wall_ms = wall_ms};
    ledger.err = floors_of(object, wall_ms, &ledger.old);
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

/* True of kinds that can be incremented. */
static bool can_count(uint8_t kind) {
    return kind == KIND_STRING || kind == KIND_HASH || kind == KIND_ZSET;
}

/* The first sibling from `index` on that may be a part. Most are none, which is quickly seen. */
static uint32_t skip_to_part(const struct object *object, uint32_t index) {
    const struct bundle *bundle = object->bundle;
    if (bundle == NULL || index >= bundle->count)
        return index;
    return can_count(bundle->kind) ? bundle_next_part(bundle, index) : bundle->count;
}

/* Reads sibling `index`, if that is a part. */
static bool part_at(const struct ledger *ledger, uint32_t index, struct term *term,
                    struct part *part) {
    return term_at(ledger->object, &ledger->lifetimes, index, ledger->wall_ms, term) &&
           term->sibling.part && part_read(term->value, part);
}

/* Adds all that `term` has counted to `floors`, if it is a part. */
static void add_floor(struct ledger *ledger, struct floors *floors, const struct term *term) {
    struct part part;
    if (!term->sibling.part || !part_read(term->value, &part))
        return;
    const struct floor floor = {
        .part = part.id, .writes = part.writes, .sum = part.sum, .actor = term->sibling.dot.actor};
    note(ledger, floors_add(floors, &floor));
}

/* The sibling of `term` goes. */
static void drop(struct ledger *ledger, const struct term *term) {
    if (!is_own(ledger, &term->sibling.dot.actor))
        add_floor(ledger, &ledger->fresh, term);
}

/* Marks the old floors whose parts somebody may go on with. Says whether all are marked. */
static bool mark_open(struct ledger *ledger, bool crowded) {
    bool all = true;
    for (uint32_t i = 0; i < ledger->old.count; i++) {
        struct floor *floor = &ledger->old.items[i];
        floor->needed = !crowded && !is_own(ledger, &floor->actor) &&
                        version_get(&ledger->object->version, &floor->actor) > 0;
        all &= floor->needed;
    }
    return all;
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
    struct ledger ledger = ledger_open(object, writer, wall_ms);
    struct term term;
    struct part part;
    (void)mark_open(&ledger, false);
    for (uint32_t i = 0; (i = skip_to_part(object, i)) < object->count; i++) {
        if (!part_at(&ledger, i, &term, &part))
            continue;
        if (context == NULL || context_covers(context, &term.sibling.dot))
            drop(&ledger, &term);
        else if (writes && term.sibling.kind == KIND_STRING)
            add_floor(&ledger, &ledger.fresh, &term);
        else
            mark_part(&ledger, &part);
    }
    *floors = encode_floors(&ledger);
    ledger_close(&ledger);
    return ledger.err;
}

enum rd_err counting_leave_floors(struct object *object, struct blob *floors, const struct dot *dot,
                                  uint64_t stamp) {
    const struct sibling sibling = floors_sibling(floors, dot, stamp), *added = &sibling;
    uint32_t kept = 0;
    enum rd_err err = object_spread(object);
    if (err != RD_OK)
        return err;
    for (uint32_t i = 0; i < object->count; i++)
        if (sibling_is_floors(&object->siblings[i]))
            blob_unref(object->siblings[i].value);
        else
            object->siblings[kept++] = object->siblings[i];
    object->count = kept;
    return object_add(object, &added, floors != NULL);
}

bool counting_is_ahead(const struct object *object, const struct context *context,
                       uint64_t wall_ms) {
    struct ledger ledger = ledger_open(object, &(struct actor){0}, wall_ms);
    struct counter counter = {.floors = &ledger.old};
    struct term term;
    struct part part;
    for (uint32_t i = 0; object->bundle == NULL && i < object->count; i++)
        if (part_at(&ledger, i, &term, &part) && term.sibling.kind == KIND_STRING && term.alive &&
            !context_covers(context, &term.sibling.dot))
            (void)counter_take(&counter, term.value, true);
    ledger_close(&ledger);
    return counter.parts > 0;
}

/* ---- changes of elements --------------------------------------------------------------------- */

struct planner {
    struct ledger ledger;
    const struct row_change *change;
    struct counting *out;
    uint64_t stamp;
    struct term *terms; /* owned: those that the change may be about, as terms_of sorts them */
    uint32_t term_count;
    struct part *parts; /* for each change: its new part, but for `total`; writes 0: none */
    bool score;
};

void counting_free(struct counting *counting) {
    for (uint32_t i = 0; i < counting->added_count; i++)
        blob_unref(counting->added[i].value);
    floors_free(&counting->expiring);
    arena_free(&counting->bytes);
    *counting = (struct counting){0};
}

static int by_dot(const void *a, const void *b) {
    return dot_compare(a, b);
}

bool counting_keeps(const struct counting *counting, const struct dot *dot) {
    return counting->kept_count > 0 &&
           bsearch(dot, counting->kept, counting->kept_count, sizeof *dot, by_dot) != NULL;
}

static void keep(struct counting *counting, const struct dot *dot) {
    counting->kept[counting->kept_count++] = *dot;
}

/* Appends the terms of one name in a bundle; `*cap`: the room for them. Error: RD_ENOMEM. */
static enum rd_err look_up(struct planner *planner, struct resp_slice name, uint32_t *cap) {
    const struct ledger *ledger = &planner->ledger;
    const struct bundle *bundle = ledger->object->bundle;
    bool found;
    for (uint32_t at = bundle_index(bundle, name, &found);
         found && at < bundle->count && resp_slice_compare(bundle_name(bundle, at), name) == 0;
         at++) {
        if (planner->term_count == *cap) {
            *cap = *cap == 0 ? 2 : 2 * *cap;
            struct term *terms = realloc(planner->terms, *cap * sizeof *terms);
            if (terms == NULL)
                return RD_ENOMEM;
            planner->terms = terms;
        }
        (void)term_at(ledger->object, &ledger->lifetimes, at, ledger->wall_ms,
                      &planner->terms[planner->term_count++]);
    }
    return RD_OK;
}

/* Gathers the terms that may go. Of a bundle that loses nothing else these are the changed ones. */
static enum rd_err gather(struct planner *planner) {
    const struct object *object = planner->ledger.object;
    const struct elements *elements = planner->change->elements;
    const struct bundle *bundle = object->bundle;
    if (bundle == NULL || elements->replaced || bundle->kind != (uint8_t)elements->kind ||
        !lapse_leaves_none(bundle, planner->change, planner->ledger.wall_ms))
        return terms_of(object, planner->ledger.wall_ms, &planner->terms, &planner->term_count);
    enum rd_err err = RD_OK;
    for (uint32_t i = 0, cap = 0; i < elements_change_count(elements) && err == RD_OK; i++)
        err = look_up(planner, elements_change_at(elements, i)->name, &cap);
    return err;
}

/* Adds a base: what the element was before its increments. It gets its dot later. */
static void add_base(struct planner *planner, const struct element *element, uint64_t stamp,
                     struct counter *counter) {
    const struct row_change *change = planner->change;
    struct counting *out = planner->out;
    uint8_t text[AMOUNT_TEXT_BYTES];
    struct amount base = {0};
    (void)amount_parse(element->value, planner->score, &base);
    amount_subtract(&base, &element->increment->step);
    const struct resp_slice value = {text, amount_print(&base, planner->score, text)};
    (void)amount_parse(value, planner->score, &counter->base); /* as readers will */
    struct sibling *sibling = &out->added[out->added_count];
    *sibling = row_change_sibling(change, element, &(struct dot){.counter = 0}, stamp);
    enum rd_err err = packed_new_kind(sibling->kind, element->name, value, &sibling->value);
    note(&planner->ledger, err);
    out->added_count += err == RD_OK;
    out->tangled = true;
}

/* What the siblings of a name are to an increment. */
struct survey {
    struct counter counter;
    const struct term *own; /* the part that the writer goes on with; or NULL */
    uint64_t stamp;         /* for a base that includes all (rule 4) */
};

static struct survey survey_of(const struct planner *planner, const struct term *terms,
                               uint32_t count) {
    const struct ledger *ledger = &planner->ledger;
    struct survey survey = {.counter = {.floors = &ledger->old, .score = planner->score}};
    uint64_t since = ledger->object->deleted_stamp, writes = 0;
    struct part part;
    for (const struct term *term = terms; term < terms + count; term++) {
        if (!term->alive)
            continue;
        enum counter_role role = counter_take(&survey.counter, term->value, term->sibling.part);
        if (role == COUNTER_BASE)
            since = term->sibling.stamp;
        if (role != COUNTER_PART || !part_read(term->value, &part))
            continue;
        const struct floor *floor = floors_find(&ledger->old, part.id);
        writes += part.writes - (floor != NULL ? floor->writes : 0);
        if (survey.own == NULL && is_own(ledger, &term->sibling.dot.actor))
            survey.own = term;
    }
    survey.stamp = since + writes < planner->stamp ? since + writes : planner->stamp - 1;
    return survey;
}

/* Keeps the base and the parts among `terms`, but for `own`, and drops the rest. `counter` takes
 * in those that stay. Returns how many do. */
static uint32_t keep_counted(struct planner *planner, const struct term *terms, uint32_t count,
                             const struct term *own, struct counter *counter) {
    uint32_t keeps = 0;
    for (const struct term *term = terms; term < terms + count; term++) {
        enum counter_role role = COUNTER_BEATEN;
        if (term->alive && term != own)
            role = counter_take(counter, term->value, term->sibling.part);
        if (role == COUNTER_BASE || role == COUNTER_PART) {
            keep(planner->out, &term->sibling.dot);
            keeps++;
        } else {
            drop(&planner->ledger, term);
            planner->out->tangled |= keeps > 0;
        }
    }
    return keeps;
}

/* Drops the old siblings of a name that is removed or written anew, but for the parts that its
 * writer may have taken for dead. */
static void drop_all(struct planner *planner, const struct term *terms, uint32_t count) {
    const struct anchors *anchors = planner->change->anchors;
    for (const struct term *term = terms; term < terms + count; term++) {
        if (anchors != NULL && term->sibling.part && !anchors_hold(anchors, &term->sibling)) {
            keep(planner->out, &term->sibling.dot);
            planner->out->tangled = true;
        } else {
            drop(&planner->ledger, term);
        }
    }
}

/* Plans an increment of the name whose old siblings are `terms`. */
static void plan_increment(struct planner *planner, uint32_t index, const struct term *terms,
                           uint32_t count) {
    const struct elements *elements = planner->change->elements;
    const struct element *element = elements_change_at(elements, index);
    const struct increment *increment = element->increment;
    bool goes_on = increment->from == INCREMENT_FROM_READ && !elements->replaced;
    const struct survey survey = survey_of(planner, terms, goes_on ? count : 0);
    const struct counter *was = &survey.counter;
    bool gathers = was->parts + (survey.own == NULL) > COUNTING_PARTS &&
                   !planner->change->keeps_parts && planner->change->agreed;
    bool revives = was->parts == 0 && !was->has_base && was->overruled.data != NULL;
    bool based = gathers || revives || increment->from == INCREMENT_FROM_WRITTEN;
    struct counter counter = {.floors = &planner->ledger.old, .score = planner->score};
    struct part *part = &planner->parts[index];
    uint8_t bytes[PART_MAX_BYTES];
    if (based || survey.own == NULL || !part_read(survey.own->value, part))
        *part = (struct part){.id = 0}; /* it is named when it has its dot */
    part->shown = (struct resp_slice){0};
    part->writes++;
    amount_add(&part->sum, &increment->step);
    (void)counter_take(&counter, (struct resp_slice){bytes, part_write(part, bytes)}, true);
    if (goes_on && !based)
        planner->out->names[index].keeps =
            keep_counted(planner, terms, count, survey.own, &counter);
    else
        drop_all(planner, terms, count);
    if (based)
        add_base(planner, element, gathers ? survey.stamp : planner->stamp, &counter);
    part->shown = element->value;
    part->total = counter_total(&counter);
}

/* Plans for a name that is not changed: what cannot be read any more goes. */
static void plan_others(struct planner *planner, const struct term *terms, uint32_t count) {
    const struct elements *elements = planner->change->elements;
    bool stays = !elements->replaced && terms[0].sibling.kind == (uint8_t)elements->kind;
    for (const struct term *term = terms; term < terms + count; term++)
        if (!stays || !term->alive)
            drop(&planner->ledger, term);
        else if (elements->kind == KIND_STRING)
            keep(planner->out, &term->sibling.dot);
}

/* True if a changed element is to get a part. */
static bool is_counted(const struct row_change *change, const struct element *element) {
    return element->increment != NULL && (!change->alone || change->elements->kind == KIND_STRING);
}

/* Walks over the terms and the changes, which are both sorted by name. */
static void plan_names(struct planner *planner) {
    const struct elements *elements = planner->change->elements;
    uint32_t changes = elements_change_count(elements), at = 0, index = 0;
    while (at < planner->term_count || index < changes) {
        static const struct term none;
        const struct term *terms = at < planner->term_count ? planner->terms + at : &none;
        const struct element *change = index < changes ? elements_change_at(elements, index) : NULL;
        int order = at == planner->term_count ? 1 : -1;
        if (order < 0 && change != NULL && terms->sibling.kind == (uint8_t)elements->kind)
            order = resp_slice_compare(terms->name, change->name);
        else if (order < 0 && change != NULL && terms->sibling.kind > (uint8_t)elements->kind)
            order = 1;
        uint32_t count = order > 0 ? 0 : terms_alike(terms, planner->term_count - at);
        if (order < 0)
            plan_others(planner, terms, count);
        else if (is_counted(planner->change, change))
            plan_increment(planner, index, terms, count);
        else
            drop_all(planner, terms, count);
        at += count;
        index += order >= 0;
    }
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
        if (!expiry_passed(ttl->key_expires_ms, ledger->wall_ms))
            continue;
        if (found != NULL || !sibling_is_floors(ttl))
            return NULL;
        found = ttl;
    }
    return found;
}

/* Decides on the floors that stay, and on those of a new EXPIRE. added[0] is free for them. */
static void plan_floors(struct planner *planner) {
    const struct row_change *change = planner->change;
    struct ledger *ledger = &planner->ledger;
    const struct object *object = ledger->object;
    struct counting *out = planner->out;
    bool expires = change->expires_ms != change->was_ms && change->expires_ms != 0 &&
                   object->count <= COUNTING_EXPIRE_SIBLINGS;
    bool doubts =
        !mark_open(ledger, ledger->old.count > COUNTING_FLOORS && planner->change->agreed);
    struct term term;
    struct part part;
    for (uint32_t i = 0; (expires || doubts) && (i = skip_to_part(object, i)) < object->count;
         i++) {
        if (!part_at(ledger, i, &term, &part))
            continue;
        mark_part(ledger, &part);
        if (expires && !is_own(ledger, &term.sibling.dot.actor))
            add_floor(ledger, &out->expiring, &term);
    }
    const struct sibling *old = floors_as_they_are(ledger);
    struct blob *value = old != NULL ? NULL : encode_floors(ledger);
    if (old != NULL)
        keep(out, &old->dot);
    if (value != NULL) {
        out->added[0] = floors_sibling(value, &(struct dot){.counter = 0}, planner->stamp);
    } else {
        out->added++;
        out->added_count--;
    }
}

/* Gives what is added its dots, and encodes the new parts, whose dots come behind those. */
static void name_new(struct planner *planner, struct dot dot) {
    const struct elements *elements = planner->change->elements;
    struct counting *out = planner->out;
    for (uint32_t i = 0; i < out->added_count; i++, dot.counter++) {
        out->added[i].dot = dot;
        keep(out, &dot);
    }
    if (out->kept_count > 1)
        qsort(out->kept, out->kept_count, sizeof *out->kept, by_dot);
    for (uint32_t i = 0; i < elements_change_count(elements); i++) {
        struct part *part = &planner->parts[i];
        if (part->writes == 1)
            part->id = dot_name(&dot);
        dot.counter += !elements_change_at(elements, i)->removed;
        if (part->writes == 0)
            continue;
        uint8_t *bytes = arena_alloc(&out->bytes, part->shown.len + PART_MAX_BYTES);
        if (bytes == NULL)
            note(&planner->ledger, RD_ENOMEM);
        else
            out->names[i].part = (struct resp_slice){bytes, part_write(part, bytes)};
    }
}

/* True if the change has anything to do with counters. */
static bool is_about_counters(const struct planner *planner) {
    const struct row_change *change = planner->change;
    bool any = planner->ledger.old.count > 0 || change->elements->kind == KIND_STRING ||
               change->expires_ms != change->was_ms;
    for (uint32_t i = 0; !any && i < planner->term_count; i++)
        any = planner->terms[i].sibling.part;
    for (uint32_t i = 0; !any && i < elements_change_count(change->elements); i++)
        any = is_counted(change, elements_change_at(change->elements, i));
    return any;
}

static enum rd_err make_room(struct planner *planner) {
    struct counting *out = planner->out;
    size_t changes = elements_change_count(planner->change->elements) + 1;
    planner->parts = arena_calloc(&out->bytes, changes, sizeof *planner->parts);
    out->names = arena_calloc(&out->bytes, changes, sizeof *out->names);
    out->kept = arena_calloc(&out->bytes, planner->term_count + changes, sizeof *out->kept);
    out->added = arena_calloc(&out->bytes, changes, sizeof *out->added);
    if (planner->parts == NULL || out->names == NULL || out->kept == NULL || out->added == NULL)
        return RD_ENOMEM;
    out->added_count = 1; /* for the floors */
    return RD_OK;
}

/* True of most changes, and seen without a ledger: no floor is there, no expiry changes, and no
 * part comes or goes. */
static bool meets_no_counter(const struct bundle *bundle, const struct row_change *change,
                             uint64_t wall_ms) {
    const struct elements *elements = change->elements;
    if (bundle == NULL || floors_may_be_in(bundle, wall_ms) || bundle->names < bundle->count ||
        bundle->kind != (uint8_t)elements->kind || elements->replaced ||
        change->expires_ms != change->was_ms || !lapse_leaves_none(bundle, change, wall_ms))
        return false;
    for (uint32_t i = 0; can_count(bundle->kind) && i < elements_change_count(elements); i++) {
        const struct element *element = elements_change_at(elements, i);
        struct bundle_element old = {.part = false};
        bool found;
        if (is_counted(change, element))
            return false;
        uint32_t at = elements_change_place(elements, element, bundle, &found);
        if (found)
            bundle_pair(bundle, at, &old);
        if (old.part)
            return false;
    }
    return true;
}

enum rd_err counting_plan(const struct object *object, const struct row_change *change,
                          const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                          struct counting *out) {
    const struct bundle *bundle = object->bundle;
    *out = (struct counting){0};
    if (meets_no_counter(bundle, change, wall_ms))
        return RD_OK;
    struct planner planner = {.ledger = ledger_open(object, &dot->actor, wall_ms),
                              .change = change,
                              .out = out,
                              .stamp = stamp,
                              .score = change->elements->kind == KIND_ZSET};
    struct ledger *ledger = &planner.ledger;
    bool may_be = ledger->old.count > 0 || can_count(change->elements->kind) ||
                  (bundle != NULL ? can_count(bundle->kind) : object->count > 0);
    if (may_be && ledger->err == RD_OK)
        ledger->err = gather(&planner);
    if (may_be && ledger->err == RD_OK && is_about_counters(&planner))
        ledger->err = make_room(&planner);
    if (planner.parts != NULL && ledger->err == RD_OK) {
        plan_names(&planner);
        plan_floors(&planner);
        name_new(&planner, *dot);
    }
    free(planner.terms);
    ledger_close(ledger);
    return ledger->err;
}

/* ---- the usual increment --------------------------------------------------------------------- */

/* The changed element, if the change only adds to the string that was read; else NULL. */
static const struct element *lone_increment(const struct row_change *change) {
    const struct elements *elements = change->elements;
    if (elements->kind != KIND_STRING || elements->replaced ||
        elements_change_count(elements) != 1 || change->expires_ms != change->was_ms)
        return NULL;
    const struct element *element = elements_change_at(elements, 0);
    const struct increment *increment = element->increment;
    return increment != NULL && increment->from == INCREMENT_FROM_READ ? element : NULL;
}

/* The newest part of `actor` in an object without a bundle, which `*part` gets; or NULL. */
static struct sibling *own_part(const struct object *object, const struct actor *actor,
                                struct part *part) {
    for (uint32_t i = 0; object->bundle == NULL && i < object->count; i++) {
        struct sibling *at = &object->siblings[i];
        if (at->part && at->value != NULL && actor_compare(&at->dot.actor, actor) == 0)
            return part_read((struct resp_slice){at->value->bytes, at->value->len}, part) ? at
                                                                                          : NULL;
    }
    return NULL;
}

enum rd_err counting_go_on(struct object *object, const struct row_change *change,
                           const struct dot *dot, uint64_t stamp, uint64_t wall_ms) {
    const struct element *element = lone_increment(change);
    struct part part;
    struct sibling *own = element != NULL ? own_part(object, &dot->actor, &part) : NULL;
    if (own == NULL || object->siblings[0].stamp >= stamp)
        return RD_EAGAIN;
    struct counter counter = {.parts = 1};
    struct blob *value;
    amount_add(&part.sum, &element->increment->step);
    amount_add(&counter.added, &part.sum);
    if (!counter_take_simple(&counter, object, own, wall_ms) || counter.parts > COUNTING_PARTS)
        return RD_EAGAIN;
    const enum rd_err err = blob_alloc(element->value.len + PART_MAX_BYTES, &value);
    if (err != RD_OK)
        return err;
    part.writes++;
    part.shown = element->value;
    part.total = counter_total(&counter);
    blob_shorten(value, part_write(&part, value->bytes));
    blob_unref(own->value);
    for (; own > object->siblings; own--) /* it becomes the newest */
        *own = own[-1];
    *own = row_change_sibling(change, element, dot, stamp);
    own->value = value;
    own->part = true;
    return version_advance(&object->version, dot); /* it has that actor, so this cannot fail */
}
