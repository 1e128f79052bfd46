/* The tree of a large collection in memory: which pages there are, and what they hold. See
 * large.h. */
#include "replication/values/large_tree.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/bundle.h"
#include "replication/values/page_counts.h"

/* Only because their summaries are in doubt, one command reads so many pages of each level at most.
 * One number for all levels could be used up by the upper ones each time, and the doubt stay. */
#define MOST_RECOUNTED 256

#define READ_AT_ONCE 32 /* elements of a bundle */

void large_note(struct large *large, enum rd_err err) {
    if (large->err == RD_OK)
        large->err = err;
}

void *large_alloc(struct large *large, size_t count, size_t size) {
    void *memory = arena_calloc(&large->bytes, count > 0 ? count : 1, size);
    large_note(large, memory == NULL ? RD_ENOMEM : RD_OK);
    return memory;
}

/* ---- twigs ----------------------------------------------------------------------------------- */

static struct twig *new_twig(struct large *large, struct twig *parent, struct page_id id) {
    struct twig *twig = large_alloc(large, 1, sizeof *twig);
    if (twig == NULL)
        return NULL;
    twig->parent = parent;
    twig->id = id;
    twig->next = large->twigs;
    large->twigs = twig;
    return twig;
}

static struct twig *root_of(struct large *large, uint8_t kind) {
    const struct page_id id = {.kind = page_kind_is_paged(kind) ? kind : KIND_HASH};
    if (large->roots[id.kind] == NULL)
        large->roots[id.kind] = new_twig(large, NULL, id);
    return large->roots[id.kind];
}

struct twig *twig_root(struct large *large) {
    return root_of(large, (uint8_t)large->setup.kind);
}

struct twig *twig_child(struct large *large, struct twig *twig, unsigned branch) {
    assert(branch < PAGE_FAN && twig->id.depth < PAGE_MOST_DEPTH);
    struct page_id id = twig->id;
    id.first += branch * page_width(++id.depth);
    if (twig->children[branch] == NULL)
        twig->children[branch] = new_twig(large, twig, id);
    return twig->children[branch];
}

void large_add_page(struct large *large, struct page_id id, const struct object *object,
                    struct elements *elements) {
    assert(id.depth <= PAGE_MOST_DEPTH && object != NULL);
    struct twig *twig = root_of(large, id.kind);
    while (twig != NULL && twig->id.depth < id.depth)
        twig = twig_child(large, twig, page_branch(id.first, twig->id.depth));
    if (twig == NULL)
        return;
    assert(twig->id.depth == id.depth && twig->id.first == id.first);
    twig->object = object;
    twig->elements = elements;
    twig->lifetimes = lifetimes_of(object);
    elements->kind = (enum kind)id.kind;
}

bool twig_need(struct large *large, struct twig *twig) {
    struct buf key = {0};
    if (twig->object != NULL || twig->wanted)
        return twig->object != NULL;
    assert(twig != &large->head);
    twig->wanted = true;
    large_note(large, page_key(large->setup.key, twig->id, &key));
    uint8_t *kept = large_alloc(large, buf_len(&key), 1);
    if (large->err == RD_OK) {
        const struct resp_slice slice = {memcpy(kept, buf_data(&key), buf_len(&key)),
                                         buf_len(&key)};
        large_note(large, buf_append(&large->wanted, &slice, sizeof slice));
    }
    buf_free(&key);
    return false;
}

bool twig_may_hold(const struct large *large, const struct twig *twig) {
    if (twig == NULL || large->anchors.count == 0)
        return false;
    return twig->object != NULL || twig->parent == NULL || twig->stored.unsure ||
           summary_state(&twig->stored, &large->anchors) != SUMMARY_DEAD;
}

struct resp_slice twig_summary_name(unsigned branch, uint8_t room[RESERVED_BYTES + 2]) {
    assert(branch < PAGE_FAN);
    reserved_begin(RESERVED_SUMMARY, room);
    room[RESERVED_BYTES + 1] = (uint8_t)branch;
    return (struct resp_slice){room, RESERVED_BYTES + 2};
}

const struct anchors *large_doubted_anchors(const struct large *large) {
    return large->setup.missing != 0 && !large->setup.alone ? &large->anchors : NULL;
}

/* ---- siblings -------------------------------------------------------------------------------- */

static bool any_term(const struct large *large, const struct twig *twig, uint32_t index,
                     struct term *out) {
    assert(index < twig->object->count);
    return term_at(twig->object, &twig->lifetimes, index, large->setup.wall_ms, out) &&
           out->sibling.kind == (uint8_t)large->setup.kind;
}

