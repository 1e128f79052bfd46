/* What commands see of a large collection: the source of its elements. See large.h. */
#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"

#define MOST_READ_AHEAD 32768 /* elements */
#define DELIVERY_US 2         /* for one element, on a slow machine */

/* ---- by name --------------------------------------------------------------------------------- */

static bool take(struct elements_source *source, struct resp_slice name) {
    struct large *large = large_of(source);
    struct path path;
    struct element found;
    if (elements_find(&large->taken, name) != NULL)
        return false;
    uint32_t holders = large_look_up(large, name, &path, &found);
    if (path.is_cut && source->branches) {
        large->misled |= !source->wants_all;
        holders = large_peek(large, &path, name, &found);
    }
    if (holders == 0 && (holders = large_guess_member(large, name, &found)) == 0)
        return false;
    large_note(large, elements_add(&large->taken, found.name, (struct resp_slice){0}, 0));
    (void)elements_add(&large->view, found.name, found.value, found.expires_ms);
    large_rank_taken(large, &found);
    holders = source->rank != NULL ? holders : 1; /* the ranks count it once from now on */
    source->count -= holders < source->count ? holders : source->count;
    return true;
}

static bool expect(struct elements_source *source, struct resp_slice name) {
    struct path path;
    return large_path(large_of(source), name, &path);
}

/* ---- by hash --------------------------------------------------------------------------------- */

/* The elements whose hashes are first..last. */
struct stretch {
    uint64_t first, last;
    uint64_t enough; /* it may end after so many more */
};

/* Finds where the stretch ends, and wants the pages that it reaches into. */
static void reach(struct large *large, struct twig *twig, struct stretch *stretch) {
    uint64_t last = twig->id.first + page_width(twig->id.depth) - 1;
    if (last < stretch->first || twig->id.first > stretch->last)
        return;
    bool read = twig_need(large, twig);
    for (unsigned i = 0; read && i < PAGE_FAN; i++)
        if (twig_may_hold(large, twig->children[i]))
            reach(large, twig->children[i], stretch);
    uint64_t count = read ? twig->own : twig->found.count;
    stretch->enough -= count < stretch->enough ? count : stretch->enough;
    if (stretch->enough == 0 && last < stretch->last)
        stretch->last = last;
}

/* Wants the pages of twice as many elements as a script has been shown, so that one which scans on
 * needs few attempts. */
static void read_ahead(struct large *large, const struct stretch *lacking) {
    struct stretch wider = {.first = lacking->first,
                            .last = page_width(0) - 1,
                            .enough = least(2 * large->delivered, MOST_READ_AHEAD)};
    if (large->source.branches && wider.enough > 0 && !large->setup.laden)
        reach(large, twig_root(large), &wider);
}

static bool scan(struct elements_source *source, uint64_t cursor, uint64_t count,
                 struct elements *into, uint64_t *last) {
    struct large *large = large_of(source);
    /* Each step looks through the head, so steps are long. But a page may have only one element. */
    const uint64_t fewest = least(large->head.own / ELEMENTS_SCAN_STEPS, large->setup.wave);
    struct stretch stretch = {
        .first = cursor, .last = page_width(0) - 1, .enough = most(count, fewest)};
    struct twig *root = twig_root(large);
    large_stop_trusting(large);
    if (twig_may_hold(large, root))
        reach(large, root, &stretch);
    if (large_lacks_pages(large)) {
        read_ahead(large, &stretch);
        return false;
    }
    struct buf found = {0};
    large->view.effort.looks += (uint64_t)ELEMENTS_SCAN_LOOKS * large->head.own;
    twig_gather(large, &large->head, stretch.first, stretch.last, &found);
    for (const struct twig *at = large->twigs; at != NULL; at = at->next)
        if (at->object != NULL)
            twig_gather(large, at, stretch.first, stretch.last, &found);
    large_deliver(large, &found, into);
    buf_free(&found);
    *last = stretch.last;
    return true;
}

/* ---- the attempt ----------------------------------------------------------------------------- */

enum rd_err large_new(const struct large_setup *setup, struct large **out) {
    assert(setup->head != NULL && setup->elements != NULL);
    struct large *large = calloc(1, sizeof *large);
    if (large == NULL)
        return RD_ENOMEM;
    large->source =
        (struct elements_source){.take = take, .expect = expect, .draw = large_draw, .scan = scan};
    if (setup->kind == KIND_ZSET)
        large->source.rank = large_ranks;
    if (setup->kind == KIND_LIST) {
        large->source.take = large_take_position;
        large->source.draw = NULL;
        large->source.reach = large_reach;
        large->source.pass = large_pass;
        large->source.locate = large_locate;
    }
    large->setup = *setup;
    large->key_hash = page_hash(setup->key);
    large->head.object = setup->head;
    large->head.elements = setup->elements;
    large->head.lifetimes = lifetimes_of(setup->head);
    large_note(large, anchors_read(setup->head, setup->kind, setup->wall_ms, &large->anchors));
    *out = large;
    return RD_OK;
}

