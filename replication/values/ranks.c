/* Ranks. See ranks.h. */
#include "replication/values/ranks.h"

#include <assert.h>

/* A place in the order: so many of each of the three lists lie before it. */
struct cursor {
    uint32_t listed, hidden, added;
};

static struct cursor cursor_at(const struct ranks *ranks, const struct zset_member *member) {
    return (struct cursor){rank_list_before(&ranks->ranking->list, member),
                           zset_members_before(ranks->hidden, ranks->hidden_count, member),
                           zset_members_before(ranks->added, ranks->added_count, member)};
}

static uint32_t rank_of(struct cursor at) {
    return at.listed - at.hidden + at.added;
}

/* The member at the cursor, which is moved behind it. */
static const struct zset_member *next(const struct ranks *ranks, struct cursor *at) {
    struct rank_list *list = &ranks->ranking->list;
    const struct zset_member *listed = NULL;
    for (; at->listed < list->count; at->listed++, at->hidden++) {
        const struct zset_member *member = rank_list_at(list, at->listed);
        if (at->hidden == ranks->hidden_count ||
            zset_member_compare(member, &ranks->hidden[at->hidden]) != 0) {
            listed = member;
            break;
        }
    }
    if (at->added < ranks->added_count &&
        (listed == NULL || zset_member_compare(&ranks->added[at->added], listed) < 0))
        return &ranks->added[at->added++];
    assert(listed != NULL);
    at->listed++;
    return listed;
}

uint32_t ranks_count(const struct ranks *ranks) {
    return ranks->ranking->list.count - ranks->hidden_count + ranks->added_count;
}

uint32_t ranks_before(const struct ranks *ranks, const struct zset_member *member) {
    return rank_of(cursor_at(ranks, member));
}

void ranks_copy(const struct ranks *ranks, uint32_t first, uint32_t count,
                struct zset_member *out) {
    struct cursor at = {0};
    assert(first <= ranks_count(ranks) && count <= ranks_count(ranks) - first);
    if (count > 0 && first > ranks->added_count) /* this one cannot come behind `first` */
        at = cursor_at(ranks, rank_list_at(&ranks->ranking->list, first - ranks->added_count));
    while (count > 0 && rank_of(at) < first)
        (void)next(ranks, &at);
    for (uint32_t i = 0; i < count; i++)
        out[i] = *next(ranks, &at);
}

bool ranks_is_doubled(const struct ranks *ranks, struct resp_slice name) {
    struct zset_member found[PAGE_MOST_DEPTH + 2];
    if (!ranking_may_have_doubles(ranks->ranking) || ranking_find(ranks->ranking, name, found) < 2)
        return false;
    uint32_t at = zset_members_before(ranks->hidden, ranks->hidden_count, found);
    return at == ranks->hidden_count || zset_member_compare(&ranks->hidden[at], found) != 0;
}
