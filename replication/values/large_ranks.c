/* The order of a large sorted set: keeps its ranking (ranking.h) as its head and pages are, and
 * gives commands their ranks. See large.h. */
#include <assert.h>
#include <stdlib.h>

#include "replication/values/bundle.h"
#include "replication/values/large_tree.h"
#include "replication/values/ranks.h"
#include "replication/collection/score.h"

/* A page counts as so many members at least, so that one request does not read too many. */
#define LEAST_WEIGHT 4

/* One command corrects the scores of so many names that are in several objects. */
#define MOST_DOUBLES 32

/* A sweep corrects so many, and stores them. */
#define SWEPT_DOUBLES 128

/* A command that has met so many more, one after the other, has the pages of so many read. */
#define CHASED_DOUBLES 4
#define EXPECTED_DOUBLES 2048

/* Each change moves half of the head's members. Beyond so many it is quicker to go through all. */
#define MOST_PATCHED 128

static uint64_t weight_of(uint64_t members) {
    return members > LEAST_WEIGHT ? members : LEAST_WEIGHT;
}

static struct zset_member *members_in(const struct buf *buf, uint32_t *count) {
    *count = (uint32_t)(buf_len(buf) / sizeof(struct zset_member));
    return (struct zset_member *)(void *)buf_data(buf);
}

static void add_member(struct large *large, struct buf *to, const struct element *element) {
    const struct zset_member member = zset_member_of(element->name, element->value);
    large_note(large, buf_append(to, &member, sizeof member));
}

/* Makes a page of the ranking have these members, and frees them. One that lacks more than `most`
 * of them gets only so many. */
static void fill(struct large *large, struct ranking_page *page, struct buf *found, uint32_t most) {
    uint32_t count;
    const struct zset_member *members = members_in(found, &count);
    if (large->err == RD_OK)
        large_note(large, ranking_fill(large->order.ranking, page, members, count, most));
    if (large->err == RD_OK && page->count < count) {
        large->order.is_behind = true;
        large->order.loaded += most;
    }
    buf_free(found);
}

/* ---- the head -------------------------------------------------------------------------------- */

/* Floors change scores, though the bytes of the members stay the same. */
static uint64_t digest_floors(struct large *large) {
    struct floors floors = {0};
    uint64_t digest = 0;
    large_note(large, floors_of(large->setup.head, large->setup.wall_ms, &floors));
    for (uint32_t i = 0; i < floors.count; i++)
        digest += floors.items[i].part * (2 * floors.items[i].writes + 1);
    floors_free(&floors);
    return digest;
}

static void fill_head(struct large *large) {
    const struct elements *elements = large->head.elements;
    struct buf found = {0};
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        const struct element *element = elements_at(elements, i);
        if (!reserved_is(element->name))
            add_member(large, &found, element);
    }
    large_note(large, elements_error(elements));
    fill(large, &large->order.ranking->head, &found, LARGE_LOADED_AT_ONCE);
}

/* Goes through the names of which the head has other siblings than it had. False: they
 * are too many. */
static bool patch_head(struct large *large) {
    struct ranking *ranking = large->order.ranking;
    struct bundle_diff diff = {.old = ranking->head_bundle, .now = large->setup.head->bundle};
    struct bundle_difference found;
    for (uint32_t count = 0; diff.old != diff.now && bundle_diff_next(&diff, &found); count++) {
        if (count == MOST_PATCHED)
            return false;
        const struct element *element = elements_find(large->head.elements, found.name);
        if (element == NULL || reserved_is(found.name)) {
            ranking_remove(ranking, &ranking->head, found.name);
        } else {
            const struct zset_member member = zset_member_of(element->name, element->value);
            large_note(large, ranking_put(ranking, &ranking->head, &member));
        }
    }
    large_note(large, elements_error(large->head.elements));
    return true;
}

/* The head has no summary, so it is compared with the bundle that it had the last time. */
static void follow_head(struct large *large) {
    struct ranking *ranking = large->order.ranking;
    struct bundle *bundle = large->setup.head->bundle;
    const uint64_t floors = digest_floors(large);
    bool tells_all = bundle != NULL && bundle_is_alive(bundle, large->setup.wall_ms);
    if (!tells_all || ranking->head_bundle == NULL || floors != ranking->head_floors ||
        !patch_head(large))
        fill_head(large);
    bundle = tells_all && large->err == RD_OK && !large->order.is_behind ? bundle : NULL;
    if (bundle != NULL)
        bundle->refs++;
    bundle_unref(ranking->head_bundle);
    ranking->head_bundle = bundle;
    ranking->head_floors = floors;
}

/* ---- pages ----------------------------------------------------------------------------------- */