bool twig_term(const struct large *large, const struct twig *twig, uint32_t index,
               struct term *out) {
    /* An absent key has the kind of strings, and may have one that an expired one hides. */
    if (large->setup.kind == KIND_STRING || !any_term(large, twig, index, out) ||
        reserved_is(out->name))
        return false;
    if (twig != &large->head)
        out->alive = anchors_hold(&large->anchors, &out->sibling);
    return true;
}

/* ---- counting -------------------------------------------------------------------------------- */

/* The member that the `count` siblings of one name in a page show; one of them is alive. */
static struct zset_member member_of(struct large *large, struct twig *twig,
                                    const struct term *terms, uint32_t count) {
    bool plain = count == 1 && !terms->sibling.part;
    return zset_member_of(terms->name,
                          plain ? terms->value : twig_find(large, twig, terms->name).element.value);
}

/* The terms of a page, to be freed. They are alive if the anchors say so. */
static struct term *page_terms(struct large *large, const struct twig *twig, uint32_t *count) {
    struct term *terms = NULL;
    *count = 0;
    large_note(large, terms_of(twig->object, large->setup.wall_ms, &terms, count));
    for (uint32_t i = 0; i < *count; i++)
        terms[i].alive = anchors_hold(&large->anchors, &terms[i].sibling);
    return terms;
}

static bool any_is_alive(const struct term *terms, uint32_t count) {
    bool alive = false;
    for (uint32_t i = 0; i < count; i++)
        alive |= terms[i].alive;
    return alive;
}

void twig_members(struct large *large, struct twig *twig, struct buf *out) {
    uint32_t count;
    struct term *terms = page_terms(large, twig, &count);
    for (uint32_t i = 0, alike; i < count; i += alike) {
        alike = terms_alike(terms + i, count - i);
        if (terms[i].sibling.kind != KIND_ZSET || reserved_is(terms[i].name) ||
            !any_is_alive(terms + i, alike))
            continue;
        const struct zset_member member = member_of(large, twig, terms + i, alike);
        large_note(large, buf_append(out, &member, sizeof member));
    }
    free(terms);
}

static uint64_t digest_of(struct large *large, struct twig *twig, const struct term *terms,
                          uint32_t count) {
    if (twig->id.kind != KIND_ZSET)
        return page_hash(terms->name);
    const struct zset_member member = member_of(large, twig, terms, count);
    return ranking_digest(&member);
}

/* Counts the `count` siblings of one name. Dead ones are noted only if none is alive, since only
 * then can they be swept away. */
static void count_name(struct large *large, struct twig *twig, const struct term *terms,
                       uint32_t count) {
    assert(count > 0);
    bool alive = any_is_alive(terms, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct sibling *at = &terms[i].sibling;
        const struct span span = {at->dot.actor.incarnation, at->stamp, at->stamp, alive};
        if (terms[i].alive == alive)
            large_note(large, summary_cover(&twig->own_part, &span));
    }
    twig->own_part.count += alive;
    twig->own_part.digest += alive ? digest_of(large, twig, terms, count) : 0;
}

/* Notes an old sibling of a name that is changed, if it may stay: an increment leaves living ones,
 * a removal the parts that are spared. */
static void count_if_left(struct large *large, struct twig *twig, const struct element *change,
                          const struct term *term) {
    const struct sibling *at = &term->sibling;
    const struct span span = {at->dot.actor.incarnation, at->stamp, at->stamp, term->alive};
    bool spared = change->removed && at->part && large_doubted_anchors(large) != NULL;
    if (term->alive ? change->increment != NULL : spared)
        large_note(large, summary_cover(&twig->own_part, &span));
}

/* Counts the old elements of any page, but for those that are changed. */
static void count_terms(struct large *large, struct twig *twig) {
    const struct elements *elements = twig->elements;
    uint32_t count, change = 0, changes = elements_change_count(elements);
    struct term *terms = page_terms(large, twig, &count);
    for (uint32_t i = 0, alike; i < count; i += alike) {
        const struct element *met = NULL;
        int order = 1;
        alike = terms_alike(terms + i, count - i);
        for (; change < changes; change++) {
            met = elements_change_at(elements, change);
            if ((order = resp_slice_compare(met->name, terms[i].name)) >= 0)
                break;
        }
        if (order != 0 && !reserved_is(terms[i].name))
            count_name(large, twig, terms + i, alike);
        for (uint32_t k = i; order == 0 && k < i + alike; k++)
            count_if_left(large, twig, met, &terms[k]);
    }
    free(terms);
}

