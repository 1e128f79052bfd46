/* From what a command has changed in a large collection to changes of its head and pages. See
 * large.h. */
#include <assert.h>

#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"

/* One sweep reads about so many pages. */
#define SWEPT_PAGES 16

static bool has_pages(enum kind kind) {
    return kind == KIND_SET || kind == KIND_HASH;
}

static void mark_edited(struct twig *twig) {
    for (; twig != NULL && !twig->edited; twig = twig->parent)
        twig->edited = true;
}

/* ---- elements -------------------------------------------------------------------------------- */

/* The object that a name goes to which none has. A page that has not been read is taken to be
 * empty, so that one attempt finds all that a large write needs. NULL: no memory. */
static struct twig *find_room(struct large *large, struct resp_slice name) {
    uint32_t room = large->setup.room, page_room = (room + LARGE_PAGE_SHARE - 1) / LARGE_PAGE_SHARE;
    page_room = page_room < LARGE_PAGE_MOST ? page_room : LARGE_PAGE_MOST;
    if (!has_pages(large->setup.kind) || (large->anchors.count == 0 && large->head.own < room))
        return &large->head;
    assert(room > 0);
    uint64_t hash = page_hash(name);
    struct twig *twig = twig_root(large);
    while (twig != NULL) {
        unsigned depth = twig->id.depth; /* the root has only summaries: each write changes it */
        (void)twig_need(large, twig);
        if (depth == PAGE_MOST_DEPTH || (depth > 0 && twig->own < page_room))
            break;
        twig = twig_child(large, twig, page_branch(hash, depth));
    }
    return twig;
}

static void put(struct twig *twig, const struct element *change, bool increments) {
    struct elements *elements = twig->elements;
    assert(elements != NULL && !change->removed);
    struct resp_slice name = elements_keep(elements, change->name.data, change->name.len);
    struct resp_slice value = elements_keep(elements, change->value.data, change->value.len);
    if (increments)
        (void)elements_increment(elements, name, value, change->expires_ms, change->increment);
    else
        (void)elements_put(elements, name, value, change->expires_ms);
    mark_edited(twig);
}

/* Adds an increment to what `twig` has of the name, and leaves all other objects as they are.
 * False: it is no increment of what was read, or that is no number. */
static bool add_in_place(struct large *large, struct twig *twig, const struct element *change) {
    const struct increment *increment = change->increment;
    uint8_t text[AMOUNT_TEXT_BYTES];
    struct amount own = {0};
    if (increment == NULL || increment->from != INCREMENT_FROM_READ)
        return false;
    const struct holding here = large_find(large, &(struct path){{twig}, 1}, change->name);
    if (here.newest != NULL && !amount_parse(here.element.value, false, &own))
        return false;
    amount_add(&own, &increment->step);
    struct element sum = *change;
    sum.value = (struct resp_slice){text, amount_print(&own, false, text)};
    twig->own += here.newest == NULL;
    put(twig, &sum, true);
    return true;
}

/* Where an increment must go that is to replace nothing; NULL: it may go to `to` as any write.
 * - What looks dead may only be newer than the head that was read.
 * - Only a home that has heard all others makes one number of several objects' parts: if two nodes
 *   did so at once, only the newer number would count. */
static struct twig *place_apart(struct large *large, const struct holding *holding,
                                struct twig *to) {
    const struct large_setup *setup = &large->setup;
    if (setup->alone)
        return NULL;
    if (holding->strange)
        return &large->head;
    if ((setup->missing == 0 && setup->room > 0) || holding->newest == NULL)
        return NULL;
    if (holding->mixed)
        return &large->head;
    return holding->holders > 1 || to != holding->newest ? to : NULL;
}