static void fill_page(struct large *large, struct twig *twig, struct ranking_page *page) {
    struct buf found = {0};
    twig_members(large, twig, &found);
    large->order.loaded += weight_of(buf_len(&found) / sizeof(struct zset_member));
    fill(large, page, &found, UINT32_MAX);
}

/* Makes `page`, which may be NULL, and all below it as the twig is. Pages that differ and have not
 * been read are wanted, until they and those below them have `*budget` members. */
static void follow(struct large *large, struct twig *twig, struct ranking_page *page,
                   uint64_t *budget) {
    if (twig == NULL || twig->found.count == 0) {
        ranking_clear(large->order.ranking, page);
        return;
    }
    if (page != NULL && page->total == twig->found.count && page->digest == twig->found.digest)
        return;
    if (twig->object == NULL) {
        const uint64_t weight = weight_of(twig->found.count);
        large->order.is_behind = true;
        if (*budget > 0)
            (void)twig_need(large, twig);
        *budget -= weight < *budget ? weight : *budget;
        return;
    }
    if (page == NULL && (page = ranking_page(large->order.ranking, twig->id)) == NULL) {
        large_note(large, RD_ENOMEM);
        return;
    }
    if (page->count != twig->own || page->own_digest != twig->own_part.digest)
        fill_page(large, twig, page);
    for (unsigned i = 0; i < PAGE_FAN; i++)
        follow(large, twig->children[i], page->children[i], budget);
}

/* Frees a ranking that has grown too large. An empty one remembers that, so that it is not read
 * again by each command. */
static void give_up(struct large *large) {
    const struct large_setup *setup = &large->setup;
    const uint64_t count = large->order.ranking->list.count;
    rankings_drop(setup->rankings, setup->key);
    struct ranking *empty = rankings_find(setup->rankings, setup->key, true);
    if (empty != NULL)
        empty->too_many = count - count / 16;
    large->order.ranking = NULL;
    large_note(large, RD_ETOOBIG);
}

/* Makes the ranking that of the head and the pages, as far as these have been read. */
static void follow_all(struct large *large) {
    const struct large_setup *setup = &large->setup;
    struct twig *root = twig_root(large);
    const uint64_t count = large->head.own + root->found.count;
    uint64_t budget = LARGE_LOADED_AT_ONCE;
    struct ranking *ranking = rankings_find(setup->rankings, setup->key, true);
    if (ranking == NULL || count * RANKING_MEMBER_BYTES > setup->ranking_bytes ||
        (ranking->too_many != 0 && count >= ranking->too_many)) {
        large_note(large, ranking == NULL ? RD_ENOMEM : RD_ETOOBIG);
        return;
    }
    ranking->too_many = 0;
    large->order.ranking = ranking;
    follow(large, root, &ranking->root, &budget);
    if (!large->order.is_behind)
        follow_head(large);
    rankings_count(setup->rankings, ranking);
    if (ranking_bytes(ranking) > setup->ranking_bytes)
        give_up(large);
}

/* Neither score of a name that is in several objects need be right. The view adds them up. */
static void take_doubles(struct large *large) {
    struct resp_slice names[SWEPT_DOUBLES];
    const uint32_t most = large->setup.sweeps ? SWEPT_DOUBLES : MOST_DOUBLES;
    for (uint32_t i = ranking_doubled(large->order.ranking, names, most); i > 0; i--)
        (void)elements_find(&large->view, names[i - 1]);
}

/* Correcting the lowest member can make another such name the lowest, and so on. Reading the pages
 * of each in a round trip of its own would take longer than a request may. */
static void expect_doubles(struct large *large) {
    if (large->order.expects_doubles ||
        elements_count(&large->doubles) < MOST_DOUBLES + CHASED_DOUBLES || large->setup.sweeps)
        return;
    struct resp_slice *names = malloc(EXPECTED_DOUBLES * sizeof *names);
    struct path path;
    large->order.expects_doubles = true;
    if (names == NULL)
        return; /* it only takes longer */
    for (uint32_t i = ranking_doubled(large->order.ranking, names, EXPECTED_DOUBLES); i > 0; i--)
        (void)large_path(large, names[i - 1], &path);
    free(names);
}

static bool may_merge_doubles(const struct large *large) {
    return anchors_expire_together(large->setup.head, large->setup.wall_ms);
}

bool large_may_have_doubles(const struct large *large) {
    return large->order.ranking != NULL && may_merge_doubles(large) &&
           (ranking_may_have_doubles(large->order.ranking) || large_is_in_doubt(large));
}

/* Summaries are corrected first: while they are in doubt the ranking might never catch up. A hint
 * may have a removal, which a merged member would outlive. */
