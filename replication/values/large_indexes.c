/* The elements of a long list by their indexes. See large.h, and list_pages.h for its tree.
 *
 * The view takes a leaf at a time: its elements, and those of the head that lie among them. So an
 * element is in one of three places: in the view, in the head, or in a page. Indexes count all. */
#include <assert.h>

#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"
#include "replication/values/list_pages.h"

#define MOST_READ_AHEAD 128 /* leaves */

/* How many of `elements` come before a place. Of the view only those count that it has taken. */
static uint32_t count_before(const struct elements *elements, uint64_t place) {
    uint8_t room[POSITION_PART_BYTES];
    return elements_index(elements, list_pages_bound(place, room));
}

void large_find_head_places(struct large *large) {
    const struct elements *head = large->head.elements;
    const uint32_t count = large->head.own;
    large->head_places = (struct head_places){.last = UINT64_MAX, .count = count};
    if (count == 0)
        return;
    const struct resp_slice first = elements_at(head, 0)->name;
    const struct resp_slice last = elements_at(head, count - 1)->name;
    if (position_ok(first) && position_ok(last)) {
        large->head_places.first = list_pages_place(first);
        large->head_places.last = list_pages_place(last);
    }
}

/* The same of the head. The ends of a long list are mostly far from its elements. */
static uint32_t count_in_head(const struct large *large, uint64_t place) {
    const struct head_places *places = &large->head_places;
    if (place <= places->first)
        return 0;
    return place > places->last ? places->count : count_before(large->head.elements, place);
}

static uint64_t end_of(struct page_id id) {
    return id.first + page_width(id.depth);
}

/* ---- taking ---------------------------------------------------------------------------------- */

/* Leaves out what does not belong in the leaf. Only damage can have put it there. */
static void keep_fitting(struct buf *found, const struct twig *leaf) {
    struct element *all = (struct element *)(void *)buf_data(found);
    size_t kept = 0;
    for (size_t i = 0; i < buf_len(found) / sizeof *all; i++)
        if (position_ok(all[i].name) && list_pages_place(all[i].name) == leaf->id.first)
            all[kept++] = all[i];
    buf_truncate(found, kept * sizeof *all);
}

/* Gives the view a leaf that has been read, or holds nothing. */
static void take_leaf(struct large *large, struct twig *leaf) {
    const struct elements *head = large->head.elements;
    const uint32_t first = count_in_head(large, leaf->id.first);
    const uint32_t of_head = count_in_head(large, end_of(leaf->id)) - first;
    const uint64_t of_page = leaf->left, all = of_head + of_page;
    struct buf found = {0};
    assert(!leaf->taken && list_pages_is_leaf(leaf->id));
    for (uint32_t i = first; i < first + of_head; i++)
        large_note(large, buf_append(&found, elements_at(head, i), sizeof(struct element)));
    if (twig_may_hold(large, leaf))
        twig_gather(large, leaf, 0, UINT64_MAX, &found);
    keep_fitting(&found, leaf);
    large_deliver(large, &found, &large->view);
    buf_free(&found);
    large->source.count -= all < large->source.count ? (uint32_t)all : large->source.count;
    large->window = (struct window){0};
    leaf->taken = true;
    for (struct twig *at = leaf; at != NULL; at = at->parent) {
        at->left -= of_page < at->left ? of_page : at->left;
        at->taken_of_head += of_head;
    }
}

bool large_take_position(struct elements_source *source, struct resp_slice name) {
    struct large *large = large_of(source);
    struct path path;
    if (!position_ok(name) || !large_path(large, name, &path))
        return false;
    const uint64_t place = list_pages_place(name);
    struct twig *twig = twig_root(large);
    while (twig != NULL && !list_pages_is_leaf(twig->id))
        twig = twig_child(large, twig, page_branch(place, twig->id.depth));
    if (twig == NULL || twig->taken)
        return false;
    take_leaf(large, twig);
    return true;
}

