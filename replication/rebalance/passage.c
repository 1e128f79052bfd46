/* Pairs givers with takers. See passage.h. Not here: whether they may begin (transfer.c). */
#include "replication/rebalance/passage.h"

#include <assert.h>

#include "replication/rebalance/estate.h"

struct holder_list {
    uint16_t items[PREFLIST_MAX_N];
    size_t count;
};

/* What one region has of a partition, and what it is to have. Home replicas are in the order
 * of their places. With regions, estates are left out: their places end and are not handed on. */
struct differences {
    struct holder_list homes, wanted;
    struct holder_list
        extra; /* holders that are not wanted, then those that have a place to spare */
    struct holder_list missing; /* wanted ones that have no place */
    size_t unwanted;            /* so many of `extra` are not wanted */
    uint16_t heir;              /* of all regions */
    bool has_free_place;
};

static bool has(const struct holder_list *list, uint16_t member) {
    return preflist_contains(list->items, list->count, member);
}

static void add(struct holder_list *list, uint16_t member) {
    list->items[list->count++] = member;
}

static struct holder_list without(const struct holder_list *from,
                                  const struct holder_list *others) {
    struct holder_list left = {0};
    for (size_t i = 0; i < from->count; i++) {
        if (!has(others, from->items[i])) {
            add(&left, from->items[i]);
        }
    }
    return left;
}

static struct holder_list find_holders(const struct placement *placement, uint16_t partition) {
    struct holder_list holders;
    holders.count = placement_holders(placement, partition, holders.items);
    return holders;
}

static struct holder_list find_wanted(const struct placement *placement, uint16_t partition) {
    struct holder_list wanted;
    wanted.count = placement_wanted(placement, partition, wanted.items);
    return wanted;
}

static struct holder_list in_region_of(const struct placement *placement,
                                       const struct holder_list *all, uint16_t member) {
    struct holder_list some = {0};
    for (size_t i = 0; i < all->count; i++) {
        if (placement_same_region(placement, all->items[i], member) &&
            (placement->regions == NULL || !placement->regions[all->items[i]].is_estate)) {
            add(&some, all->items[i]);
        }
    }
    return some;
}

/* For the region of `member`. */
static struct differences compare(const struct placement *placement, const struct members *members,
                                  uint16_t partition, uint16_t member) {
    const struct holder_list all_holders = find_holders(placement, partition);
    const struct holder_list all_wanted = find_wanted(placement, partition);
    const struct holder_list holders = in_region_of(placement, &all_holders, member);
    struct differences now = {.wanted = in_region_of(placement, &all_wanted, member),
                              .heir = estate_heir(members, all_holders.items, all_holders.count),
                              .has_free_place = all_holders.count < placement->most_held};
    for (size_t i = 0; i < holders.count; i++) {
        if (!has(&now.homes, holders.items[i])) {
            add(&now.homes, holders.items[i]);
        }
    }
    now.extra = without(&now.homes, &now.wanted);
    now.missing = without(&now.wanted, &now.homes);
    now.unwanted = now.extra.count;
    for (size_t i = 1; i < holders.count && now.extra.count < now.missing.count; i++) {
        if (preflist_contains(holders.items, i, holders.items[i])) {
            add(&now.extra, holders.items[i]);
        }
    }
    return now;
}

/* The first home replica that is to stay one; MEMBER_NONE: there is none. */
static uint16_t first_staying(const struct holder_list *homes, const struct holder_list *wanted) {
    for (size_t i = 0; i < homes->count; i++) {
        if (has(wanted, homes->items[i])) {
            return homes->items[i];
        }
    }
    return MEMBER_NONE;
}

/* The member that takes the next free place for a region that lacks one (rule 6). */
static uint16_t find_taker_of_free(const struct differences *now) {
    return now->homes.count == 0 || now->homes.items[0] == now->heir
               ? now->missing.items[now->extra.count]
               : now->homes.items[0];
}

/* Pairs the lists `extra` and `missing` by their indexes (rule 3). Both are of the taker's region
 * (rule 5). */
static bool find_new_place(const struct placement *placement, const struct members *members,
                           const struct differences *now, uint16_t taker, struct passage *out) {
    size_t at = 0;
    while (at < now->missing.count && now->missing.items[at] != taker) {
        at++;
    }
    *out = (struct passage){.giver = now->heir, .holder = MEMBER_NONE};
    if (at < now->missing.count && at < now->extra.count) {
        out->holder = now->extra.items[at];
        out->giver = estate_is(members, out->holder) ? now->heir : out->holder; /* rule 2 */
        out->adds_home = placement->regions != NULL && at >= now->unwanted;
        return true;
    }
    if (placement->regions == NULL) {
        return at < now->missing.count;
    }
    out->adds_home = has(&now->homes, now->heir);
    return now->missing.count > now->extra.count && now->has_free_place &&
           find_taker_of_free(now) == taker;
}

