/* Sorted sets in the order of their scores. See score_order.h. */
#include "replication/values/score_order.h"

#include <assert.h>
#include <stdlib.h>

#include "base/hash.h"
#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/rank_changes.h"

#define GONE UINT32_MAX
#define MEMBERS_PER_CHANGE 8 /* with more changes it is quicker to sort all members */

double zset_score(const struct element *element) {
    return zset_member_of(element->name, element->value).score;
}

int zset_item_compare(const void *a, const void *b) {
    return zset_item_before(a, b) ? -1 : 1;
}

/* ---- one order ------------------------------------------------------------------------------- */

/* NULL: out of memory. */
static struct zset_item *sort_all(const struct elements *members) {
    const uint32_t count = elements_count(members);
    struct zset_item *items = calloc((size_t)count + 1, sizeof *items);
    for (uint32_t i = 0; items != NULL && i < count; i++)
        items[i] = (struct zset_item){zset_score(elements_at(members, i)), i};
    if (items != NULL)
        qsort(items, count, sizeof *items, zset_item_compare);
    return items;
}

/* How one set has become another one. It is told the names that may differ, in their order. */
struct moves {
    const struct elements *old, *now;
    uint32_t *index_now;     /* of each old member; GONE: it is no more, or is among `fresh` */
    uint32_t old_at, now_at; /* so many of each have been passed */
    struct zset_item *fresh;
    uint32_t fresh_count;
    uint32_t names_left; /* that it has room for */
    bool failed;
};

static struct moves moves_open(const struct elements *old, const struct elements *now) {
    const size_t count = elements_count(old);
    struct moves moves = {.old = old, .now = now, .names_left = count / MEMBERS_PER_CHANGE};
    moves.index_now = malloc((count + 1) * sizeof *moves.index_now);
    moves.fresh = malloc(((size_t)moves.names_left + 1) * sizeof *moves.fresh);
    moves.failed = moves.index_now == NULL || moves.fresh == NULL;
    return moves;
}

/* The old members before `end` have stayed as they were. */
static void moves_pass(struct moves *moves, uint32_t end) {
    const uint32_t shift = moves->now_at - moves->old_at; /* wraps around, and back */
    for (uint32_t i = moves->old_at; i < end; i++)
        moves->index_now[i] = i + shift;
    moves->old_at = end;
    moves->now_at = end + shift;
}

static void moves_add(struct moves *moves, struct resp_slice name) {
    const uint32_t old_at = elements_index(moves->old, name);
    const bool was_there = elements_find(moves->old, name) != NULL;
    const struct element *member = elements_find(moves->now, name);
    moves->failed |= moves->names_left-- == 0 || elements_error(moves->old) != RD_OK ||
                     elements_error(moves->now) != RD_OK;
    if (moves->failed)
        return;
    assert(old_at >= moves->old_at);
    moves_pass(moves, old_at);
    if (was_there)
        moves->index_now[moves->old_at++] = GONE;
    if (member != NULL)
        moves->fresh[moves->fresh_count++] =
            (struct zset_item){zset_score(member), moves->now_at++};
}

/* Merges the members that have stayed with the fresh ones. */
static void moves_merge(const struct moves *moves, const struct zset_item *old,
                        struct zset_item *to) {
    const struct zset_item *fresh = moves->fresh, *fresh_end = fresh + moves->fresh_count;
    for (const struct zset_item *end = old + moves->old_at; old < end; old++) {
        const struct zset_item item = {old->score, moves->index_now[old->index]};
        if (item.index == GONE)
            continue;
        while (fresh < fresh_end && zset_item_before(fresh, &item))
            *to++ = *fresh++;
        *to++ = item;
    }
    while (fresh < fresh_end)
        *to++ = *fresh++;
}

/* Frees `moves`, and returns the new order, given the old one. NULL: out of memory. */
static struct zset_item *moves_close(struct moves *moves, const struct zset_item *old) {
    struct zset_item *items = NULL;
    if (!moves->failed) {
        moves_pass(moves, elements_count(moves->old));
        assert(moves->now_at == elements_count(moves->now));
        items = malloc(((size_t)moves->now_at + 1) * sizeof *items);
    }
    if (items != NULL) {
        qsort(moves->fresh, moves->fresh_count, sizeof *items, zset_item_compare);
        moves_merge(moves, old, items);
    }
    free(moves->index_now);
    free(moves->fresh);
    return items != NULL ? items : sort_all(moves->now);
}