void large_take_leaves(struct large *large, struct twig *twig) {
    if (twig == NULL || twig->object == NULL)
        return;
    if (list_pages_is_leaf(twig->id)) {
        if (count_in_head(large, twig->id.first) < count_in_head(large, end_of(twig->id)))
            take_leaf(large, twig);
        large->leaves++;
    }
    for (unsigned i = 0; i < PAGE_FAN && !twig->taken; i++)
        large_take_leaves(large, twig->children[i]);
}

/* ---- by index -------------------------------------------------------------------------------- */

/* A search for the leaves that have the indexes from `first` to before `end`. */
struct reach {
    uint64_t first, end;
    bool lacks; /* pages are wanted, so nothing more is taken */
    struct window window;
};

/* How many come before a place in the view and in the head; some are in both. */
static uint64_t count_at_hand(const struct large *large, uint64_t place) {
    return (uint64_t)count_before(&large->view, place) + count_in_head(large, place);
}

static void reach_leaf(struct large *large, struct twig *leaf, uint64_t index,
                       struct reach *reach) {
    if (reach->lacks)
        return;
    if (!leaf->taken)
        take_leaf(large, leaf);
    if (reach->window.end == 0) {
        reach->window.first = leaf->id.first;
        reach->window.untaken = (uint32_t)index - count_before(&large->view, leaf->id.first);
    }
    reach->window.end = end_of(leaf->id);
}

/* `index`: that of the first element in the twig. */
static void reach_into(struct large *large, struct twig *twig, uint64_t index,
                       struct reach *reach) {
    if (twig == NULL || (twig_may_hold(large, twig) && !twig_need(large, twig))) {
        reach->lacks = true;
        return;
    }
    if (list_pages_is_leaf(twig->id)) {
        reach_leaf(large, twig, index, reach);
        return;
    }
    const uint64_t width = page_width(twig->id.depth + 1u);
    uint64_t before = count_at_hand(large, twig->id.first);
    for (unsigned i = 0; i < PAGE_FAN && index < reach->end; i++) {
        const struct twig *child = twig->children[i];
        const uint64_t end = twig->id.first + (i + 1) * width;
        uint64_t until = count_at_hand(large, end), count = until - before;
        count += child != NULL ? child->left - child->taken_of_head : 0;
        if (count > 0 && index + count > reach->first) {
            reach_into(large, twig_child(large, twig, i), index, reach);
            until = count_at_hand(large, end);
        }
        index += count;
        before = until;
    }
}

bool large_locate(struct elements_source *source, uint32_t index, uint32_t *out) {
    const struct large *large = large_of(source);
    const struct window *window = &large->window;
    const uint32_t own = index - window->untaken;
    if (index < window->untaken || own >= elements_count(&large->view) - source->count)
        return false;
    const uint64_t place = list_pages_place(elements_taken_at(&large->view, own)->name);
    if (place < window->first || place >= window->end)
        return false;
    *out = own;
    return true;
}

/* Wants about as many more leaves as have been read or taken, so that a script which goes through
 * the list needs few attempts. */
static void read_ahead(struct large *large, const struct reach *reach) {
    const uint64_t leaves =
        least(most(large->leaves, large->delivered / LIST_PAGES_LEAF_MOST), MOST_READ_AHEAD);
    const uint64_t more = leaves * LIST_PAGES_LEAF_MOST;
    struct reach wider = {.lacks = true,
                          .first = reach->first > more ? reach->first - more : 0,
                          .end = reach->end + more};
    if (leaves > 1 && !large->setup.laden)
        reach_into(large, twig_root(large), 0, &wider);
}

bool large_reach(struct elements_source *source, uint32_t first, uint32_t count) {
    struct large *large = large_of(source);
    struct reach reach = {.first = first, .end = (uint64_t)first + count};
    uint32_t own;
    assert(count > 0);
    if (source->wants_all || count > LARGE_MOST_AT_ONCE)
        return elements_have_all(&large->view);
    if (large_locate(source, first, &own) && large_locate(source, first + count - 1, &own))
        return true;
    source->bulk = (uint32_t)most(source->bulk, count);
    reach_into(large, twig_root(large), 0, &reach);
    if (reach.lacks)
        read_ahead(large, &reach);
    large->window = reach.lacks ? (struct window){0} : reach.window;
    return !reach.lacks;
}

