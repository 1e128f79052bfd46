/* Elements of a large hash, set or sorted set by chance. See large.h.
 *
 * All that head and pages had at the beginning are drawn from, and one that the view has taken
 * since is passed over. So a seed draws the same in each attempt. */
#include <assert.h>

#include "base/prng.h"
#include "replication/values/large_tree.h"

#define MOST_TRIES 64

/* The page that has the element with that number among those below `twig`. NULL: it is wanted. */
static struct twig *descend(struct large *large, struct twig *twig, uint64_t index) {
    assert(twig != &large->head);
    for (unsigned i = 0; twig->object != NULL && i < PAGE_FAN; i++) {
        struct twig *child = twig->children[i];
        if (child != NULL && index < child->found.count)
            return descend(large, child, index);
        index -= child != NULL ? child->found.count : 0;
    }
    return twig_need(large, twig) ? twig : NULL;
}

/* Draws one of the living elements of an object, which has dead ones, anchors or summaries too.
 * Where chance finds none it goes through all. False: there is none. */
static bool draw_within(struct large *large, struct twig *twig, struct prng *prng,
                        struct resp_slice *name) {
    const uint32_t count = elements_count(twig->elements);
    uint32_t at = 0;
    for (uint32_t tries = 0; count > 0 && tries < MOST_TRIES + count; tries++) {
        at = tries < MOST_TRIES ? (uint32_t)prng_below(prng, count) : (at + 1) % count;
        *name = elements_at(twig->elements, at)->name;
        if (twig_find(large, twig, *name).newest != NULL)
            return true;
    }
    return false;
}

static bool take_example(struct large *large, struct twig *twig, struct prng *prng) {
    struct resp_slice name;
    if (twig->object == NULL || twig->own == 0 || !draw_within(large, twig, prng, &name))
        return false;
    const struct element found = twig_find(large, twig, name).element;
    large->source.example =
        (struct element){.name = elements_keep(&large->view, name.data, name.len),
                         .value = elements_keep(&large->view, found.value.data, found.value.len)};
    return true;
}

/* A script may parse what it draws. If that failed at each miss, an attempt would find just one
 * more page. So the script is shown some element that is at hand, and the attempt thrown away. */
static void offer_example(struct large *large, struct prng *prng) {
    bool has_one =
        large->source.example.name.data != NULL || take_example(large, &large->head, prng);
    for (struct twig *at = large->twigs; at != NULL && !has_one; at = at->next)
        has_one = take_example(large, at, prng);
    large->misled |= !large->source.wants_all;
}

bool large_draw(struct elements_source *source, uint64_t seed, struct resp_slice *name) {
    struct large *large = large_of(source);
    struct twig *root = twig_root(large), *head = &large->head;
    struct prng prng;
    assert(root != NULL); /* large_open has made it */
    large_stop_trusting(large);
    prng_seed(&prng, seed);
    const uint64_t all = head->own + root->found.count;
    for (unsigned tries = 0; all > 0 && tries < MOST_TRIES; tries++) {
        const uint64_t index = prng_below(&prng, all);
        struct twig *twig = index < head->own ? head : descend(large, root, index - head->own);
        struct resp_slice drawn;
        if (twig == NULL && source->branches)
            offer_example(large, &prng);
        if (twig == NULL)
            return false;
        if (draw_within(large, twig, &prng, &drawn) &&
            elements_find(&large->taken, drawn) == NULL) {
            *name = drawn;
            return true;
        }
    }
    source->wants_all = true; /* nearly all have been taken */
    return false;
}
