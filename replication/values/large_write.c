/* From what a command has changed in a large collection to changes of its head and pages. See
 * large.h. */
#include <assert.h>

#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"
#include "replication/values/list_pages.h"

/* One sweep reads about so many pages. */
#define SWEPT_PAGES 16

static void mark_edited(struct twig *twig) {
    for (; twig != NULL && !twig->edited; twig = twig->parent)
        twig->edited = true;
}

/* True if no anchor or page can come that has not been seen. */
static bool may_tidy(const struct large_setup *setup) {
    return setup->missing == 0 && !setup->keeps_dead && !setup->hinted;
}

/* ---- elements -------------------------------------------------------------------------------- */

/* True of an increment that must replace nothing (rule 5 in large.h). */
static bool adds_beside(const struct large *large, const struct element *change) {
    const struct large_setup *setup = &large->setup;
    return change->increment != NULL && change->increment->from == INCREMENT_FROM_READ &&
           !setup->alone && (setup->missing != 0 || setup->room == 0);
}

/* False if the change would replace dead siblings in that object, and must not. */
static bool suits(struct large *large, struct twig *twig, const struct element *change) {
    return twig->object == NULL || !adds_beside(large, change) ||
           !twig_find(large, twig, change->name).dead;
}

/* True if the view has looked for the name already, and no object on its path has it. */
static bool is_nowhere(const struct large *large, const struct element *change) {
    return large->trusts && change->fresh && !large->met_dead;
}

/* As `suits`, for an element that is not in that page yet. It keeps away from dead parts that would
 * be spared: its next increment would have to go to another page, and it would count twice. */
static bool suits_anew(struct large *large, struct twig *twig, const struct element *change) {
    const bool may_spare =
        twig->object != NULL && large_doubted_anchors(large) != NULL && !is_nowhere(large, change);
    return suits(large, twig, change) &&
           !(may_spare && twig_find(large, twig, change->name).dead_part);
}

/* About how many bytes the object has, with the elements that are being added. */
static uint64_t bytes_of(const struct twig *twig) {
    const bool keeps_old = twig->object != NULL && !twig->elements->replaced;
    return (keeps_old ? object_bytes(twig->object) : 0) + twig->added_bytes;
}

/* True if a new element can go into a page that is not the root. */
static bool has_room(struct large *large, struct twig *twig, const struct element *change) {
    const struct large_setup *setup = &large->setup;
    if (setup->kind == KIND_LIST)
        return list_pages_is_leaf(twig->id);
    const uint32_t share = (setup->room + LARGE_PAGE_SHARE - 1) / LARGE_PAGE_SHARE;
    return twig->own < share && twig->own < LARGE_PAGE_MOST && bytes_of(twig) < setup->page_bytes &&
           suits_anew(large, twig, change);
}

/* The first object on the path that can take one more name. A page that has not been read is taken
 * to be empty, so that one attempt finds all that a large write needs. NULL: no memory. */
static struct twig *find_room(struct large *large, const struct element *change) {
    const struct large_setup *setup = &large->setup;
    if (!page_kind_is_paged(setup->kind) ||
        (large->anchors.count == 0 && large->head.own < setup->room &&
         bytes_of(&large->head) <= setup->head_bytes))
        return &large->head;
    assert(setup->room > 0);
    uint64_t hash = large_place(large, change->name);
    struct twig *twig = twig_root(large);
    while (twig != NULL) {
        unsigned depth = twig->id.depth; /* the root has only summaries: each write changes it */
        (void)twig_need(large, twig);
        if (depth == PAGE_MOST_DEPTH)
            return suits_anew(large, twig, change) ? twig : &large->head;
        if (depth > 0 && has_room(large, twig, change))
            break;
        twig = twig_child(large, twig, page_branch(hash, depth));
    }
    return twig;
}

static void put(struct large *large, struct twig *twig, const struct element *change,
                bool increments) {
    struct elements *elements = twig->elements;
    assert(elements != NULL && !change->removed);
    /* The head keeps all bytes: each page would allocate a chunk of its own for a few. */
    struct elements *keeper = large->head.elements;
    struct resp_slice name = elements_keep(keeper, change->name.data, change->name.len);
    struct resp_slice value = elements_keep(keeper, change->value.data, change->value.len);
    large_note(large, elements_error(keeper));
    if (increments)
        (void)elements_increment(elements, name, value, change->expires_ms, change->increment);
    else
        (void)elements_put(elements, name, value, change->expires_ms);
    mark_edited(twig);
}