/* True if a floor changes the score of an element from `first` to before `end`. Most floors are of
 * members that have been removed for good. */
static bool has_floored_part(const struct bundle *bundle, const struct floors *floors,
                             uint32_t first, uint32_t end) {
    struct bundle_element element;
    struct part part;
    for (uint32_t i = first; floors->count > 0 && i < end; i++) {
        bundle_pair(bundle, i, &element);
        if (element.part && part_read(element.value, &part) && floors_find(floors, part.id) != NULL)
            return true;
    }
    return false;
}

static bool name_is_floored(const struct bundle *bundle, const struct floors *floors,
                            struct resp_slice name) {
    bool found = false;
    const uint32_t at = floors->count > 0 ? bundle_index(bundle, name, &found) : 0;
    return found && has_floored_part(bundle, floors, at, bundle_behind_name(bundle, at));
}

/* Adds each name of which the two bundles do not have the same elements. True: all have been added,
 * and no floor changes the score of one. */
static bool add_differences(struct moves *moves, const struct floors *floors) {
    struct bundle_diff diff = {.old = moves->old->bundle, .now = moves->now->bundle};
    struct bundle_difference found;
    struct resp_slice last = {0};
    bool is_floored = false;
    while (!moves->failed && bundle_diff_next(&diff, &found)) {
        if (last.data == NULL || resp_slice_compare(last, found.name) != 0) {
            moves_add(moves, found.name);
            is_floored |= name_is_floored(diff.now, floors, found.name);
        }
        last = found.name;
    }
    return !moves->failed && !is_floored;
}

static void forget(struct score_order *order) {
    elements_free(&order->members);
    free(order->items);
    order->items = NULL;
}

static uint64_t sum_of(const struct floors *floors) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < floors->count; i++)
        sum += floors->items[i].part;
    return sum;
}

/* Makes the order that of `bundle`. There is none afterwards without memory, or if the scores
 * depend on `floors`. */
static void bring_up_to_date(struct score_order *order, struct bundle *bundle,
                             const struct floors *floors) {
    struct elements members;
    struct zset_item *items = NULL;
    if (elements_error(&order->members) != RD_OK)
        forget(order);
    const uint64_t floor_sum = sum_of(floors);
    bool is_clear = order->items != NULL && order->floor_sum == floor_sum;
    if (is_clear && bundle_sum(order->members.bundle) == bundle_sum(bundle) &&
        order->members.bundle->row->len == bundle->row->len &&
        order->members.bundle->names == bundle->names)
        return;
    elements_init(&members, KIND_ZSET, 0);
    elements_borrow(&members, bundle, true);
    if (order->items != NULL) {
        struct moves moves = moves_open(&order->members, &members);
        is_clear &= add_differences(&moves, floors);
        items = moves_close(&moves, order->items);
    }
    is_clear = is_clear || !has_floored_part(bundle, floors, 0, bundle->count);
    if (is_clear && items == NULL)
        items = sort_all(&members);
    forget(order);
    order->members = members;
    order->items = items;
    order->floor_sum = floor_sum;
    if (!is_clear || elements_error(&members) != RD_OK)
        forget(order);
}

/* ---- all orders ------------------------------------------------------------------------------ */

void score_orders_free(struct score_orders *orders) {
    for (size_t i = 0; i < SCORE_ORDERS_MOST; i++)
        forget(&orders->orders[i]);
}

void score_orders_offer(struct score_orders *orders, struct resp_slice key,
                        struct elements *elements) {
    if (elements->kind != KIND_ZSET || elements_count(elements) < SCORE_ORDER_LEAST_MEMBERS ||
        !elements_are_those_of_bundle(elements))
        return;
    elements->orders = orders;
    elements->key_hash = hash_xxh64(key.data, key.len, 0);
}

/* Of one that has items: these, the members that were looked at, and the bundle. */
static size_t bytes_of(const struct score_order *order) {
    const struct bundle *bundle = order->members.bundle;
    return bundle->row->len + bundle->names * (sizeof *order->items + sizeof(struct element));
}