/* Makes one change. Returns whether it has put an element into a page. */
static bool write_one(struct large *large, const struct element *change, bool replaced) {
    struct path path = {.count = 0};
    if (!replaced && !large_path(large, change->name, &path))
        return false;
    struct holding holding = large_find(large, &path, change->name);
    bool to_head = change->expires_ms != 0 || large->setup.room == 0;
    struct twig *to = change->removed          ? NULL
                      : to_head                ? &large->head
                      : holding.newest != NULL ? holding.newest
                                               : find_room(large, change->name);
    struct twig *apart = place_apart(large, &holding, to);
    if (apart != NULL && add_in_place(large, apart, change))
        return apart != &large->head;
    for (size_t i = 0; i < path.count; i++) {
        struct twig *twig = path.twigs[i];
        if (twig != to && elements_remove(twig->elements, change->name))
            mark_edited(twig);
    }
    if (to == NULL)
        return false;
    to->own += holding.newest == NULL;
    if (to->object == NULL)
        return false;
    if (holding.newest == NULL)
        (void)elements_remove(to->elements, change->name); /* a dead one: nothing is added to it */
    bool alone = holding.newest == NULL || (holding.newest == to && holding.holders == 1);
    put(to, change, change->increment != NULL && alone && !holding.mixed);
    return to != &large->head;
}

/* The key begins anew, perhaps as another kind: all that the pages have is dead. */
static void begin_anew(struct large *large) {
    elements_clear(large->head.elements);
    large->untidy = large->anchors.count > 0;
    anchors_free(&large->anchors);
    large->head.own = 0;
    large->head.edited = true;
    large->setup.kind = large->view.kind;
    if (has_pages(large->setup.kind))
        large_survey(large);
}

/* Returns whether an element has been put into a page. */
static bool write_view(struct large *large) {
    const struct elements *view = &large->view;
    bool replaced = view->replaced || view->kind != large->head.elements->kind, adds = false;
    if (replaced)
        begin_anew(large);
    large->head.elements->kind = view->kind;
    for (uint32_t i = 0; i < elements_change_count(view) && large->err == RD_OK; i++) {
        const struct element *change = elements_change_at(view, i);
        if (has_pages(view->kind) && reserved_is(change->name))
            large_note(large, RD_EEXIST);
        else
            adds |= write_one(large, change, replaced);
    }
    return adds;
}

/* Leaves one copy of the elements that were met in several objects. That is a write of them, so it
 * waits until all homes have answered: then no removal is under way elsewhere. */
static bool write_doubles(struct large *large) {
    bool adds = false;
    for (uint32_t i = 0; large->setup.missing == 0 && i < elements_count(&large->doubles); i++)
        adds |= write_one(large, elements_at(&large->doubles, i), false);
    return adds;
}

/* ---- summaries ------------------------------------------------------------------------------- */

static bool is_outdated(const struct large *large, const struct twig *twig) {
    const struct summary *stored = &twig->stored, *found = &twig->found;
    enum summary_state state = summary_state(stored, &large->anchors);
    bool dead = state == SUMMARY_DEAD;
    return twig->edited || twig->versions > 1 || state == SUMMARY_STALE ||
           found->count != (dead ? 0 : stored->count) ||
           found->digest != (dead ? 0 : stored->digest) || found->unsure != stored->unsure ||
           summary_is_empty(found) != summary_is_empty(stored) ||
           summary_has_dead(found, &large->anchors) != summary_has_dead(stored, &large->anchors);
}

static void write_summary(struct large *large, struct twig *twig, unsigned branch) {
    assert(twig->parent->children[branch] == twig);
    struct elements *elements = twig->parent->elements;
    uint8_t room[RESERVED_BYTES + 2];
    struct element summary = {.name = twig_summary_name(branch, room)};
    struct buf bytes = {0};
    mark_edited(twig->parent);
    if (summary_is_empty(&twig->found)) {
        (void)elements_remove(elements, summary.name);
        return;
    }
    large_note(large, summary_encode(&twig->found, &bytes));
    summary.value = resp_slice_of(&bytes);
    put(twig->parent, &summary, false);
    buf_free(&bytes);
}