static struct term term_of(const struct large *large, const struct twig *twig, uint32_t index) {
    struct term term;
    (void)term_at(twig->object, &twig->lifetimes, index, large->setup.wall_ms, &term);
    term.alive = anchors_hold(&large->anchors, &term.sibling);
    return term;
}

/* Counts the elements first..end-1 of a bundle that has each name once. Most are alive, and of the
 * same writer as the one before: these only widen a span. */
static void count_run(struct large *large, struct twig *twig, uint32_t first, uint32_t end) {
    struct span span = {.alive = false};
    uint64_t since = UINT64_MAX;
    uint32_t actor = UINT32_MAX;
    struct bundle_element some[READ_AT_ONCE];
    for (uint32_t i = first; i < end; i++) {
        if ((i - first) % READ_AT_ONCE == 0)
            bundle_at_many(twig->object->bundle, i, (uint32_t)least(READ_AT_ONCE, end - i), some);
        const struct bundle_element at = some[(i - first) % READ_AT_ONCE];
        if (at.name.len > 0 && at.name.data[0] == RESERVED_FIRST_BYTE && reserved_is(at.name))
            continue;
        if (at.actor == actor && at.stamp >= since && !at.part) {
            const struct term term = {.name = at.name, .value = at.value};
            span.oldest = least(span.oldest, at.stamp);
            span.newest = most(span.newest, at.stamp);
            twig->own_part.count++;
            twig->own_part.digest += digest_of(large, twig, &term, 1);
            continue;
        }
        const struct term term = term_of(large, twig, i);
        count_name(large, twig, &term, 1);
        large_note(large, span.alive ? summary_cover(&twig->own_part, &span) : RD_OK);
        span = (struct span){term.sibling.dot.actor.incarnation, at.stamp, at.stamp, term.alive};
        actor = term.alive ? at.actor : UINT32_MAX;
        since = anchors_since(&large->anchors, span.writer);
    }
    large_note(large, span.alive ? summary_cover(&twig->own_part, &span) : RD_OK);
}

/* As count_terms, of such a bundle. */
static void count_bundle(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    uint32_t from = 0;
    for (uint32_t i = 0; i < elements_change_count(twig->elements); i++) {
        const struct element *change = elements_change_at(twig->elements, i);
        bool found;
        const uint32_t at = elements_change_place(twig->elements, change, bundle, &found);
        count_run(large, twig, from, at);
        from = at + found;
        if (found && (change->increment != NULL || large_doubted_anchors(large) != NULL)) {
            const struct term old = term_of(large, twig, at);
            count_if_left(large, twig, change, &old);
        }
    }
    count_run(large, twig, from, bundle->count);
}

static void count_puts(struct large *large, struct twig *twig) {
    for (uint32_t i = 0; i < elements_change_count(twig->elements); i++) {
        const struct element *put = elements_change_at(twig->elements, i);
        struct term term = {.name = put->name, .value = put->value, .alive = true};
        term.sibling.dot.actor.incarnation = large->setup.writer;
        term.sibling.stamp = large->setup.since;
        if (!put->removed && !reserved_is(put->name))
            count_name(large, twig, &term, 1);
    }
}

/* Counts the elements of the page itself. */
static void count_own(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    if (bundle != NULL && bundle->names == bundle->count)
        count_bundle(large, twig);
    else
        count_terms(large, twig);
    count_puts(large, twig);
}

/* True if no change of the page is about a name that it has, dead or alive. */
static bool only_grows(const struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    bool found = bundle == NULL || twig->elements->replaced;
    for (uint32_t i = 0; i < elements_change_count(twig->elements) && !found; i++)
        (void)elements_change_place(twig->elements, elements_change_at(twig->elements, i), bundle,
                                    &found);
    return !found;
}

/* As count_own, but what has been counted before is looked up. Floors change what counters show,
 * and the name knows nothing of them. */
