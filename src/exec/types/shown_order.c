/* The order in which a collection is listed. See shown_order.h. */
#include "exec/types/shown_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/sort.h"
#include "base/text.h"
#include "replication/collection/element/element_key.h"
#include "replication/values/elements/zset_member.h"

static int compare_shown(const void *a, const void *b) {
    const struct shown_element *left = a, *right = b;
    if (left->rank != right->rank)
        return left->rank < right->rank ? -1 : 1;
    return resp_slice_compare(left->element.name, right->element.name);
}

static uint64_t rank_of_shown(const void *shown) {
    return ((const struct shown_element *)shown)->rank;
}

/* For a few, an insertion sort is much quicker than qsort. */
static void sort_shown(struct shown_element *all, uint32_t count) {
    static const struct sort_order order = {sizeof *all, rank_of_shown, compare_shown};
    if (count > SHOWN_FEW) {
        sort_items(all, count, &order);
        return;
    }
    for (uint32_t i = 1; i < count; i++) {
        const struct shown_element next = all[i];
        uint32_t at = i;
        for (; at > 0 && compare_shown(&all[at - 1], &next) > 0; at--)
            all[at] = all[at - 1];
        all[at] = next;
    }
}

/* How many bytes all names begin with, such as "user:". */
static size_t count_common_bytes(const struct shown_element *all, uint32_t count) {
    const struct resp_slice first = all[0].element.name;
    size_t common = first.len;
    for (uint32_t i = 1; i < count && common > 0; i++) {
        const struct resp_slice name = all[i].element.name;
        common = least(common, name.len);
        if (common == 0 || memcmp(first.data, name.data, common) == 0)
            continue;
        for (common = 0; first.data[common] == name.data[common];)
            common++;
    }
    return common;
}

/* The bytes behind those that all names have decide most comparisons. */
static void rank_by_name(struct shown_element *all, uint32_t count) {
    const size_t common = count_common_bytes(all, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct resp_slice name = all[i].element.name;
        uint64_t rank = 0;
        for (size_t at = common; at < common + sizeof rank; at++)
            rank = rank << 8 | (at < name.len ? name.data[at] : 0);
        all[i].rank = rank;
    }
}

/* False: it is no number. */
static bool rank_by_number(enum kind kind, struct shown_element *shown) {
    const struct resp_slice name = shown->element.name;
    uint8_t key[SCORE_BYTES];
    int64_t number;
    if (kind == KIND_ZSET) {
        shown->rank = bytes_get_u64(
            score_key_write(zset_score(&shown->element), (struct resp_slice){0}, key).data);
        return true;
    }
    if (kind != KIND_SET || text_i64((const char *)name.data, name.len, &number) != RD_OK)
        return false;
    shown->rank = (uint64_t)number ^ UINT64_C(1) << 63;
    return true;
}

void shown_order_find(const struct elements *elements, bool by_number, struct shown_order *out) {
    const uint32_t count = elements_have_all(elements) ? elements_count(elements) : 0;
    out->count = count;
    out->elements = elements;
    out->sorted = NULL;
    if (count < 2 || count > SHOWN_BY_NAME_MOST || !kind_is_hashed(elements->kind))
        return;
    struct shown_element *all = count <= SHOWN_FEW ? out->few : malloc(count * sizeof *all);
    if (all == NULL) {
        elements_note(elements, RD_ENOMEM);
        out->count = 0;
        return;
    }
    by_number &= count <= SHOWN_BY_NUMBER_MOST;
    for (uint32_t i = 0; i < count; i++) {
        all[i].element = *elements_at(elements, i);
        by_number = by_number && rank_by_number(elements->kind, &all[i]);
    }
    if (!by_number)
        rank_by_name(all, count);
    sort_shown(all, count);
    out->sorted = all;
}

void shown_order_free(struct shown_order *order) {
    if (order->sorted != order->few)
        free(order->sorted);
    order->sorted = NULL;
}