/* ---- by value -------------------------------------------------------------------------------- */

/* Distances count the elements from the end at which the search began. */
struct hunt {
    const struct list_search *search;
    uint64_t at, end; /* distances: of the next twig, and where the hunt ends */
    uint64_t found;   /* how many elements the leaf at `at` has, if it may have the value */
    bool lacks;       /* pages are wanted */
};

static bool run_has(const struct bundle *bundle, uint32_t first, uint32_t end,
                    struct resp_slice value) {
    struct bundle_element element;
    for (uint32_t i = first; i < end; i++) {
        bundle_pair(bundle, i, &element);
        if (resp_slice_equal(element.value, value))
            return true;
    }
    return false;
}

/* Looks at the bytes where they lie, dead elements included. */
static bool may_have(const struct object *object, const struct twig *leaf,
                     struct resp_slice value) {
    uint8_t room[POSITION_PART_BYTES];
    bool found;
    if (object == NULL || object->bundle == NULL)
        return object != NULL && object->count > 0;
    const struct bundle *bundle = object->bundle;
    const uint32_t first = bundle_index(bundle, list_pages_bound(leaf->id.first, room), &found);
    const uint32_t end = bundle_index(bundle, list_pages_bound(end_of(leaf->id), room), &found);
    return run_has(bundle, first, end, value);
}

static void hunt_in(struct large *large, struct twig *twig, uint64_t count, struct hunt *hunt);

static void hunt_below(struct large *large, struct twig *twig, struct hunt *hunt) {
    const uint64_t width = page_width(twig->id.depth + 1u);
    for (unsigned n = 0; n < PAGE_FAN && hunt->at < hunt->end && hunt->found == 0; n++) {
        const unsigned i = hunt->search->back ? PAGE_FAN - 1 - n : n;
        const struct twig *child = twig->children[i];
        const uint64_t first = twig->id.first + i * width;
        const uint64_t count = count_at_hand(large, first + width) - count_at_hand(large, first) +
                               (child != NULL ? child->left - child->taken_of_head : 0);
        const uint64_t behind = hunt->at + count;
        if (count > 0 && behind > hunt->search->passed)
            hunt_in(large, twig_child(large, twig, i), count, hunt);
        if (hunt->found == 0)
            hunt->at = behind;
    }
}

/* `count`: of the twig's elements. */
static void hunt_in(struct large *large, struct twig *twig, uint64_t count, struct hunt *hunt) {
    const struct resp_slice value = hunt->search->value;
    if (twig == NULL || (twig_may_hold(large, twig) && !twig_need(large, twig))) {
        hunt->lacks = true;
        hunt->end = least(hunt->end, 2 * hunt->at); /* so that few attempts are needed */
    } else if (!list_pages_is_leaf(twig->id)) {
        hunt_below(large, twig, hunt);
    } else if (!hunt->lacks && (twig->taken || may_have(twig->object, twig, value) ||
                                may_have(large->head.object, twig, value))) {
        hunt->found = count;
    }
}

uint32_t large_pass(struct elements_source *source, struct list_search *search) {
    struct large *large = large_of(source);
    const uint64_t end = (uint64_t)search->passed + search->left;
    struct hunt hunt = {.search = search, .end = end};
    hunt_in(large, twig_root(large), 0, &hunt);
    if (hunt.lacks) {
        elements_note(&large->view, RD_EAGAIN);
        return 0;
    }
    search->passed = (uint32_t)(hunt.found > 0 ? most(hunt.at, search->passed) : end);
    search->left = (uint32_t)(end - search->passed);
    return hunt.found > 0 ? (uint32_t)least(hunt.at + hunt.found, end) - search->passed : 0;
}