void large_free(struct large *large) {
    if (large == NULL)
        return;
    for (struct twig *at = large->twigs; at != NULL; at = at->next) {
        summary_free(&at->stored);
        summary_free(&at->found);
        summary_free(&at->own_part);
    }
    anchors_free(&large->anchors);
    elements_free(&large->view);
    elements_free(&large->taken);
    elements_free(&large->doubles);
    buf_free(&large->wanted);
    arena_free(&large->bytes);
    free(large);
}

/* The elements of the head that are not the server's. */
static uint32_t count_head(const struct elements *elements, const struct bundle *bundle) {
    uint8_t name[RESERVED_BYTES + 1];
    const struct resp_slice from = {name, RESERVED_BYTES}, to = {name, sizeof name};
    const uint32_t count = elements_count(elements);
    reserved_begin(RESERVED_NOTHING, name);
    if (bundle == NULL || count != bundle->count)
        return count - elements_between(elements, from, to);
    /* Places in the bundle are indexes, so the elements need not be listed. */
    return count - (bundle_index_near_end(bundle, to) - bundle_index_near_end(bundle, from));
}

/* Gives the view all elements. */
static enum rd_err fill_view(struct large *large) {
    uint64_t last;
    if (large->source.count > LARGE_MOST_AT_ONCE)
        return RD_ETOOLARGE;
    large->view.source = NULL;
    large->source.bulk = large->source.count;
    (void)scan(&large->source, 0, UINT64_MAX, &large->view, &last);
    return large->err;
}

enum rd_err large_open(struct large *large, bool all, uint64_t unique) {
    const struct elements *elements = large->setup.elements;
    const struct bundle *bundle = large->setup.head->bundle;
    struct twig *root = twig_root(large);
    if (root == NULL)
        return large->err;
    if (large->anchors.count > 0)
        (void)twig_need(large, root);
    elements_init(&large->view, elements->kind, unique);
    if (all || !large_trust(large, root))
        large_survey(large); /* it keeps sums in the view */
    large->view.writer = elements->writer;
    large->view.source = &large->source;
    large->head.own = count_head(elements, bundle);
    uint64_t count = large->head.own + root->found.count;
    large->source.count = count < INT32_MAX ? (uint32_t)count : INT32_MAX;
    large->source.first_ms = bundle != NULL && bundle->own > 0 ? bundle->first_ms : 0;
    if (large->setup.kind == KIND_LIST)
        large_find_head_places(large);
    if (!all && !large->setup.sweeps && large->setup.kind == KIND_LIST)
        large_take_leaves(large, root);
    return all ? fill_view(large) : large->err;
}

struct elements *large_view(struct large *large) {
    return &large->view;
}

enum rd_err large_error(const struct large *large) {
    return large->err;
}

bool large_wants_all(const struct large *large) {
    return large->source.wants_all && !large->misled;
}

uint32_t large_bulk(const struct large *large) {
    const uint32_t count = (uint32_t)most(large->source.bulk, elements_change_count(&large->view));
    return count >= ELEMENTS_BULK ? count : 0;
}

uint64_t large_busy_us(const struct large *large) {
    return large->delivered * DELIVERY_US;
}

bool large_wants_survey(const struct large *large) {
    return large->wants_survey;
}

const struct resp_slice *large_wanted(const struct large *large, size_t *count) {
    assert(buf_len(&large->wanted) % sizeof(struct resp_slice) == 0);
    *count = buf_len(&large->wanted) / sizeof(struct resp_slice);
    return (const struct resp_slice *)(const void *)buf_data(&large->wanted);
}

bool large_is_needed(const struct elements *elements, uint32_t room) {
    if (!page_kind_is_paged(elements->kind))
        return false;
    bool full = room > 0 && elements_count(elements) > room;
    for (uint32_t i = elements_change_count(elements); i > 0; i--) {
        const struct element *change = elements_change_at(elements, i - 1);
        if (reserved_is(change->name) || (full && change->fresh && change->expires_ms == 0))
            return true;
        if (!full && (change->name.len == 0 || change->name.data[0] != RESERVED_FIRST_BYTE))
            break; /* reserved names come last */
    }
    return false;
}