static void recall_own(struct large *large, struct twig *twig) {
    const struct large_setup *setup = &large->setup;
    const struct bundle *bundle = twig->object->bundle;
    if (setup->counts == NULL || bundle == NULL || bundle->ttl_count > 0 ||
        elements_change_count(twig->elements) > 0) {
        count_own(large, twig);
        return;
    }
    const uint64_t words[] = {twig->id.kind, twig->id.depth, twig->id.first,
                              bundle->digest - twig->summary_digests};
    const uint64_t name = hash_xxh64(words, sizeof words, large->key_hash);
    enum rd_err err = page_counts_find(setup->counts, name, &large->anchors, &twig->own_part);
    if (err != RD_ENOTFOUND) {
        large_note(large, err);
        return;
    }
    count_own(large, twig);
    if (large->err == RD_OK)
        page_counts_keep(setup->counts, name, &twig->own_part);
}

/* Makes `found` of a page that has been read from its own elements and `found` of its children.
 * `recounts`: its own ones may have changed since it was last called. */
static void sum_up(struct large *large, struct twig *twig, bool recounts) {
    assert(twig->object != NULL && twig->elements != NULL);
    if (recounts) {
        summary_free(&twig->own_part);
        recall_own(large, twig);
    }
    summary_free(&twig->found);
    large_note(large, summary_add(&twig->found, &twig->own_part, false));
    twig->found.height = 1;
    twig->own = (uint32_t)twig->own_part.count;
    for (unsigned i = 0; i < PAGE_FAN; i++)
        if (twig->children[i] != NULL)
            large_note(large, summary_add(&twig->found, &twig->children[i]->found, false));
    if (large->setup.missing != 0)
        twig->found.unsure |= twig->stored.unsure;
    /* Removing the summary would not conflict with one that another side writes, whose count would
     * then be believed. So it says for a while that there is something dead. */
    bool early = large->setup.missing != 0 ? !summary_is_empty(&twig->stored)
                                           : twig->edited && !large->setup.sweeps;
    if (early && twig->parent != NULL && summary_is_empty(&twig->found))
        large_note(large, summary_cover(&twig->found, &(struct span){.alive = false}));
}

void twig_count(struct large *large, struct twig *twig) {
    if (twig == NULL || twig->object == NULL || !twig->edited)
        return;
    for (unsigned i = 0; i < PAGE_FAN; i++)
        twig_count(large, twig->children[i]);
    const bool unsure = twig->found.unsure, changed = elements_change_count(twig->elements) > 0;
    const bool grows = changed && only_grows(twig); /* then what the survey has counted stays */
    if (grows)
        count_puts(large, twig);
    sum_up(large, twig, changed && !grows);
    twig->found.unsure |= unsure;
}

/* Takes in an element of the page, if it is the summary of a child. */
static void read_summary(struct large *large, struct twig *twig, const struct term *term) {
    const struct resp_slice name = term->name;
    const bool is_one = name.len == RESERVED_BYTES + 2 && reserved_is_for(name, RESERVED_SUMMARY) &&
                        name.data[name.len - 1] < PAGE_FAN;
    struct twig *child = is_one ? twig_child(large, twig, name.data[name.len - 1]) : NULL;
    if (child == NULL)
        return;
    twig->summary_digests += sibling_digest(&term->sibling);
    large_note(large, summary_decode(term->value, &child->stored));
    child->stored.unsure |= ++child->versions > 1;
}

static void read_bundled_summaries(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    uint8_t room[RESERVED_BYTES + 2];
    struct bundle_element some[PAGE_FAN];
    uint32_t at = bundle_index_near_end(bundle, twig_summary_name(0, room));
    for (uint32_t count; at < bundle->count; at += count) {
        count = (uint32_t)least(PAGE_FAN, bundle->count - at);
        bundle_at_many(bundle, at, count, some);
        for (uint32_t i = 0; i < count; i++) {
            const struct term term = {.name = some[i].name,
                                      .value = some[i].value,
                                      .sibling =
                                          bundle_sibling(bundle, &twig->object->version, &some[i])};
            read_summary(large, twig, &term);
        }
    }
}

void twig_read_summaries(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    struct term term;
    twig->summary_digests = 0;
    if (twig->id.depth == PAGE_MOST_DEPTH)
        return;
    if (bundle != NULL && bundle->kind == (uint8_t)large->setup.kind)
        read_bundled_summaries(large, twig);
    for (uint32_t at = 0; bundle == NULL && at < twig->object->count; at++)
        if (any_term(large, twig, at, &term))
            read_summary(large, twig, &term);
}

/* How many pages of each depth have been read, or are wanted to be counted again. */
struct levels {
    uint32_t pages[PAGE_MOST_DEPTH + 1];
};

/* A page that has not been read is taken to be as its summary says. Where that is in doubt, and
 * reading the page can tell more, it is wanted. */
