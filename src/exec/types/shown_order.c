/* The order in which a small collection is listed. See shown_order.h. */
#include "exec/types/shown_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/types/zset_range.h"

/* A number that grows with the score. */
static int64_t rank_of_score(double score) {
    int64_t bits;
    memcpy(&bits, &score, sizeof bits);
    return bits < 0 ? -(bits & INT64_MAX) : bits;
}

static int compare_places(const void *a, const void *b) {
    const struct shown_place *left = a, *right = b;
    if (left->rank != right->rank)
        return left->rank < right->rank ? -1 : 1;
    return left->index < right->index ? -1 : 1;
}

void shown_order_find(const struct elements *elements, struct shown_order *out) {
    const uint32_t count = elements_count(elements);
    out->count = 0;
    if (count > SHOWN_ORDER_MOST || (elements->kind != KIND_SET && elements->kind != KIND_ZSET))
        return;
    for (uint32_t i = 0; i < count; i++) {
        const struct element *at = elements_at(elements, i);
        struct shown_place *place = &out->places[i];
        place->index = i;
        if (elements->kind == KIND_ZSET)
            place->rank = rank_of_score(zset_score(at));
        else if (text_i64((const char *)at->name.data, at->name.len, &place->rank) != RD_OK)
            return;
    }
    qsort(out->places, count, sizeof *out->places, compare_places);
    out->count = count;
}
