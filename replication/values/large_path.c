/* The path of a name through the tree of a large collection, and what is found on it. See
 * large.h. */
#include <assert.h>
#include <stdlib.h>

#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"
#include "replication/values/list_pages.h"

uint64_t large_place(const struct large *large, struct resp_slice name) {
    return large->setup.kind == KIND_LIST ? list_pages_place(name) : page_hash(name);
}

/* The page that follows one which has been read on the path of `hash`; NULL: there is none. */
static struct twig *next_on_path(struct large *large, struct twig *twig, uint64_t hash) {
    if (twig->id.depth == PAGE_MOST_DEPTH)
        return NULL;
    const unsigned branch = page_branch(hash, twig->id.depth);
    return large->trusts ? twig_trusted_child(large, twig, branch) : twig->children[branch];
}

bool large_path(struct large *large, struct resp_slice name, struct path *out) {
    uint64_t hash = large_place(large, name);
    struct twig *twig = large->anchors.count > 0 ? twig_root(large) : NULL;
    out->twigs[0] = &large->head;
    out->count = 1;
    while (twig_may_hold(large, twig) && twig_need(large, twig)) {
        assert(twig != NULL);
        out->twigs[out->count++] = twig;
        twig = next_on_path(large, twig, hash);
    }
    out->is_cut = twig_may_hold(large, twig);
    if (!out->is_cut)
        return true;
    assert(twig != NULL);
    /* All levels below are asked for at once: that saves a round trip for each. */
    for (unsigned levels = twig->stored.height; levels > 1; levels--) {
        if (twig->id.depth == PAGE_MOST_DEPTH ||
            (twig = twig_child(large, twig, page_branch(hash, twig->id.depth))) == NULL)
            break;
        (void)twig_need(large, twig);
    }
    return false;
}

uint32_t large_look_up(struct large *large, struct resp_slice name, struct path *path,
                       struct element *out) {
    if (!large_path(large, name, path))
        return 0;
    struct holding holding = large_find(large, path, name);
    *out = holding.element;
    large->met_dead |= holding.dead;
    if (holding.holders > 1 && elements_find(&large->doubles, name) == NULL)
        large_note(large, elements_add(&large->doubles, out->name, out->value, out->expires_ms));
    return holding.holders;
}

static int by_element_name(const void *a, const void *b) {
    return resp_slice_compare(((const struct element *)a)->name, ((const struct element *)b)->name);
}

static bool is_sorted(const struct element *all, size_t count) {
    bool sorted = true;
    for (size_t i = 1; i < count && sorted; i++)
        sorted = by_element_name(&all[i - 1], &all[i]) <= 0;
    return sorted;
}

void large_deliver(struct large *large, struct buf *found, struct elements *into) {
    struct element *all = (struct element *)(void *)buf_data(found);
    size_t count = buf_len(found) / sizeof *all;
    struct path path;
    if (!is_sorted(all, count)) /* those of one object are */
        qsort(all, count, sizeof *all, by_element_name);
    size_t kept = 0;
    for (size_t i = 0, end; i < count; i = end) {
        struct element element = all[i];
        for (end = i + 1; end < count && by_element_name(&all[i], &all[end]) == 0;)
            end++;
        const bool plain = end == i + 1 && !element.removed;
        const bool taken =
            elements_count(&large->taken) > 0 && elements_find(&large->taken, element.name) != NULL;
        if (!taken && (plain || large_look_up(large, element.name, &path, &element) > 0))
            all[kept++] = element;
    }
    large->delivered += kept;
    large_note(large, elements_add_all(into, all, kept));
}