/* Rule 4. The taker is the first home replica that stays, of the giver's region if there is one. */
static bool find_end(const struct placement *placement, const struct members *members,
                     uint16_t partition, uint16_t taker, struct passage *out) {
    const struct holder_list holders = find_holders(placement, partition);
    const struct holder_list wanted = find_wanted(placement, partition);
    for (size_t i = 0; i < holders.count; i++) {
        const uint16_t giver = holders.items[i];
        if (has(&wanted, giver) || estate_is(members, giver)) {
            continue;
        }
        const struct differences now = compare(placement, members, partition, giver);
        const uint16_t near = first_staying(&now.homes, &now.wanted);
        if (now.missing.count == 0 && now.extra.items[0] == giver &&
            (near != MEMBER_NONE ? near : first_staying(&holders, &wanted)) == taker) {
            *out = (struct passage){.giver = giver, .holder = giver, .ends = true};
            return true;
        }
    }
    return false;
}

bool passage_find(const struct placement *placement, const struct members *members,
                  uint16_t partition, uint16_t taker, struct passage *out) {
    const struct differences now = compare(placement, members, partition, taker);
    if (find_new_place(placement, members, &now, taker, out)) {
        return now.heir != MEMBER_NONE;
    }
    return has(&now.homes, taker) && find_end(placement, members, partition, taker, out);
}

void passage_check(const struct placement *placement, const struct members *members,
                   uint16_t partition, uint16_t taker) {
    struct passage passage;
    if (!passage_find(placement, members, partition, taker, &passage)) {
        return;
    }
    const struct differences now = compare(placement, members, partition, taker);
    const bool has_living_holder =
        passage.holder != MEMBER_NONE && !estate_is(members, passage.holder);
    const bool is_near = placement_same_region(placement, passage.giver, taker);
    assert(passage.giver == (has_living_holder ? passage.holder : now.heir)); /* rule 2 */
    if (passage.ends) {
        const struct differences left = compare(placement, members, partition, passage.giver);
        assert(has(&now.homes, taker) && has(&now.wanted, taker)); /* rule 4 */
        assert(!has(&left.wanted, passage.giver) && left.missing.count == 0);
        return;
    }
    assert(has(&now.missing, taker) || passage.holder == MEMBER_NONE); /* rule 3 */
    assert(is_near || !has_living_holder);                             /* rule 5 */
    assert(is_near || now.homes.count == 0 || has(&now.homes, taker)); /* rule 6 */
}

uint32_t passage_place_of(const struct placement *placement, uint16_t partition, uint16_t holder) {
    const uint32_t first = partition * placement->n;
    uint32_t i = 0;
    while (i + 1 < placement->n && placement->places[first + i] != holder) {
        i++;
    }
    return first + i;
}

size_t passage_count_places(const struct placement *placement, uint16_t partition,
                            uint16_t member) {
    size_t count = 0;
    for (uint32_t i = 0; i < placement->n; i++) {
        count += placement->places[partition * placement->n + i] == member;
    }
    return count;
}

/* An estate whose place ends (rule 4). MEMBER_NONE: all such places go to other members. */
static uint16_t find_needless_estate(const struct placement *placement,
                                     const struct members *members,
                                     const struct holder_list *holders,
                                     const struct differences *now) {
    if (placement->regions == NULL) {
        return now->extra.count > now->missing.count &&
                       estate_is(members, now->extra.items[now->missing.count])
                   ? now->extra.items[now->missing.count]
                   : MEMBER_NONE;
    }
    for (size_t i = 0; i < holders->count; i++) {
        if (estate_is(members, holders->items[i])) {
            return holders->items[i];
        }
    }
    return MEMBER_NONE;
}

enum lone_change passage_find_lone(const struct placement *placement, const struct members *members,
                                   uint16_t partition, uint32_t *place) {
    const struct holder_list holders = find_holders(placement, partition);
    const struct holder_list wanted = find_wanted(placement, partition);
    const struct differences now = compare(placement, members, partition, MEMBER_SELF);
    const uint16_t estate = find_needless_estate(placement, members, &holders, &now);
    if (holders.count > 0 && now.heir == MEMBER_NONE && wanted.count > 0 &&
        wanted.items[0] == MEMBER_SELF) {
        *place = passage_place_of(placement, partition, holders.items[0]);
        return LONE_BEGINS;
    }
    if (now.heir == MEMBER_SELF && estate != MEMBER_NONE) {
        *place = passage_place_of(placement, partition, estate);
        return LONE_ESTATE_ENDS;
    }
    if (placement->regions == NULL || now.missing.count > 0 ||
        passage_count_places(placement, partition, MEMBER_SELF) < 2) {
        return LONE_NONE;
    }
    *place = (partition + 1U) * placement->n - 1;
    while (placement->places[*place] != MEMBER_SELF) {
        --*place;
    }
    return LONE_SPARE_ENDS;
}