/* The object that an element is put into. NULL: no memory. */
static struct twig *find_place(struct large *large, const struct element *change,
                               const struct holding *holding) {
    if (change->expires_ms != 0 || large->setup.room == 0)
        return &large->head;
    bool stays = holding->newest != NULL && suits(large, holding->newest, change);
    return stays ? holding->newest : find_room(large, change);
}

/* Makes `*sum` the increment as one of what `twig` alone has of the name, with its value in `text`.
 * False: that is no number. */
static bool count_in(struct large *large, struct twig *twig, struct element *sum,
                     uint8_t text[AMOUNT_TEXT_BYTES]) {
    const struct holding here = twig_find(large, twig, sum->name);
    const bool score = large->setup.kind == KIND_ZSET;
    struct amount own = {0};
    if (here.newest != NULL && !amount_parse(here.element.value, score, &own))
        return false;
    amount_add(&own, &sum->increment->step);
    sum->value = (struct resp_slice){text, amount_print(&own, score, text)};
    return true;
}

/* False of the pages of a list that have only summaries. */
static bool may_have_own(const struct twig *twig) {
    return twig->id.kind != KIND_LIST || list_pages_is_leaf(twig->id);
}

/* Removes a name from the objects of its path, except from `kept`. */
static void remove_from(const struct path *path, struct resp_slice name, const struct twig *kept) {
    for (size_t i = 0; i < path->count; i++)
        if (path->twigs[i] != kept && may_have_own(path->twigs[i]) &&
            elements_remove(path->twigs[i]->elements, name))
            mark_edited(path->twigs[i]);
}

/* Makes one change. Returns whether it has put an element into a page. */
static bool write_one(struct large *large, const struct element *change, bool replaced) {
    struct path path = {.count = 0};
    if (!replaced && !large_path(large, change->name, &path))
        return false;
    if (change->removed) {
        remove_from(&path, change->name, NULL);
        return false;
    }
    const struct holding holding =
        is_nowhere(large, change) ? (struct holding){0} : large_find(large, &path, change->name);
    struct twig *to = find_place(large, change, &holding);
    if (to == NULL)
        return false;
    to->own += holding.newest == NULL;
    to->added_bytes += holding.newest == NULL ? large_element_bytes(change) : 0;
    if (to->object == NULL)
        return false;
    large->rewrites_a_sum |= holding.holders > 1 && holding.has_part && change->increment == NULL &&
                             resp_slice_equal(change->value, holding.element.value);
    bool only_there = holding.newest == NULL || (holding.newest == to && holding.holders == 1);
    struct element sum = *change;
    uint8_t text[AMOUNT_TEXT_BYTES];
    if (adds_beside(large, change) && (only_there || count_in(large, to, &sum, text))) {
        put(large, to, &sum, true);
        return to != &large->head;
    }
    if (holding.newest != NULL || holding.dead)
        remove_from(&path, change->name, to);
    const bool was_searched = to == &large->head || to->id.depth + 1u < path.count;
    if (holding.newest == NULL && !(was_searched && is_nowhere(large, change)))
        (void)elements_remove(to->elements, change->name); /* a dead one: nothing is added to it */
    bool mixed = holding.newest == to && holding.dead && twig_find(large, to, change->name).dead;
    put(large, to, change, change->increment != NULL && only_there && !mixed);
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
    if (page_kind_is_paged(large->setup.kind))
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
        if (page_kind_is_paged(view->kind) && reserved_is(change->name))
            large_note(large, RD_EEXIST);
        else
            adds |= write_one(large, change, replaced);
    }
    return adds;
}

/* Leaves one copy of the elements that were met in several objects. That is a write of them, so it
 * waits until all homes have answered: then no removal is under way elsewhere. Copies that expire
 * at different times stay, since one copy could have only one of the times. */