static void write_summaries(struct large *large, struct twig *twig) {
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        struct twig *child = twig->children[i];
        if (child == NULL || child->object == NULL)
            continue;
        write_summaries(large, child);
        if (is_outdated(large, child))
            write_summary(large, child, i);
    }
    large_note(large, elements_error(twig->elements));
}

/* ---- the head -------------------------------------------------------------------------------- */

/* Has the head change, though none of its elements does: WATCH and client-side caches go by it. */
static void touch(struct elements *elements) {
    uint8_t room[RESERVED_BYTES + 1];
    reserved_begin(RESERVED_NOTHING, room);
    struct resp_slice name = elements_keep(elements, room, sizeof room);
    if (elements_find(elements, name) != NULL ||
        elements_add(elements, name, (struct resp_slice){0}, 0) == RD_OK)
        (void)elements_remove(elements, name);
}

/* Makes the anchors follow what has become of the pages. They go when the pages are empty, but not
 * while a home is missing: it may have elements that have not arrived here yet. */
static void write_anchors(struct large *large, const struct twig *root, bool adds, bool changed) {
    const struct large_setup *setup = &large->setup;
    const struct bundle *bundle = setup->head->bundle;
    struct elements *elements = large->head.elements;
    assert(root->parent == NULL && root->object != NULL);
    bool empty = root->found.count == 0 && !root->found.unsure;
    if (adds) {
        const struct anchor anchor = {setup->writer, setup->since, setup->missing};
        bool together = bundle != NULL && (bundle->own > 0 || bundle->first_ms == bundle->last_ms);
        anchors_add(&large->anchors, &anchor, setup->agreed && together, elements);
    } else if (empty && setup->missing == 0) {
        anchors_remove(&large->anchors, elements);
    } else if (changed && root->edited && large->anchors.count > 0 &&
               elements_change_count(elements) == 0) {
        touch(elements);
    }
    large->untidy |= root->found.unsure || summary_has_dead(&root->found, &large->anchors) ||
                     (empty && setup->missing != 0 && large->anchors.count > 0);
}

enum rd_err large_apply(struct large *large, bool changed) {
    large_note(large, elements_error(&large->view));
    bool adds = changed ? write_view(large) : write_doubles(large);
    struct twig *root = has_pages(large->setup.kind) ? twig_root(large) : NULL;
    if (root != NULL && root->object != NULL && !large_lacks_pages(large)) {
        twig_count(large, root);
        write_summaries(large, root);
        write_anchors(large, root, adds, changed);
    }
    return large->err;
}

bool large_is_untidy(const struct large *large) {
    return large->untidy;
}

/* ---- sweeping -------------------------------------------------------------------------------- */

static void sweep_page(struct large *large, struct twig *twig) {
    struct term term;
    assert(large->sweeps && large->setup.missing == 0);
    for (uint32_t i = 0; i < twig->object->count; i++)
        if (twig_term(large, twig, i, &term) && !term.alive &&
            large_find(large, &(struct path){{twig}, 1}, term.name).newest == NULL &&
            elements_remove(twig->elements, term.name))
            mark_edited(twig);
}

/* Goes depth first, so that each sweep empties some pages for good. */
static void sweep(struct large *large, struct twig *twig, uint32_t *budget) {
    if (twig->object == NULL && *budget == 0)
        return;
    *budget -= *budget > 0;
    if (!twig_need(large, twig)) {
        *budget = twig->stored.height > 1 ? 0 : *budget; /* its children come first */
        return;
    }
    sweep_page(large, twig);
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        struct twig *child = twig->children[i];
        if (child != NULL &&
            (child->object != NULL || summary_has_dead(&child->stored, &large->anchors)))
            sweep(large, child, budget);
    }
}

void large_sweep(struct large *large) {
    struct twig *root = twig_root(large);
    uint32_t budget = SWEPT_PAGES;
    large->sweeps = true;
    large->untidy = large->setup.missing != 0;
    if (root != NULL && large->setup.missing == 0)
        sweep(large, root, &budget);
}
