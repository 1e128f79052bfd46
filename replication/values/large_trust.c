/* Commands that only name elements of a large collection, computed without a survey. See large.h.
 *
 * A survey reads all summaries of each page on the path, and counts its elements. Here only the
 * summary of the next page on the path is read, and believed. A write adds its changes to those
 * summaries. So their spans of stamps never get narrower, which at worst has a page counted again.
 *
 * Invariant: while large->trusts, no summary that was read is unsure or tells of dead elements, and
 * each page that was read has each name once. */
#include <assert.h>

#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"

/* ---- reading --------------------------------------------------------------------------------- */

static bool is_sound(const struct large *large, const struct summary *summary) {
    bool sound = !summary->unsure && (summary->count > 0) == (summary->span_count > 0);
    for (size_t i = 0; i < summary->span_count; i++) {
        const struct span *span = &summary_spans(summary)[i];
        sound &= span->alive && anchors_since(&large->anchors, span->writer) <= span->oldest;
    }
    return sound;
}

static bool is_plain(const struct large *large, const struct bundle *bundle) {
    return bundle != NULL && bundle->kind == (uint8_t)large->setup.kind &&
           bundle->names == bundle->count && bundle->ttl_count == 0;
}

/* Fills `stored` of a child of a plain or empty page, once. False: it is not sound. */
static bool read_stored(struct large *large, struct twig *child) {
    const struct twig *parent = child->parent;
    const struct bundle *bundle = parent->object->bundle;
    uint8_t room[RESERVED_BYTES + 2];
    struct bundle_element summary;
    if (child->versions > 0 || bundle == NULL)
        return true;
    const struct resp_slice name =
        twig_summary_name(page_branch(child->id.first, parent->id.depth), room);
    const uint32_t at = bundle_index_within(bundle, name, parent->summaries_at, bundle->count);
    if (at == bundle->count)
        return true;
    bundle_pair(bundle, at, &summary);
    if (!resp_slice_equal(summary.name, name))
        return true;
    child->versions = 1;
    large_note(large, summary_decode(summary.value, &child->stored));
    return is_sound(large, &child->stored);
}

/* Notes where the summaries of a plain page begin. False: an element sorts behind them. */
static bool find_summaries(struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    const struct resp_slice last = bundle_name(bundle, bundle->count - 1);
    uint8_t room[RESERVED_BYTES + 2];
    const struct resp_slice first = twig_summary_name(0, room);
    if (!reserved_is_for(last, RESERVED_SUMMARY)) {
        twig->summaries_at = bundle->count;
        return resp_slice_compare(last, first) < 0;
    }
    /* Mostly there is one for each branch. */
    const uint32_t from = bundle->count - (uint32_t)least(bundle->count, PAGE_FAN);
    twig->summaries_at = resp_slice_equal(bundle_name(bundle, from), first)
                             ? from
                             : bundle_index_within(bundle, first, from, bundle->count);
    return true;
}

/* Takes a page that has been read to be as its summary says. What needs no counting is checked. */
static bool believe_page(struct large *large, struct twig *twig) {
    const struct bundle *bundle = twig->object->bundle;
    if (!read_stored(large, twig))
        return false;
    if (twig->object->count == 0)
        return twig->stored.count == 0;
    if (!is_plain(large, bundle) || !find_summaries(twig))
        return false;
    twig->own = twig->summaries_at;
    large_note(large, summary_add(&twig->found, &twig->stored, false));
    twig->found.height = twig->stored.height;
    const bool is_leaf = twig->own == bundle->count;
    return is_leaf ? twig->stored.count == twig->own : twig->stored.count > twig->own;
}

static bool believe_children(struct large *large, struct twig *twig) {
    for (unsigned i = 0; i < PAGE_FAN; i++) {
        struct twig *child = twig->children[i];
        if (child != NULL && (child->object == NULL || !believe_page(large, child) ||
                              !believe_children(large, child)))
            return false;
    }
    return true;
}

/* No page has a summary of the root, so those of its children are added up. */
static bool believe_root(struct large *large, struct twig *root) {
    const struct bundle *bundle = root->object->bundle;
    if (!is_plain(large, bundle) || !find_summaries(root) || root->summaries_at > 0)
        return false;
    for (uint32_t i = 0; i < bundle->count; i++) {
        struct bundle_element element;
        struct summary child = {0};
        bundle_pair(bundle, i, &element);
        large_note(large, summary_decode(element.value, &child));
        large_note(large, summary_add(&root->found, &child, false));
        summary_free(&child);
    }
    return root->found.count > 0 && is_sound(large, &root->found);
}

bool large_trust(struct large *large, struct twig *root) {
    const struct large_setup *setup = &large->setup;
    large->trusts = setup->may_trust && setup->kind != KIND_LIST && root->object != NULL &&
                    believe_root(large, root) && believe_children(large, root);
    return large->trusts;
}

void large_stop_trusting(struct large *large) {
    if (large->trusts)
        large_survey(large);
}

struct twig *twig_trusted_child(struct large *large, struct twig *twig, unsigned branch) {
    assert(large->trusts && twig->object != NULL);
    struct twig *child = twig_child(large, twig, branch);
    large->wants_survey |= child != NULL && !read_stored(large, child);
    return child;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Has `found` of a page, and of all above it, follow one of its changes. False: the element was
 * dead, or is the last one of these. */
static bool follow_change(struct large *large, struct twig *twig, const struct element *change) {
    const struct span span = {large->setup.writer, large->setup.since, large->setup.since, true};
    const struct holding old =
        change->fresh ? (struct holding){0} : twig_find(large, twig, change->name);
    const bool was_there = old.newest != NULL;
    if (old.dead)
        return false;
    /* Both may wrap around, and back. */
    const uint64_t more = (uint64_t)!change->removed - was_there;
    const uint64_t digest = (change->removed ? 0 : twig_digest(twig, change)) -
                            (was_there ? twig_digest(twig, &old.element) : 0);
    for (uint8_t height = 1; twig != NULL; twig = twig->parent, height++) {
        struct summary *summary = &twig->found;
        summary->count += more;
        summary->digest += digest;
        summary->height = (uint8_t)most(summary->height, height);
        if (summary->count == 0)
            return false;
        if (!change->removed)
            large_note(large, summary_cover(summary, &span));
    }
    return true;
}

void large_follow_changes(struct large *large) {
    assert(large->trusts);
    for (struct twig *twig = large->twigs; twig != NULL; twig = twig->next)
        for (uint32_t i = 0; twig->edited && i < elements_change_count(twig->elements); i++)
            large->wants_survey |=
                !follow_change(large, twig, elements_change_at(twig->elements, i));
}