static bool write_doubles(struct large *large) {
    bool adds = false;
    for (uint32_t i = 0; large->setup.missing == 0 && i < elements_count(&large->doubles); i++) {
        const struct element *doubled = elements_at(&large->doubles, i);
        struct path path;
        if (large_path(large, doubled->name, &path) &&
            !large_find(large, &path, doubled->name).outlived)
            adds |= write_one(large, doubled, false);
    }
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
    put(large, twig->parent, &summary, false);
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
 * while a missing home or a hint may have elements that have not arrived here yet. Nor before there
 * is a root, which a restore brings last. */
static void write_anchors(struct large *large, const struct twig *root, bool adds, bool changed) {
    const struct large_setup *setup = &large->setup;
    struct elements *elements = large->head.elements;
    assert(root->parent == NULL && root->object != NULL);
    const bool empty =
        root->found.count == 0 && !root->found.unsure && !object_is_empty(root->object);
    const bool everywhere = setup->agreed && anchors_expire_together(setup->head, setup->wall_ms);
    if (adds) {
        const struct anchor anchor = {setup->writer, setup->since, setup->missing};
        anchors_add(&large->anchors, &anchor, everywhere, elements);
    } else if (empty && may_tidy(setup)) {
        anchors_remove(&large->anchors, elements);
    } else if (changed && large->anchors.count > 0 &&
               (root->edited || elements_change_count(elements) > 0)) {
        if (everywhere)
            anchors_keep_oldest(&large->anchors, elements);
        if (elements_change_count(elements) == 0)
            touch(elements);
    }
    large->fears_hints = empty && !adds && large->anchors.count > 0 && setup->hinted &&
                         setup->missing == 0 && !setup->keeps_dead;
    large->untidy |= root->found.unsure ||
                     (!setup->keeps_dead && summary_has_dead(&root->found, &large->anchors)) ||
                     (empty && (setup->missing != 0 || setup->hinted) && large->anchors.count > 0);
}

enum rd_err large_apply(struct large *large, bool changed) {
    large_note(large, elements_error(&large->view));
    bool adds = changed ? write_view(large) : write_doubles(large);
    struct twig *root = page_kind_is_paged(large->setup.kind) ? twig_root(large) : NULL;
    if (root == NULL || root->object == NULL || large_lacks_pages(large))
        return large->err;
    if (large->trusts)
        large_follow_changes(large);
    else
        twig_count(large, root);
    if (large->wants_survey)
        return large->err;
    write_summaries(large, root);
    write_anchors(large, root, adds, changed);
    if (large->setup.kind == KIND_ZSET && large->err == RD_OK)
        large_rank_changes(large, adds);
    return large->err;
}

bool large_is_untidy(const struct large *large) {
    return large->untidy;
}

bool large_rewrites_a_sum(const struct large *large) {
    return large->rewrites_a_sum;
}

bool large_fears_hints(const struct large *large) {
    return large->fears_hints;
}

/* ---- sweeping -------------------------------------------------------------------------------- */

static void sweep_page(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    const bool has_names_once = bundle != NULL && bundle->names == bundle->count;
    struct term term;
    assert(large->setup.sweeps && large->setup.missing == 0);
    for (uint32_t i = 0; i < twig->object->count; i++)
        if (twig_term(large, twig, i, &term) && !term.alive &&
            (has_names_once || twig_find(large, twig, term.name).newest == NULL) &&
            elements_remove(twig->elements, term.name))
            mark_edited(twig);
}

/* Wants the pages to be swept. Goes depth first, so that each sweep empties some for good. */
static void choose_pages(struct large *large, struct twig *twig, uint32_t *budget) {
    if (twig->object == NULL && (*budget == 0 || large->setup.laden))
        return;
    *budget -= *budget > 0;
    if (!twig_need(large, twig)) {
        *budget = twig->stored.height > 1 ? 0 : *budget; /* its children come first */
        return;
    }
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        struct twig *child = twig->children[i];
        if (child != NULL &&
            (child->object != NULL || summary_has_dead(&child->stored, &large->anchors)))
            choose_pages(large, child, budget);
    }
}

static void sweep_all(struct large *large, struct twig *twig) {
    if (twig == NULL || twig->object == NULL)
        return;
    sweep_page(large, twig);
    for (unsigned i = 0; i < PAGE_FAN; i++)
        sweep_all(large, twig->children[i]);
}

void large_sweep(struct large *large) {
    struct twig *root = twig_root(large);
    uint32_t budget = SWEPT_PAGES;
    large->untidy = large->setup.missing != 0;
    if (root == NULL || !may_tidy(&large->setup))
        return;
    choose_pages(large, root, &budget);
    if (!large_lacks_pages(large)) /* else it is computed again */
        sweep_all(large, root);
}