void large_sweep_doubles(struct large *large) {
    const struct large_setup *setup = &large->setup;
    struct ranks ranks;
    assert(setup->sweeps && setup->kind == KIND_ZSET);
    if (setup->missing != 0 || large->err != RD_OK || large_is_in_doubt(large) ||
        large_lacks_pages(large) || !may_merge_doubles(large) ||
        rankings_find(setup->rankings, setup->key, false) == NULL)
        return;
    if (setup->hinted) {
        large->untidy = true;
        return;
    }
    (void)large_ranks(&large->source, &ranks);
    if (large->err == RD_ETOOBIG) /* the rest of the sweep needs no order */
        large->err = RD_OK;
    large->untidy |= elements_count(&large->doubles) > 0;
}

/* ---- for commands ---------------------------------------------------------------------------- */

/* What the view has taken counts as the view has it, and not as the ranking does. */
static void hide(struct large *large, struct resp_slice name) {
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    for (uint32_t i = ranking_find(large->order.ranking, name, found); i > 0; i--)
        large_note(large, rank_list_add(&large->view.reordered->hidden, &found[i - 1]));
}

static void show(struct large *large, const struct element *element) {
    large_note(large, rank_changes_replace(large->view.reordered, NULL, element));
}

void large_rank_taken(struct large *large, const struct element *element) {
    if (large->view.reordered != NULL) {
        hide(large, element->name);
        show(large, element);
    }
}

/* Makes view.reordered, if the view has taken or been given anything. */
static void find_changes(struct large *large) {
    const uint32_t shown = elements_count(&large->view) - large->source.count;
    const uint32_t taken = elements_count(&large->taken);
    if (shown + taken == 0 || !elements_follow_order(&large->view))
        return;
    for (uint32_t i = 0; i < taken; i++)
        hide(large, elements_at(&large->taken, i)->name);
    for (uint32_t i = 0; i < shown; i++)
        show(large, elements_taken_at(&large->view, i));
}

bool large_ranks(struct elements_source *source, struct ranks *out) {
    struct large *large = large_of(source);
    struct large_order *order = &large->order;
    const bool is_first = order->ranking == NULL;
    large_stop_trusting(large);
    if (is_first && large->err == RD_OK)
        follow_all(large);
    if (large->err != RD_OK || order->is_behind)
        return false;
    if (is_first)
        take_doubles(large);
    if (large->view.reordered == NULL)
        find_changes(large);
    *out = (struct ranks){.ranking = order->ranking, .changes = large->view.reordered};
    return large->err == RD_OK && elements_error(&large->view) == RD_OK;
}

uint32_t large_guess_member(struct large *large, struct resp_slice name, struct element *out) {
    const struct large_order *order = &large->order;
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    uint8_t score[SCORE_BYTES];
    if (order->ranking == NULL || order->is_behind || !large_lacks_pages(large))
        return 0;
    const uint32_t count = ranking_find(order->ranking, name, found);
    if (count > 1)
        expect_doubles(large);
    if (count > 0) {
        score_put(score, found->score);
        *out = (struct element){.name = found->name,
                                .value = elements_keep(&large->view, score, sizeof score)};
    }
    return count;
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* Without memory the page just differs, like one whose write has failed. */
static void repeat_changes(struct ranking *ranking, const struct twig *twig) {
    const uint32_t count = elements_change_count(twig->elements);
    struct ranking_page *page = count > 0 ? ranking_page(ranking, twig->id) : NULL;
    for (uint32_t i = 0; page != NULL && i < count; i++) {
        const struct element *change = elements_change_at(twig->elements, i);
        const struct zset_member member = zset_member_of(change->name, change->value);
        if (change->removed)
            ranking_remove(ranking, page, change->name);
        else if (!reserved_is(change->name))
            (void)ranking_put(ranking, page, &member);
    }
}

void large_rank_changes(struct large *large, bool adds) {
    const struct large_setup *setup = &large->setup;
    assert(setup->kind == KIND_ZSET && !large_lacks_pages(large));
    large->order.ranking = NULL;
    const bool is_new = large->anchors.count == 0; /* its pages held nothing before this write */
    struct ranking *ranking = rankings_find(setup->rankings, setup->key, is_new && adds);
    if (is_new && ranking != NULL && (!adds || ranking->root.total > 0 || ranking->too_many > 0)) {
        rankings_drop(setup->rankings, setup->key);
        ranking = rankings_find(setup->rankings, setup->key, adds);
    }
    if (ranking == NULL || ranking->too_many != 0)
        return;
    for (const struct twig *twig = large->twigs; twig != NULL; twig = twig->next)
        if (twig->edited && twig->object != NULL && twig->id.kind == KIND_ZSET)
            repeat_changes(ranking, twig);
    rankings_count(setup->rankings, ranking);
}

struct large_loading large_loading(const struct large *large) {
    const struct large_order *order = &large->order;
    return (struct large_loading){.members = order->loaded,
                                  .bytes =
                                      order->ranking != NULL ? ranking_bytes(order->ranking) : 0,
                                  .goes_on = order->is_behind};
}