static void believe(struct large *large, struct twig *twig, struct levels *levels) {
    enum summary_state state = summary_state(&twig->stored, &large->anchors);
    assert(twig->object == NULL);
    large_note(large, summary_add(&twig->found, &twig->stored, state == SUMMARY_DEAD));
    twig->found.height = twig->stored.height;
    twig->found.unsure |= state == SUMMARY_STALE;
    bool tells = large->setup.missing == 0 || twig->versions > 1 || state == SUMMARY_STALE;
    const bool has_room = levels->pages[twig->id.depth] < MOST_RECOUNTED &&
                          (!large->setup.laden || large->setup.sweeps);
    if (twig->found.unsure && tells && has_room) {
        levels->pages[twig->id.depth]++;
        (void)twig_need(large, twig);
    }
}

/* If a page is not as its summary says, either may be behind at the replicas that have answered. */
static void compare(struct large *large, struct twig *twig) {
    bool dead = summary_state(&twig->stored, &large->anchors) == SUMMARY_DEAD;
    bool same = twig->found.count == (dead ? 0 : twig->stored.count) &&
                twig->found.digest == (dead ? 0 : twig->stored.digest);
    if (twig->parent != NULL && large->setup.missing != 0 && !same)
        twig->found.unsure = true;
}

static void survey(struct large *large, struct twig *twig, struct levels *levels) {
    if (twig->object == NULL) {
        believe(large, twig, levels);
    } else {
        twig_read_summaries(large, twig);
        for (unsigned i = 0; i < PAGE_FAN; i++)
            if (twig->children[i] != NULL)
                survey(large, twig->children[i], levels);
        sum_up(large, twig, true);
        compare(large, twig);
    }
    twig->left = twig->found.count;
}

void large_survey(struct large *large) {
    struct twig *root = twig_root(large);
    struct levels levels = {0};
    large->trusts = false;
    for (struct twig *at = large->twigs; at != NULL; at = at->next) {
        summary_free(&at->stored);
        summary_free(&at->found);
        at->versions = 0;
        levels.pages[at->id.depth] += at->object != NULL;
    }
    if (root != NULL && root->object != NULL)
        survey(large, root, &levels);
}

bool large_is_in_doubt(const struct large *large) {
    const enum kind kind = large->setup.kind;
    const struct twig *root = page_kind_is_paged(kind) ? large->roots[kind] : NULL;
    return large->anchors.count > 0 && root != NULL && root->object != NULL &&
           (root->found.unsure || object_is_empty(root->object));
}

/* ---- names ----------------------------------------------------------------------------------- */

/* A living sibling, and the object that has it. */
struct held {
    struct term term;
    struct twig *twig;
};

static int newest_first(const void *a, const void *b) {
    return sibling_compare(&((const struct held *)a)->term.sibling,
                           &((const struct held *)b)->term.sibling);
}

/* The value that several siblings show together, or the part of a counter does. */
static struct resp_slice add_up(struct large *large, const struct held *all, size_t count) {
    assert(count > 0);
    struct counter counter = {.score = large->setup.kind == KIND_ZSET};
    uint8_t room[AMOUNT_TEXT_BYTES];
    for (size_t i = 0; i < count; i++) {
        struct floors floors = {0};
        large_note(large, floors_of(all[i].twig->object, large->setup.wall_ms, &floors));
        counter.floors = &floors;
        (void)counter_take(&counter, all[i].term.value, all[i].term.sibling.part);
        floors_free(&floors);
    }
    struct resp_slice value = counter_value(&counter, room);
    return value.data == room ? elements_keep(&large->view, room, value.len) : value;
}

/* True if the value may change when only some of the siblings expire: by their own times, or by the
 * key's, which sides of a partition can have set differently. */
static bool expire_apart(const struct large *large, const struct held *all, size_t count,
                         bool has_part) {
    const uint64_t own_ms = all->term.sibling.expires_ms;
    uint64_t key_ms;
    bool apart = !anchors_find_expiry(large->head.object, large->setup.wall_ms, &key_ms);
    for (size_t i = 0; i < count && !apart; i++) {
        struct sibling sibling = all[i].term.sibling;
        apart = sibling.expires_ms != own_ms && (has_part || own_ms != 0);
        sibling.expires_ms = 0;
        if (all[i].twig == &large->head)
            apart |= lifetime_ms(&large->head.lifetimes, &sibling) != key_ms;
    }
    return apart;
}

