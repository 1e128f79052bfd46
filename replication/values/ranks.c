/* Ranks. See ranks.h. */
#include "replication/values/ranks.h"

#include <assert.h>

#include "base/bounds.h"

bool ranks_of(const struct elements *elements, struct ranks *out) {
    if (elements->source != NULL && elements->source->rank != NULL)
        return elements_have_ranks(elements, out);
    *out = (struct ranks){.order = score_order_of(elements), .elements = elements};
    out->changes = elements->reordered;
    return out->order != NULL;
}

/* ---- the order that is kept ------------------------------------------------------------------ */

static uint32_t kept_count(const struct ranks *ranks) {
    return ranks->ranking != NULL ? ranks->ranking->list.count : score_order_count(ranks->order);
}

static uint32_t kept_before(const struct ranks *ranks, const struct zset_member *member) {
    return ranks->ranking != NULL ? rank_list_before(&ranks->ranking->list, member)
                                  : score_order_before(ranks->order, ranks->elements, member);
}

static struct zset_member kept_at(const struct ranks *ranks, uint32_t rank) {
    return ranks->ranking != NULL ? *rank_list_at(&ranks->ranking->list, rank)
                                  : score_order_at(ranks->order, ranks->elements, rank);
}

/* ---- with its changes ------------------------------------------------------------------------ */

/* A place in the order: so many of each of the three lists lie before it. */
struct cursor {
    uint32_t kept, hidden, added;
};

static bool is_hidden(const struct ranks *ranks, uint32_t at, const struct zset_member *member) {
    struct rank_list *hidden = &ranks->changes->hidden;
    return at < hidden->count && zset_member_compare(member, rank_list_at(hidden, at)) == 0;
}

/* The place before a member of the kept order. A ranking may have equal ones before it. */
static struct cursor cursor_at(const struct ranks *ranks, uint32_t kept) {
    const struct zset_member member = kept_at(ranks, kept);
    struct cursor at = {kept, rank_list_before(&ranks->changes->hidden, &member),
                        rank_list_before(&ranks->changes->added, &member)};
    for (uint32_t i = ranks->ranking != NULL ? kept_before(ranks, &member) : kept; i < kept; i++)
        at.hidden += is_hidden(ranks, at.hidden, &member);
    return at;
}

static uint32_t rank_of(struct cursor at) {
    return at.kept - at.hidden + at.added;
}

/* The place before the member with that rank, and behind all hidden ones that come before it. */
static struct cursor seek(const struct ranks *ranks, uint32_t rank) {
    const struct rank_changes *changes = ranks->changes;
    uint32_t low = rank - (uint32_t)least(rank, changes->added.count);
    uint32_t high = (uint32_t)least(kept_count(ranks), (uint64_t)rank + changes->hidden.count + 1);
    while (low < high) { /* the first kept one behind that member */
        const uint32_t middle = low + (high - low) / 2;
        if (rank_of(cursor_at(ranks, middle)) <= rank)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return (struct cursor){.added = rank};
    struct cursor at = cursor_at(ranks, low - 1);
    if (rank_of(at) < rank) { /* it is one of the added ones that follow */
        const struct zset_member last = kept_at(ranks, at.kept++);
        at.hidden += is_hidden(ranks, at.hidden, &last);
        at.added = rank - (at.kept - at.hidden);
    }
    return at;
}

/* The member at the cursor, which is moved behind it. */
static struct zset_member next(const struct ranks *ranks, struct cursor *at) {
    struct rank_list *list = &ranks->changes->added;
    const struct zset_member *added =
        at->added < list->count ? rank_list_at(list, at->added) : NULL;
    for (; at->kept < kept_count(ranks); at->hidden++) {
        const struct zset_member kept = kept_at(ranks, at->kept);
        if (added != NULL && zset_member_compare(added, &kept) < 0)
            break;
        at->kept++;
        if (!is_hidden(ranks, at->hidden, &kept))
            return kept;
    }
    at->added++;
    return added != NULL ? *added : kept_at(ranks, 0); /* none only after an error of elements */
}

uint32_t ranks_count(const struct ranks *ranks) {
    const struct rank_changes *changes = ranks->changes;
    return kept_count(ranks) + (changes != NULL ? changes->added.count - changes->hidden.count : 0);
}

uint32_t ranks_before(const struct ranks *ranks, const struct zset_member *member) {
    struct cursor at = {.kept = kept_before(ranks, member)};
    if (ranks->changes != NULL) {
        at.hidden = rank_list_before(&ranks->changes->hidden, member);
        at.added = rank_list_before(&ranks->changes->added, member);
    }
    return rank_of(at);
}

void ranks_copy(const struct ranks *ranks, uint32_t first, uint32_t count,
                struct zset_member *out) {
    assert(first <= ranks_count(ranks) && count <= ranks_count(ranks) - first);
    const bool has_changes = ranks->changes != NULL && count > 0;
    struct cursor at = has_changes ? seek(ranks, first) : (struct cursor){0};
    for (uint32_t i = 0; i < count; i++)
        out[i] = has_changes ? next(ranks, &at) : kept_at(ranks, first + i);
}

bool ranks_is_doubled(const struct ranks *ranks, struct resp_slice name) {
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    return ranks->ranking != NULL && ranking_may_have_doubles(ranks->ranking) &&
           ranking_find(ranks->ranking, name, found) > 1 &&
           (ranks->changes == NULL || rank_list_find(&ranks->changes->hidden, found) == NULL);
}