/* Forgets the orders that were used longest ago, until the others fit. The newest one stays. */
static void make_room(struct score_orders *orders) {
    for (;;) {
        struct score_order *oldest = NULL;
        size_t bytes = 0;
        for (struct score_order *at = orders->orders; at < orders->orders + SCORE_ORDERS_MOST;
             at++) {
            if (at->items == NULL)
                continue;
            bytes += bytes_of(at);
            oldest = oldest == NULL || at->used < oldest->used ? at : oldest;
        }
        if (oldest == NULL || bytes <= SCORE_ORDERS_MOST_BYTES || oldest->used == orders->uses)
            return;
        forget(oldest);
        oldest->key_hash = 0;
    }
}

/* The order of a key that was asked for a short time ago. Else NULL, and the key takes the place of
 * the one that was used longest ago: sorting all members does not pay for one command. */
static struct score_order *find(struct score_orders *orders, uint64_t key_hash) {
    struct score_order *oldest = orders->orders;
    orders->uses++;
    for (struct score_order *at = orders->orders; at < orders->orders + SCORE_ORDERS_MOST; at++) {
        if (at->key_hash == key_hash) {
            at->used = orders->uses;
            return at;
        }
        oldest = at->used < oldest->used ? at : oldest;
    }
    forget(oldest);
    oldest->key_hash = key_hash;
    oldest->used = orders->uses;
    return NULL;
}

/* ---- for commands ---------------------------------------------------------------------------- */

/* Gives `list` the member of that name that `from` has, if any, and not twice. */
static enum rd_err list_once(struct rank_list *list, const struct elements *from,
                             struct resp_slice name) {
    const struct element *found = elements_find(from, name);
    if (found == NULL)
        return elements_error(from);
    const struct zset_member member = zset_member_of(name, found->value);
    return rank_list_find(list, &member) != NULL ? RD_OK : rank_list_add(list, &member);
}

/* Makes elements->reordered if anything has changed. Errors are kept in `elements`. */
static void find_changes(const struct score_order *order, const struct elements *elements) {
    for (const struct elements *at = elements; at != NULL; at = at->forked) {
        for (uint32_t i = 0; i < elements_change_count(at); i++) {
            const struct resp_slice name = elements_change_at(at, i)->name;
            if (elements->reordered == NULL && !elements_follow_order(elements))
                return;
            elements_note(elements, list_once(&elements->reordered->hidden, &order->members, name));
            elements_note(elements, list_once(&elements->reordered->added, elements, name));
        }
    }
}

static const struct floors *floors_with(const struct elements *elements) {
    static const struct floors none;
    while (elements->forked != NULL)
        elements = elements->forked;
    return elements->floors != NULL ? elements->floors : &none;
}

const struct score_order *score_order_of(const struct elements *elements) {
    struct score_orders *orders = elements->orders;
    struct score_order *order = orders == NULL ? NULL : find(orders, elements->key_hash);
    if (order == NULL)
        return NULL;
    const struct zset_item *before = order->items;
    bring_up_to_date(order, elements->bundle, floors_with(elements));
    if (order->items != before)
        make_room(orders);
    if (order->items != NULL && elements->reordered == NULL)
        find_changes(order, elements);
    return order->items != NULL && elements_error(elements) == RD_OK ? order : NULL;
}

uint32_t score_order_before(const struct score_order *order, const struct zset_member *member) {
    const struct zset_item item = {
        member->score, member->name.len > 0 ? elements_index(&order->members, member->name) : 0};
    uint32_t low = 0, high = elements_count(&order->members);
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (zset_item_before(&order->items[middle], &item))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The order may be forgotten before the elements are, and have another copy of their row. */
struct zset_member score_order_at(const struct score_order *order, const struct elements *elements,
                                  uint32_t rank) {
    const struct bundle *bundle = order->members.bundle;
    const struct zset_item *item = &order->items[rank];
    if (bundle->names == bundle->count)
        return (struct zset_member){bundle_name(elements->bundle, item->index), item->score};
    struct resp_slice name = elements_at(&order->members, item->index)->name;
    elements_note(elements, elements_error(&order->members));
    name.data = elements->bundle->row->bytes + (name.len > 0 ? name.data - bundle->row->bytes : 0);
    return (struct zset_member){name, item->score};
}