/* Searches those objects of a path that are bundles; `out` has them in its order. */
static void search_path(const struct path *path, struct resp_slice name,
                        struct bundle_search out[BUNDLE_EXPECTED]) {
    static_assert(PAGE_MOST_DEPTH + 2 <= BUNDLE_EXPECTED, "a path is searched at once");
    size_t count = 0;
    for (size_t i = 0; i < path->count; i++)
        if (path->twigs[i]->object->bundle != NULL)
            out[count++] =
                (struct bundle_search){.bundle = path->twigs[i]->object->bundle, .name = name};
    bundle_search_all(out, count);
}

struct holding large_find(struct large *large, const struct path *path, struct resp_slice name) {
    struct holding out = {0};
    struct buf living = {0};
    struct bundle_search searches[BUNDLE_EXPECTED], *search = searches;
    search_path(path, name, searches);
    for (size_t i = 0; i < path->count; i++) {
        struct held held = {.twig = path->twigs[i]};
        size_t before = buf_len(&living);
        uint32_t at = 0, end = held.twig->object->count;
        if (held.twig->object->bundle != NULL) {
            at = search->at;
            end = search->found ? bundle_behind_name(search->bundle, at) : at;
            search++;
        }
        for (; at < end; at++) {
            if (!twig_term(large, held.twig, at, &held.term) ||
                resp_slice_compare(held.term.name, name) != 0)
                continue;
            const bool is_dead = !held.term.alive && held.twig != &large->head;
            out.dead |= is_dead;
            out.dead_part |= is_dead && held.term.sibling.part;
            large_note(large, held.term.alive ? buf_append(&living, &held, sizeof held) : RD_OK);
        }
        out.holders += buf_len(&living) > before;
    }
    size_t count = buf_len(&living) / sizeof(struct held);
    if (count > 0) {
        struct held *all = (struct held *)(void *)buf_data(&living);
        qsort(all, count, sizeof *all, newest_first);
        bool plain = count == 1 && !all->term.sibling.part;
        for (size_t i = 0; i < count; i++)
            out.has_part |= all[i].term.sibling.part;
        out.outlived = out.holders > 1 && expire_apart(large, all, count, out.has_part);
        out.newest = all->twig;
        out.element = (struct element){.name = all->term.name,
                                       .value = plain ? all->term.value : add_up(large, all, count),
                                       .expires_ms = all->term.sibling.expires_ms};
    }
    buf_free(&living);
    return out;
}

static bool is_within(struct resp_slice name, uint64_t first, uint64_t last) {
    const uint64_t hash = page_hash(name);
    return hash >= first && hash <= last;
}

/* True of a page that has been counted and is not changed, has no summaries, and has each name once
 * and alive. */
static bool is_all_alive(const struct large *large, const struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    return twig != &large->head && bundle != NULL && bundle->kind == large->setup.kind &&
           bundle->own == 0 && !twig->edited && twig->own_part.count == bundle->count;
}

/* Appends all elements of such a page. False: it has a counter, and nothing was appended. */
static bool gather_all(struct large *large, const struct bundle *bundle, struct buf *found) {
    const size_t bytes = bundle->count * sizeof(struct element);
    uint8_t *room = NULL;
    large_note(large, buf_reserve(found, bytes, &room));
    if (large->err != RD_OK ||
        bundle_list(bundle, 0, bundle->count, (struct element *)(void *)room) < bundle->count)
        return false;
    buf_commit(found, bytes);
    return true;
}

void twig_gather(struct large *large, const struct twig *twig, uint64_t first, uint64_t last,
                 struct buf *found) {
    struct term term;
    assert(twig->object != NULL);
    const struct bundle *bundle = twig->object->bundle;
    const bool takes_all = first == 0 && last >= page_width(0) - 1;
    if (takes_all && is_all_alive(large, twig) && gather_all(large, bundle, found))
        return;
    for (uint32_t i = 0; i < twig->object->count; i++) {
        const bool is_bundled = bundle != NULL && i < bundle->count;
        if (!takes_all && is_bundled && !is_within(bundle_name(bundle, i), first, last))
            continue;
        if (!twig_term(large, twig, i, &term) || !term.alive)
            continue;
        const struct element element = {.name = term.name,
                                        .value = term.value,
                                        .expires_ms = term.sibling.expires_ms,
                                        .removed = term.sibling.part}; /* a closer look */
        if (takes_all || is_bundled || is_within(term.name, first, last))
            large_note(large, buf_append(found, &element, sizeof element));
    }
}
