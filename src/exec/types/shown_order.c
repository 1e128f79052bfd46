/* The order in which a collection is listed. See shown_order.h. */
#include "exec/types/shown_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "replication/collection/element/element_key.h"
#include "replication/values/elements/zset_member.h"

static int compare_shown(const void *a, const void *b) {
    const struct shown_element *left = a, *right = b;
    if (left->rank != right->rank)
        return left->rank < right->rank ? -1 : 1;
    return resp_slice_compare(left->element.name, right->element.name);
}

/* Its first bytes, which decide most comparisons. */
static uint64_t rank_of_name(struct resp_slice name) {
    uint8_t first[8] = {0};
    if (name.len > 0)
        memcpy(first, name.data, least(name.len, sizeof first));
    return bytes_get_u64(first);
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
    for (uint32_t i = 0; i < count && !by_number; i++)
        all[i].rank = rank_of_name(all[i].element.name);
    qsort(all, count, sizeof *all, compare_shown);
    out->sorted = all;
}

void shown_order_free(struct shown_order *order) {
    if (order->sorted != order->few)
        free(order->sorted);
    order->sorted = NULL;
}
