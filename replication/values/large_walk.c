/* Walking over a large collection. See large_walk.h. */
#include "replication/values/large_walk.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"

/* One step looks at so many siblings at most. */
#define STEP_SIBLINGS 512

struct large_walk {
    struct large *large;  /* `taken` has the names that were met in several objects */
    struct elements none; /* the walk does not look at the elements of head and pages */
    struct path path;     /* the last one is being visited, or its children are */
    struct object pages[PAGE_MOST_DEPTH + 1]; /* of the path, by depth */
    unsigned branches[PAGE_MOST_DEPTH + 2];   /* for each of the path: its next child */
    uint32_t index;                           /* the next sibling of the last one */
    struct twig *needed;
};

enum rd_err large_walk_new(const struct object *head, uint64_t wall_ms, struct large_walk **out) {
    struct large_walk *walk = calloc(1, sizeof *walk);
    const struct sibling *winner = object_winner(head, wall_ms);
    assert(winner != NULL);
    if (walk == NULL)
        return RD_ENOMEM;
    const struct large_setup setup = {
        .head = head, .elements = &walk->none, .kind = (enum kind)winner->kind, .wall_ms = wall_ms};
    enum rd_err err = large_new(&setup, &walk->large);
    if (err != RD_OK) {
        free(walk);
        return err;
    }
    walk->large->head.children[0] = twig_root(walk->large);
    walk->path = (struct path){.twigs = {&walk->large->head}, .count = 1};
    *out = walk;
    return RD_OK;
}

void large_walk_free(struct large_walk *walk) {
    if (walk == NULL)
        return;
    for (size_t i = 0; i <= PAGE_MOST_DEPTH; i++)
        object_free(&walk->pages[i]);
    large_free(walk->large);
    free(walk);
}

enum rd_err large_walk_add(struct large_walk *walk, const struct object *page) {
    struct large *large = walk->large;
    struct twig *twig = walk->needed;
    assert(twig != NULL && walk->path.count == twig->id.depth + 1u);
    struct object *copy = &walk->pages[twig->id.depth];
    large_note(large, object_copy(page, copy));
    if (large->err != RD_OK)
        return large->err;
    large_add_page(large, twig->id, copy, &walk->none);
    twig_read_summaries(large, twig);
    walk->branches[walk->path.count] = 0;
    walk->path.twigs[walk->path.count++] = twig;
    walk->needed = NULL;
    return large->err;
}

/* The next child of the last object of the path that may hold something; NULL: there is none. */
static struct twig *next_child(struct large_walk *walk) {
    const struct twig *twig = walk->path.twigs[walk->path.count - 1];
    for (unsigned *branch = &walk->branches[walk->path.count - 1]; *branch < PAGE_FAN;) {
        struct twig *child = twig->children[(*branch)++];
        if (twig_may_hold(walk->large, child))
            return child;
    }
    return NULL;
}

/* Visits the element of a living sibling, unless that is done for another of its siblings. */
static void visit_once(struct large_walk *walk, const struct term *term, large_visit_fn *visit,
                       void *arg) {
    struct large *large = walk->large;
    if (elements_find(&large->taken, term->name) != NULL)
        return;
    const struct bundle *head = large->head.object->bundle;
    if (walk->path.count == 1 && head != NULL && head->names == head->count &&
        !term->sibling.part) {
        visit(arg, &(struct element){.name = term->name,
                                     .value = term->value,
                                     .expires_ms = term->sibling.expires_ms});
        return;
    }
    const struct holding holding = large_find(large, &walk->path, term->name);
    if (holding.holders > 1) {
        struct resp_slice name = elements_keep(&large->taken, term->name.data, term->name.len);
        large_note(large, elements_error(&large->taken));
        if (large->err == RD_OK)
            large_note(large, elements_add(&large->taken, name, (struct resp_slice){0}, 0));
    }
    bool is_newest = holding.element.name.data == term->name.data;
    if (holding.holders > 1 || is_newest)
        visit(arg, &holding.element);
}

/* Visits the next elements of the last object of the path, and lets it go after its last. */
static void visit_some(struct large_walk *walk, large_visit_fn *visit, void *arg) {
    struct large *large = walk->large;
    struct twig *twig = walk->path.twigs[walk->path.count - 1];
    struct term term;
    for (uint32_t end = walk->index + STEP_SIBLINGS;
         walk->index < end && walk->index < twig->object->count; walk->index++)
        if (twig_term(large, twig, walk->index, &term) && term.alive)
            visit_once(walk, &term, visit, arg);
    if (walk->index < twig->object->count)
        return;
    walk->index = 0;
    if (--walk->path.count > 0) {
        object_free(&walk->pages[twig->id.depth]);
        twig->object = NULL;
    }
}

enum rd_err large_walk_step(struct large_walk *walk, large_visit_fn *visit, void *arg,
                            enum large_walk_next *next, struct page_id *page) {
    assert(walk->path.count > 0 && walk->needed == NULL);
    walk->needed = next_child(walk);
    if (walk->needed != NULL) {
        *page = walk->needed->id;
        *next = LARGE_WALK_NEEDS_PAGE;
    } else {
        visit_some(walk, visit, arg);
        *next = walk->path.count > 0 ? LARGE_WALK_GOES_ON : LARGE_WALK_ENDS;
    }
    return walk->large->err;
}
